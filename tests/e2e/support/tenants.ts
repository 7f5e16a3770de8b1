/** Gives a test cluster users with a tenant's rights. @module */
import { succeeds } from "./helm.ts";
import type { Kube } from "./kube.ts";

/**
 * Returns a kubeconfig whose current context has the role `edit` in the namespace. Its context `viewer` has
 * `view` there, but selects no namespace. The chart's ClusterRoles must exist.
 */
export async function addTenants(kube: Kube, namespace: string): Promise<string> {
  const admin = (...args: string[]) => succeeds(kube.kubectl(...args));
  // The test cluster does not run the controller that aggregates roles.
  for (const [role, users] of Object.entries({ view: ["viewer", "editor"], edit: ["editor"] })) {
    const selector = `--selector=rbac.authorization.k8s.io/aggregate-to-${role}=true`;
    const parts = await admin("get", "clusterroles", selector, "-o=jsonpath={.items[*].metadata.name}");
    for (const part of parts.split(" ")) {
      const subjects = users.map((user) => `--user=${user}`);
      await admin("create", "rolebinding", part, "-n", namespace, `--clusterrole=${part}`, ...subjects);
    }
  }
  const config = JSON.parse(await admin("config", "view", "--raw", "-o=json"));
  config.users = ["editor", "viewer"].map((name) => ({ name, user: { ...config.users[0].user, as: name } }));
  config.contexts = [
    { name: "test", context: { cluster: "test", user: "editor", namespace } },
    { name: "viewer", context: { cluster: "test", user: "viewer" } },
  ];
  await Deno.writeTextFile(`${kube.dir}/tenants`, JSON.stringify(config));
  return `${kube.dir}/tenants`;
}
