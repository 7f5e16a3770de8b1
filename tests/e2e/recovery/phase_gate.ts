/** Keeps a transfer in a chosen phase, so that a test can kill the operator there without a race. @module */
import { applyAll } from "../support/helm.ts";
import { type Namespace, request, until } from "../support/namespace.ts";

/**
 * Has the API server refuse each status that would leave the phase in a resource's label `hold`. Returns a function
 * that sets or removes that label. The resource `probe` must exist.
 */
export async function installPhaseGate(ns: Namespace, probe: string) {
  const common = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name: "hold" } };
  const hold = "object.metadata.?labels.?hold.orValue('')";
  const phaseOf = (object: string) => `${object}.?status.?transfer.?phase.orValue('None')`;
  await applyAll(ns.kube, [{
    ...common,
    kind: "ValidatingAdmissionPolicy",
    spec: {
      matchConstraints: {
        resourceRules: [{
          apiGroups: ["*"],
          apiVersions: ["*"],
          operations: ["UPDATE"],
          resources: ["externaldatabases", "externaldatabases/status"],
        }],
      },
      validations: [
        { expression: `${phaseOf("oldObject")} != ${hold} || ${phaseOf("object")} == ${hold}` },
        { expression: `${hold} != 'probe'` },
      ],
    },
  }, {
    ...common,
    kind: "ValidatingAdmissionPolicyBinding",
    spec: { policyName: "hold", validationActions: ["Deny"] },
  }]);
  const labeled = (hold: string | null) => ({ metadata: { labels: { hold } } });
  await until("the policy applies", async () => {
    const { status } = await request(ns.kube, "PATCH", `${ns.path}/${probe}?dryRun=All`, labeled("probe"));
    return status === 422;
  });
  return (name: string, phase: string | null) => ns.patch(name, labeled(phase));
}
