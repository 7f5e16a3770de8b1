/**
 * Finds the namespace that the operator runs in, which is where it reads the credentials of classes.
 *
 * @module
 */
import { CoordinationV1Api, type V1Lease } from "@kubernetes/client-node";
import { OPERATOR_NAME } from "../../api/constants.ts";
import { createCluster } from "../../kube/client/cluster.ts";
import { apiConfiguration, perCall, withKubeErrors } from "../../kube/client/request.ts";
import { KubeError } from "../../kube/port.ts";
import type { Transport } from "../../kube/transport/transport.ts";

/** The namespace that `deploy/install.yaml` uses. */
const INSTALL_NAMESPACE = "externaldatabase-system";

/**
 * Returns the namespace of the operator's most recently renewed Lease. Without a Lease, returns the standard
 * install namespace if it exists. Otherwise returns `default`, which an operator outside the cluster uses.
 */
export async function findOperatorNamespace(transport: Transport, signal: AbortSignal): Promise<string> {
  const api = new CoordinationV1Api(apiConfiguration(transport));
  const call = { verb: "list", action: "Listing the operator's Leases", signal };
  const fieldSelector = "metadata.namespace!=kube-node-lease";
  try {
    const list = () => api.listLeaseForAllNamespaces({ fieldSelector }, perCall(transport, call));
    const { items } = await withKubeErrors(transport, call, list);
    const [newest] = items.filter(isOperatorLease).sort((a, b) => renewedAt(b) - renewedAt(a));
    if (newest?.metadata?.namespace !== undefined) return newest.metadata.namespace;
    await createCluster(transport).namespace(INSTALL_NAMESPACE, { signal });
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    if (error.kind === "notFound") return "default";
    if (error.kind !== "forbidden") throw error;
  }
  return INSTALL_NAMESPACE;
}

/** Recognizes the operator's Lease by its default name or, if it has a custom name, by its field manager. */
function isOperatorLease({ metadata }: V1Lease): boolean {
  return metadata?.name === OPERATOR_NAME ||
    (metadata?.managedFields ?? []).some(({ manager }) => manager === OPERATOR_NAME);
}

function renewedAt({ spec }: V1Lease): number {
  return new Date(spec?.renewTime ?? 0).getTime();
}
