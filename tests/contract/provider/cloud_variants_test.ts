/**
 * Runs the provider contract on the http provider, against clouds with unusual but valid behavior.
 *
 * @module
 */
import { createHttpProvider } from "../../../src/providers/http/provider.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { systemClock as clock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { CloudProxy, type Quirks } from "../../support/cloud_proxy.ts";
import { providerContract } from "./suite.ts";

const VARIANTS: Record<string, Quirks> = {
  "with nulls, empty pages, small pages and errors without a body": {
    nulls: true,
    pageSize: 2,
    emptyPages: true,
    bareErrors: true,
    createStatus: 202,
    deleteStatus: 204,
  },
  "with special characters in IDs and no client tokens, tag filter or snapshots": {
    settings: { clientTokens: false, snapshots: false },
    unfiltered: true,
    idPrefix: "a/b %2F?#&+ü:",
    info: { account: 42 },
    createStatus: 200,
    deleteStatus: 200,
  },
};

for (const [name, quirks] of Object.entries(VARIANTS)) {
  providerContract(`http ${name}`, () => {
    const durations = { latencyMs: 0, provisionMs: 40, modifyMs: 40, deleteMs: 40, readLagMs: 30 };
    const cloud = new SimulatedCloud({ clock, random: seededRandom(1), ...durations });
    const proxy = new CloudProxy(cloud, clock, quirks);
    return {
      provider: createHttpProvider({ url: "http://cloud.test", clock, fetch: proxy.fetch }),
      mutations: () => proxy.mutations(),
      slow: (latencyMs) => cloud.configure({ latencyMs }),
      logsIn: ({ id }, password) => cloud.loginWorks(id.slice(quirks.idPrefix?.length), password),
      snapshots: () => cloud.snapshots().map((snapshot) => snapshot.name),
      close: () => Promise.resolve(),
    };
  });
}
