/**
 * The models of the cluster held to a real API server: the same deeds come out alike in the simulation and in the
 * operator's tests.
 *
 * @module
 */
import { httpSubject } from "../../contract/cluster/subjects.ts";
import { assertModelsAreAlike } from "../../contract/cluster/suite.ts";
import { eventually } from "../../support/eventually.ts";
import { installCrd } from "../support/crd.ts";
import { freshNamespace, sharedKube } from "../support/kube.ts";
import { never, withCluster } from "./support.ts";

const SEEDS = 12;

Deno.test(`What users and an operator do, drawn from ${SEEDS} seeds, comes out alike on a real API server, in the simulation and in the tests' model`, async () => {
  const kube = await sharedKube();
  await installCrd(kube);
  try {
    await withCluster(kube.kubeconfig, async (cluster, transport) => {
      await eventually("the resources are served", async () => {
        const page = await cluster.list({ signal: never }).catch(() => undefined); // its storage is being made
        return page !== undefined;
      });
      const request = (path: string, init?: RequestInit) => kube.fetch(path, init);
      await assertModelsAreAlike(
        SEEDS,
        async () => httpSubject(transport, request, await freshNamespace(kube, "contract")),
      );
    });
  } finally {
    kube.close();
  }
});
