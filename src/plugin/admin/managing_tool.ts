/**
 * Recognizes objects that another tool writes, and in which it would revert a change.
 *
 * @module
 */
import type { StoredSecret } from "../../kube/secrets_port.ts";

/** The labels and annotations that tools put on their objects. */
const MARKS = new Map(Object.entries({
  "kustomize.toolkit.fluxcd.io/name": "Flux",
  "helm.toolkit.fluxcd.io/name": "Flux",
  "argocd.argoproj.io/tracking-id": "Argo CD",
  "argocd.argoproj.io/instance": "Argo CD",
  "meta.helm.sh/release-name": "Helm",
  "reconcile.external-secrets.io/data-hash": "External Secrets",
  "reconcile.external-secrets.io/managed": "External Secrets",
  "sealedsecrets.bitnami.com/managed": "Sealed Secrets",
  "sealedsecrets.bitnami.com/patch": "Sealed Secrets",
  "app.kubernetes.io/managed-by": "another tool",
  "app.kubernetes.io/instance": "a tool such as Argo CD", // Its default before version 3.
}));

/** Names the tool that manages an object, and the evidence. Returns `undefined` if there is none. */
export function managingTool(
  { labels, annotations, ownerReferences: [owner] = [] }: Pick<
    StoredSecret["metadata"],
    "labels" | "annotations" | "ownerReferences"
  >,
): string | undefined {
  if (owner !== undefined) return `its owner, the ${owner.kind} ${owner.name}`;
  for (const [key, tool] of MARKS) {
    const value = labels?.[key] ?? annotations?.[key];
    if (value !== undefined) return `${tool} (${key}=${value})`;
  }
  return undefined;
}
