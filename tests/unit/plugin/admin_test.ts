/** Tests the checks of the administrator's commands. @module */
import { assert, assertEquals } from "@std/assert";
import type { ClassServer } from "../../../src/api/class_schema.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { parseUrl, URL_FORMATS, URL_PARTS } from "../../../src/api/server_list.ts";
import { mysqlImportSql } from "../../../src/plugin/admin/import_sql.ts";
import { managingTool } from "../../../src/plugin/admin/managing_tool.ts";
import { reasonsToKeep } from "../../../src/plugin/admin/remove.ts";
import { tlsWarning } from "../../../src/plugin/admin/tls_change.ts";
import { urlOptions } from "../../../src/providers/sql/definition.ts";

const EMPTY: ClassServer = { address: "a:1", identity: "1", reachable: true, held: [] };

function mayRemove(server: Partial<ClassServer>, status: object = {}, ...others: ClassServer[]): boolean {
  const resource = { metadata: { namespace: "shop", name: "orders" }, status } as ExternalDatabase;
  return reasonsToKeep("a:1", [{ ...EMPTY, ...server }, ...others], [resource]).length === 0;
}

Deno.test("a server may be removed only if it is known to be empty, or its primary stays", () => {
  assert(mayRemove({}, { providerId: "2/db" }));
  assert(mayRemove({ message: "standby" }, { providerId: "1/db" }, { ...EMPTY, address: "b:1" }));
  assert(!mayRemove({}, { providerId: "1/db" }, { ...EMPTY, address: "b:1", message: "standby" }));
  for (const state of ["Live", "Retained", "Deleted", "Moved", "Returned", "Unreadable"] as const) {
    assert(!mayRemove({ held: [{ id: "1/db", state }] }), state);
  }
  assert(!mayRemove({ held: undefined }));
  assert(!mayRemove({ message: "records are lost" }));
  assert(!mayRemove({}, { internal: { server: "1" } }));
  assert(!mayRemove({}, { providerId: "2/db", restorePoints: [{ kind: "Moved", providerId: "1/db" }] }));
  assert(!mayRemove({}, { transfer: { phase: "Filling", source: { providerId: "2/db" }, target: "1/db" } }));
});

Deno.test("an owner or a tool's mark makes an object managed, but kubectl apply does not", () => {
  assert(
    managingTool({ ownerReferences: [{ apiVersion: "v1", kind: "SealedSecret", name: "a", uid: "1" }] }),
  );
  assert(managingTool({ labels: { "app.kubernetes.io/managed-by": "Helm" } }));
  assert(managingTool({ annotations: { "argocd.argoproj.io/tracking-id": "a" } }));
  assert(!managingTool({ annotations: { "kubectl.kubernetes.io/last-applied-configuration": "{}" } }));
});

Deno.test("the plugin knows every class parameter that conflicts with a list", () => {
  assertEquals(Object.keys(urlOptions.shape).filter((key) => !URL_PARTS.includes(key)), []);
});

Deno.test("the grant for a MySQL import matches only one database", () => {
  assertEquals(mysqlImportSql("a_%`", "op"), ["GRANT ALL ON `a\\_\\%```.* TO `op` WITH GRANT OPTION;"]);
});

Deno.test("a change of the TLS modes gets a warning, which the advised options end", () => {
  const server = (options: string) => parseUrl(`mysql://u@h?${options}`, URL_FORMATS.get("mysql")!, Error);
  const full = "sslmode=verify-full";
  const onlyOperator = `${full}&clientSslmode=require`;
  const cases: [inUse: string[], added: string, advice?: string][] = [
    [[], ""],
    [[full], full],
    [[""], "sslmode=require"],
    [[""], onlyOperator],
    [["", full], "", full],
    [[full], onlyOperator, `${full}&clientSslmode=verify-full`],
    [[onlyOperator], "sslmode=require", onlyOperator],
    [[onlyOperator], full, onlyOperator],
  ];
  for (const [inUse, added, advice] of cases) {
    const warning = (options: string) => tlsWarning(server(options), inUse.map(server));
    assertEquals(warning(added)?.split('"')[1], advice, `${inUse} and ${added}`);
    if (advice !== undefined) assertEquals(warning(`${added}&${advice}`), undefined);
  }
});
