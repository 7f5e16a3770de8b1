/**
 * Tests for building, parsing and repairing connection Secrets.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import jsonpatch from "fast-json-patch";
import fc from "fast-check";
import {
  MANAGED_BY,
  OPERATOR_NAME,
  SECRET_ANNOTATION,
  SECRET_OWNER_LABEL,
} from "../../../../src/api/constants.ts";
import { uriSchemeOf } from "../../../../src/api/engines.ts";
import { accessOf } from "../../../../src/providers/access.ts";
import {
  connectionDetails,
  isComplete,
  serializeDetails,
  splitEndpoint,
} from "../../../../src/statechart/model/connection_secret.ts";
import {
  describeOwner,
  newSecret,
  ownerUid,
  type Password,
  passwordOf,
  secretPatch,
  summarizeSecret,
} from "../../../../src/actor/connection_secret/secret.ts";
import { jdbcUriOf, uriOf } from "../../../../src/actor/connection_secret/uri.ts";
import { newPassword, newRevision, systemEntropy } from "../../../../src/util/passwords.ts";
import type { OwnerReference, StoredSecret } from "../../../../src/kube/secrets_port.ts";
import { buildResource } from "../../../support/builders.ts";

const PASSWORD: Password = { password: "s3cret", revision: "r1" };
const ACCESS = { type: "postgresql", database: "orders", username: "dbadmin" };
const FACTS = connectionDetails("simulated", "postgres", { access: ACCESS, endpoint: "db-1.example:5432" });

function stored(facts = FACTS, password = PASSWORD): StoredSecret {
  const made = newSecret(buildResource(), "orders-connection", facts, { access: "Owner", password });
  return { ...made, metadata: { ...made.metadata, uid: "secret-1", resourceVersion: "7" } };
}

function patched(secret: StoredSecret, facts = FACTS, password = PASSWORD): StoredSecret {
  const operations = structuredClone(
    secretPatch(secret, buildResource(), facts, { access: "Owner", password }),
  );
  return jsonpatch.applyPatch(structuredClone(secret), operations as never, true).newDocument as StoredSecret;
}

Deno.test("a new Secret belongs to its resource and needs no patch", () => {
  const secret = stored();
  assertEquals(ownerUid(secret), buildResource().metadata.uid);
  assertEquals(secret.metadata.labels, {
    [MANAGED_BY]: OPERATOR_NAME,
    [SECRET_OWNER_LABEL]: buildResource().metadata.uid,
  });
  assertEquals(passwordOf(secret), { ...PASSWORD, rotation: undefined });
  const { kind, revision, facts } = summarizeSecret(secret);
  assertEquals([kind, revision, facts], ["ours", "r1", serializeDetails(FACTS)]);
  assertEquals(secretPatch(secret, buildResource(), FACTS, { access: "Owner", password: PASSWORD }), []);
  assertEquals(JSON.stringify(summarizeSecret(secret)).includes("s3cret"), false);
});

Deno.test("a patch repairs any damage to a Secret and preserves unrelated keys", () => {
  const whole = stored();
  const keys = Object.keys(whole.data ?? {});
  const damage = fc.record({
    data: fc.dictionary(
      fc.constantFrom(...keys, "other"),
      fc.constantFrom("", "!", btoa("x"), btoa("s3cret")),
    ),
    gone: fc.subarray(keys),
    labels: fc.constantFrom(undefined, {}, { [MANAGED_BY]: "helm" }, { a: "b" }),
    annotations: fc.constantFrom(undefined, {}, { [SECRET_ANNOTATION.checksum]: "0" }, { note: "mine" }),
  });
  fc.assert(fc.property(damage, ({ data, gone, labels, annotations }) => {
    const left = Object.fromEntries(Object.entries(whole.data ?? {}).filter(([key]) => !gone.includes(key)));
    const damaged: StoredSecret = {
      ...whole,
      metadata: { ...whole.metadata, labels, annotations },
      data: { ...left, ...data },
    };
    const again = patched(damaged);
    assertEquals([summarizeSecret(again).facts, passwordOf(again)], [serializeDetails(FACTS), {
      ...PASSWORD,
      rotation: undefined,
    }]);
    assertEquals(secretPatch(again, buildResource(), FACTS, { access: "Owner", password: PASSWORD }), []);
    assertEquals(summarizeSecret(again).damaged, false);
    assertEquals(again.data?.["other"], damaged.data?.["other"]);
    if (annotations !== undefined && "note" in annotations) {
      assertEquals(again.metadata.annotations?.["note"], "mine");
    }
  }));
});

Deno.test("a password is rejected if it is missing, edited, malformed or has no checksum or revision", () => {
  const whole = stored();
  const data = (password: string | undefined) =>
    ({ ...whole, data: { ...whole.data, ...(password === undefined ? {} : { password }) } }) as StoredSecret;
  assertEquals(passwordOf(data(btoa("hunter2"))), undefined);
  assertEquals(passwordOf(data("%%%")), undefined);
  assertEquals(passwordOf(data("")), undefined);
  assertEquals(passwordOf(data("/w==")), undefined, "invalid UTF-8");
  for (const name of [SECRET_ANNOTATION.checksum, SECRET_ANNOTATION.revision]) {
    const { [name]: _, ...annotations } = whole.metadata.annotations ?? {};
    assertEquals(passwordOf({ ...whole, metadata: { ...whole.metadata, annotations } }), undefined, name);
  }
  assertEquals(passwordOf({ metadata: whole.metadata }), undefined);
});

Deno.test("a connection URI round-trips any username, password and database name", () => {
  const part = fc.string({ minLength: 1, unit: "grapheme" });
  fc.assert(fc.property(part, part, part, (username, password, database) => {
    const uri = uriOf({ ...FACTS, username, database }, password) ?? "";
    assert(URL.canParse(uri), uri);
    const url = new URL(uri);
    const read = [url.username, url.password, url.pathname.slice(1)].map(decodeURIComponent);
    // URL parsing removes the path segments "." and "..".
    if (!/^\.{1,2}$/.test(database)) assertEquals(read, [username, password, database]);
    assertEquals([url.protocol, url.hostname, url.port], ["postgresql:", "db-1.example", "5432"]);
  }));
  assertEquals(
    uriOf({ ...FACTS, host: "2001:db8::1" }, "p"),
    "postgresql://dbadmin:p@[2001:db8::1]:5432/orders",
  );
  assertEquals(uriOf({ ...FACTS, host: undefined }, "p"), undefined);
});

Deno.test("on MySQL only the JDBC URL carries the TLS mode, and names cannot add parameters", () => {
  const facts = { ...FACTS, type: "mysql", sslmode: "verify-ca", username: "a&b=c", database: "d?e" };
  assertEquals(new URL(uriOf(facts, "p")!).search, "");
  assertEquals(
    jdbcUriOf(facts, "p"),
    "jdbc:mysql://db-1.example:5432/d%3Fe?user=a%26b%3Dc&password=p&sslMode=VERIFY_CA",
  );
});

Deno.test("splitEndpoint parses host names and IPv6 addresses, and rejects malformed input", () => {
  assertEquals(splitEndpoint("db.example:5432"), { host: "db.example", port: "5432" });
  assertEquals(splitEndpoint("[2001:db8::1]:3306"), { host: "2001:db8::1", port: "3306" });
  for (const bad of ["db.example", "db.example:", ":5432", "2001:db8::1:3306", "db:port", ""]) {
    assertEquals(splitEndpoint(bad), undefined, bad);
  }
  assertEquals(
    isComplete(connectionDetails("p", "postgres", { access: ACCESS, endpoint: "nonsense" })),
    false,
  );
});

Deno.test("each engine maps to its URI scheme", () => {
  const names = ["postgres", "Postgres", "pgsql", "aurora-postgresql", "mysql", "mariadb", "mssql", "oracle"];
  const schemes = [
    "postgresql",
    "postgresql",
    "postgresql",
    "postgresql",
    "mysql",
    "mysql",
    "sqlserver",
    "oracle",
  ];
  assertEquals(names.map(uriSchemeOf), schemes);
  // The Secret's `type` is first derived from the engine name and later reported by the provider. Both must
  // give the same value.
  assertEquals(names.map((name) => connectionDetails("p", name).type), schemes);
  assertEquals(names.map((name) => accessOf(name, "orders").type), schemes);
});

Deno.test("a conflict message names the Secret's owner reference or managed-by label", () => {
  const { metadata } = stored();
  const owner = { apiVersion: "apps/v1", kind: "Deployment", name: "web", uid: "u" };
  const { annotations: _, labels: __, ...bare } = metadata;
  assertMatch(describeOwner({ metadata: { ...bare, ownerReferences: [owner] } }), /Deployment web/);
  assertMatch(describeOwner({ metadata: { ...bare, labels: { [MANAGED_BY]: "helm" } } }), /helm/);
  assertEquals(describeOwner({ metadata: bare }), "does not belong to this resource");
  assertEquals(ownerUid({ metadata: { ...bare, ownerReferences: [owner] } }), undefined);
});

Deno.test("an owner reference does not make a Secret a resource's, but another controller takes it away", () => {
  const { metadata } = stored();
  const { labels: _, annotations: __, ...bare } = metadata;
  const { apiVersion, kind, metadata: { name, uid } } = buildResource();
  const ours: OwnerReference = { apiVersion, kind, name, uid, controller: true };
  const web = { apiVersion: "apps/v1", kind: "Deployment", name: "web", uid: "u", controller: true };
  assertEquals(ownerUid({ metadata: { ...bare, ownerReferences: [ours] } }), undefined);
  assertEquals(ownerUid({ metadata: { ...metadata, ownerReferences: [ours] } }), uid);
  assertEquals(ownerUid({ metadata: { ...metadata, ownerReferences: [web] } }), undefined);
});

Deno.test("passwords and revisions are unique alphanumeric strings of 32 and 12 characters", () => {
  const many = Array.from({ length: 200 }, () => newPassword(systemEntropy));
  for (const password of many) assertMatch(password, /^[A-Za-z0-9]{32}$/);
  assertEquals(new Set(many).size, many.length);
  assertMatch(newRevision(systemEntropy), /^[A-Za-z0-9]{12}$/);
  assertNotEquals(newRevision(systemEntropy), newRevision(systemEntropy));
});

Deno.test("password generation retries when the random bytes are out of range", () => {
  let n = 0;
  const entropy = { bytes: (size: number) => new Uint8Array(size).fill(n++ % 2 === 0 ? 255 : 7) };
  assertEquals(newPassword(entropy), "H".repeat(32));
});
