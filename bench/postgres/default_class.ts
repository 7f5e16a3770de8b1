/**
 * The class that the PostgreSQL benchmarks use.
 *
 * @module
 */
import { IS_DEFAULT_CLASS } from "../../src/api/constants.ts";
import { applyAll } from "../../tests/e2e/support/helm.ts";
import type { Kube } from "../../tests/e2e/support/kube.ts";
import { classManifest } from "../../tests/e2e/support/namespace.ts";

/** Creates the default class for the server at `url`, or points it there. */
export async function applyDefaultClass(kube: Kube, url: string): Promise<void> {
  const secret = { namespace: "kube-system", name: "servers" };
  await applyAll(kube, [
    { apiVersion: "v1", kind: "Secret", metadata: secret, stringData: { servers: url } },
    classManifest("postgres", { provider: "postgres", credentialsSecretRef: secret }, {
      [IS_DEFAULT_CLASS]: "true",
    }),
  ]);
}
