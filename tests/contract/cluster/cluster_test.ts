/**
 * Checks that the tests' fake Kubernetes API behaves like the API that is embedded in the demo.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { CRD_NAME } from "../../../src/api/constants.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { Transport } from "../../../src/kube/transport/transport.ts";
import { loopbackConfig } from "../../unit/kube/support.ts";
import { httpSubject } from "./subjects.ts";
import { assertFakeMatches } from "./suite.ts";

const SEEDS = 40;

Deno.test(`the fake and the embedded Kubernetes API agree on ${SEEDS} random request sequences`, async () => {
  const served = await serveEmbeddedApi({ clock: systemClock, random: seededRandom(7) });
  const transport = new Transport({ config: loopbackConfig(served.url), clock: systemClock });
  const request = (path: string, init?: RequestInit) => fetch(`${served.url}${path}`, init);
  const post = async (path: string, body: string, type = "application/json") => {
    const response = await request(path, { method: "POST", headers: { "content-type": type }, body });
    assertEquals(response.status, 201, await response.text());
  };
  try {
    const crd = await Deno.readTextFile(new URL(`../../../crds/${CRD_NAME}.yaml`, import.meta.url));
    await post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd, "application/yaml");
    await assertFakeMatches(SEEDS, async (seed) => {
      const namespace = `seed-${seed}`;
      await post("/api/v1/namespaces", JSON.stringify({ metadata: { name: namespace } }));
      return httpSubject(transport, request, namespace);
    });
  } finally {
    transport.close();
    await served.close();
  }
});
