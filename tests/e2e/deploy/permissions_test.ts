/** Compares the operator's complete permissions, as reported by the API server, with an explicit list. */
import { assertEquals } from "@std/assert";
import { retry } from "@std/async";
import { applyAll, exampleValues, renderRbac } from "../support/helm.ts";
import { JOB_NAMESPACE, NAME, NAMESPACES, startTenantKube, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { client, post } from "./support.ts";

const allow = (resource: string, ...verbs: string[]) => verbs.map((verb) => `${resource} ${verb}`);
const CLUSTER = [
  ...allow("crd.my.domain/externaldatabaseclasses", "get", "list", "watch", "patch"),
  ...allow("crd.my.domain/externaldatabaseclasses/status", "patch"),
  ...allow("apiextensions.k8s.io/customresourcedefinitions[externaldatabases.crd.my.domain]", "get"),
  ...allow("/namespaces[kube-system]", "get"),
];
const RESOURCES = [
  ...allow("crd.my.domain/externaldatabases", "get", "list", "watch", "patch"),
  ...allow("crd.my.domain/externaldatabases/status", "patch"),
  ...allow("crd.my.domain/externaldatabases/finalizers", "update"),
  ...allow("events.k8s.io/events", "create", "patch"),
  ...allow("/namespaces", "get"),
];
const SECRETS = allow("/secrets", "get", "list", "watch", "create", "patch", "delete");
const LEASE = [
  ...allow(`coordination.k8s.io/leases[${NAME}]`, "get", "update", "watch"),
  ...allow("coordination.k8s.io/leases", "create"),
];
const JOBS = [
  ...allow("batch/jobs", "get", "create", "delete"),
  ...allow("/secrets", "create"),
  ...allow("/pods", "list"),
  ...allow("/events", "list"),
];
const CLASSES = ["class-standard", "class-production"].flatMap((name) =>
  allow(`/secrets[${name}]`, "get", "list", "watch")
);

const REVIEWS = [
  ...allow("authentication.k8s.io/tokenreviews", "create"),
  ...allow("authorization.k8s.io/subjectaccessreviews", "create"),
];

/** Lists everything that a ServiceAccount of the operator's namespace can do in `namespace`. */
async function permissionsOf(kube: Kube, account: string, namespace: string): Promise<Set<string>> {
  const path = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews";
  const headers = { "Impersonate-User": `system:serviceaccount:${SYSTEM}:${account}` };
  const { status } = await post(kube, path, { spec: { namespace } }, headers);
  assertEquals(status.incomplete, false);
  const permissions: string[] = [];
  for (const { nonResourceURLs, verbs } of status.nonResourceRules) {
    for (const url of nonResourceURLs) permissions.push(...allow(url, ...verbs));
  }
  for (const { apiGroups, resources, resourceNames = [""], verbs } of status.resourceRules) {
    // This assumes one API group and one resource per RBAC rule. A rule with several would produce a name
    // such as "/pods,secrets", which fails the comparison.
    for (const name of resourceNames) {
      permissions.push(...allow(`${apiGroups}/${resources}${name && `[${name}]`}`, ...verbs));
    }
  }
  return new Set(permissions);
}

const TENANT = [...RESOURCES, ...SECRETS];
const secretsIn = (namespace: string) =>
  `--set=connectionSecrets.scope=named,connectionSecrets.namespaces={${namespace}}`;

/** Each case has Helm flags and the permissions that they must add to the base set, by namespace. */
const CASES: [name: string, flags: string[], granted: Record<string, string[]>][] = [
  ["defaults", [], { "*": TENANT }],
  ["aws-rds", [exampleValues("aws-rds")], { "*": TENANT }],
  ["namespaces", [exampleValues("namespaced")], { "team-a": TENANT, "team-b": TENANT }],
  ["class Secrets only", [exampleValues("classes")], { "*": RESOURCES, [SYSTEM]: CLASSES }],
  [
    "class Secrets in several namespaces",
    [exampleValues("classes"), "--set=classSecrets={class-standard,team-a/other,class-production}"],
    { "*": RESOURCES, [SYSTEM]: CLASSES, "team-a": allow("/secrets[other]", "get", "list", "watch") },
  ],
  ["httpAuth", ["--set=httpAuth.enabled=true"], { "*": [...TENANT, ...REVIEWS] }],
  ["Secrets in one namespace", [secretsIn("team-a")], { "*": RESOURCES, "team-a": SECRETS }],
  [
    "all restrictions",
    [exampleValues("namespaced"), exampleValues("classes"), secretsIn("team-b")],
    { [SYSTEM]: CLASSES, "team-a": RESOURCES, "team-b": TENANT },
  ],
];

Deno.test("the chart grants exactly the expected permissions", async (t) => {
  await using kube = await startTenantKube();
  const baseline = await permissionsOf(kube, "default", SYSTEM);
  for (const [name, flags, granted] of CASES) {
    await t.step(name, async () => {
      const objects = await renderRbac(...flags);
      await applyAll(kube, objects, "--server-side");
      for (const namespace of [SYSTEM, JOB_NAMESPACE, "kube-system", ...NAMESPACES]) {
        const expected = [...baseline, ...CLUSTER, ...granted["*"] ?? [], ...granted[namespace] ?? []];
        if (namespace === SYSTEM) expected.push(...LEASE);
        if (namespace === JOB_NAMESPACE) expected.push(...JOBS);
        // The authorizer's cache can lag behind the write.
        await retry(async () =>
          assertEquals(await permissionsOf(kube, NAME, namespace), new Set(expected), namespace)
        );
      }
      await client(kube).ok(
        "delete --wait=false -f -",
        ...objects.filter(({ kind }) => kind.endsWith("Binding")),
      );
    });
  }
});
