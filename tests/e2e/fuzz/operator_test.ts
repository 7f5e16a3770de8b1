/**
 * Runs the operator on randomly generated resources against a real API server.
 *
 * @module
 */
import * as fc from "fast-check";
import { systemClock } from "../../../src/util/clock.ts";
import { loadClusterConfig } from "../../../src/kube/config/load.ts";
import { Transport } from "../../../src/kube/transport/transport.ts";
import { checkBatch, OFFERED } from "../../fuzz/batch.ts";
import { patches, resources } from "../../fuzz/manifests.ts";
import { type FuzzApi, startFuzzRig } from "../../fuzz/rig.ts";
import { parameters } from "../../fuzz/settings.ts";
import { installCrd } from "../support/crd.ts";
import { freshNamespace, type Kube, sharedKube } from "../support/kube.ts";

async function realApi(kube: Kube): Promise<FuzzApi> {
  const config = await loadClusterConfig({ kubeconfig: kube.kubeconfig, clock: systemClock });
  return {
    namespace: await freshNamespace(kube, "fuzz"),
    fetch: (path, init) => kube.fetch(path, init),
    transport: new Transport({ config, clock: systemClock }),
    close: () => {},
  };
}

Deno.test("Every accepted resource becomes Ready or reports why not, and deletion leaves nothing behind", async () => {
  const kube = await sharedKube();
  await installCrd(kube);
  try {
    await fc.assert(
      fc.asyncProperty(resources, patches, fc.boolean(), async (objects, patches, limitEngines) => {
        const rig = startFuzzRig(await realApi(kube), limitEngines ? OFFERED : null);
        try {
          await checkBatch(rig, objects, patches);
        } finally {
          await rig.close();
        }
      }),
      parameters(3, 60_000),
    );
  } finally {
    kube.close();
  }
});
