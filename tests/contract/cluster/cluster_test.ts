/**
 * Checks that the tests' fake Kubernetes API behaves like the API that is embedded in the demo.
 *
 * @module
 */
import { httpSubject } from "./subjects.ts";
import { assertFakeMatches } from "./suite.ts";
import { customResourceDefinition } from "../../../src/api/crd.ts";
import { embeddedApi } from "../../fuzz/rig.ts";
import { LONG } from "../../support/long.ts";

const SEEDS = LONG ? 40 : 4;

Deno.test(`the fake and the embedded Kubernetes API agree on ${SEEDS} random request sequences`, async () => {
  const { fetch, transport, close } = await embeddedApi(customResourceDefinition());
  try {
    await assertFakeMatches(SEEDS, async (seed) => {
      const metadata = { name: `seed-${seed}` };
      await fetch("/api/v1/namespaces", { method: "POST", body: JSON.stringify({ metadata }) });
      return httpSubject(transport, (path, init = {}) => fetch(path, init), metadata.name);
    });
  } finally {
    transport.close();
    close();
  }
});
