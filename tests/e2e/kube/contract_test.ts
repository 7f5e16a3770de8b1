/**
 * Checks that the fake cluster used by the scenario tests and the simulation behaves like a real API server.
 *
 * @module
 */
import { httpSubject } from "../../contract/cluster/subjects.ts";
import { assertFakeMatches } from "../../contract/cluster/suite.ts";
import { eventually } from "../../support/eventually.ts";
import { installCrd } from "../support/crd.ts";
import { freshNamespace, sharedKube } from "../support/kube.ts";
import { never, withCluster } from "./support.ts";

const SEEDS = 12;

Deno.test("Random sequences of requests have the same results on the fake cluster and a real API server", async () => {
  const kube = await sharedKube();
  await installCrd(kube);
  try {
    await withCluster(kube.kubeconfig, async (cluster, transport) => {
      await eventually("the resources are served", async () => {
        const page = await cluster.list({ signal: never }).catch(() => undefined); // A new CRD takes a moment to be served.
        return page !== undefined;
      });
      const request = (path: string, init?: RequestInit) => kube.fetch(path, init);
      await assertFakeMatches(
        SEEDS,
        async () => httpSubject(transport, request, await freshNamespace(kube, "contract")),
      );
    });
  } finally {
    kube.close();
  }
});
