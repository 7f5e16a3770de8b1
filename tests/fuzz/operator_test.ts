/**
 * Runs random resources through the embedded API and the operator.
 *
 * @module
 */
import * as fc from "fast-check";
import { API_VERSION, KIND } from "../../src/api/constants.ts";
import { customResourceDefinition } from "../../src/api/crd.ts";
import { checkBatch } from "./batch.ts";
import { mixedSpec } from "./manifests.ts";
import { embeddedApi, startFuzzRig } from "./rig.ts";
import { parameters } from "./settings.ts";
import { HOSTILE } from "./values.ts";

Deno.test("malformed specs from an older schema are reported and crash nothing", async () => {
  const loose = structuredClone(customResourceDefinition()) as {
    spec: { versions: { schema: { openAPIV3Schema: unknown } }[] };
  };
  loose.spec.versions[0]!.schema.openAPIV3Schema = {
    type: "object",
    properties: {
      spec: { "x-kubernetes-preserve-unknown-fields": true },
      status: { type: "object", default: {}, "x-kubernetes-preserve-unknown-fields": true },
    },
    "x-kubernetes-preserve-unknown-fields": true,
  };
  const text = fc.constantFrom(...HOSTILE);
  const spec = fc.oneof(
    mixedSpec,
    fc.record({ engine: text, version: text, sizeGb: fc.oneof(text, fc.integer()), providerId: text }),
  );
  await fc.assert(
    fc.asyncProperty(fc.array(spec, { minLength: 1, maxLength: 60, size: "max" }), async (specs) => {
      const objects = specs.map((spec, i) => ({
        apiVersion: API_VERSION,
        kind: KIND,
        metadata: { name: `loose-${i}` },
        spec,
      }));
      // Each batch gets a fresh environment, so that fast-check can shrink failures.
      const rig = startFuzzRig(await embeddedApi(loose), null);
      await checkBatch(rig, objects, []).finally(() => rig.close());
    }),
    parameters(4, 60_000),
  );
});
