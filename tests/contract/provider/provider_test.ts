import { delay } from "@std/async";
import { mutates } from "../../../src/providers/classify.ts";
import { createHttpProvider } from "../../../src/providers/http/provider.ts";
import type { Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { apiVerb } from "../../../src/providers/simulated/undelete.ts";
import { createCloudHandler, serveCloud } from "../../../src/providers/simulated/server.ts";
import { createTransport, type Fetch } from "../../../src/providers/transport.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { CloudProxy, type Quirks } from "../../support/cloud_proxy.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { createSmallestProvider } from "./smallest.ts";
import { providerContract } from "./suite.ts";
import { loginWorks } from "../../support/cloud_queries.ts";
import { createCloudFetch } from "../../support/cloud_fetch.ts";

/**
 * Builds a provider for the simulated cloud. The provider must call `sent` whenever it sends a mutation.
 * Providers that are created with `http` already do.
 */
type Connect = (context: {
  cloud: SimulatedCloud;
  clock: ManualClock;
  cleanup: AsyncDisposableStack;
  sent: () => void;
  http: (fetch: Fetch, url?: string) => DatabaseProvider;
}) => DatabaseProvider;

function onSimulatedCloud(name: string, connect: Connect): void {
  providerContract(name, () => {
    const clock = new ManualClock();
    const cloud = new SimulatedCloud({ clock, random: seededRandom(1), latencyMs: 0 });
    const cleanup = new AsyncDisposableStack();
    let sent = () => {};
    let stalled = false;
    const http = (send: Fetch, url = "http://cloud.test") =>
      createHttpProvider({
        url,
        clock,
        fetch: (url, init) => {
          if (init.method !== "GET") sent();
          return send(url, init);
        },
      });
    return {
      provider: connect({ cloud, clock, cleanup, http, sent: () => sent() }),
      // Stop advancing the clock once the cloud is stalled, so that calls end by abort and not by timeout.
      advance: () => stalled ? delay(5) : clock.advance(1_000),
      stall() {
        stalled = true;
        cloud.configure({ latencyMs: 1_000 });
      },
      onSend: (fn) => sent = fn,
      logsIn: ({ id }, password) => loginWorks(cloud, id.slice(id.lastIndexOf("db-")), password),
      snapshots: () => cloud.snapshots().map(({ name }) => name),
      failSnapshot: () => cloud.faults.refuse("delete", API_ERRORS.snapshotFailed),
      mutations: () => cloud.ledger.mutatingCalls().length,
      close: () => cleanup.disposeAsync(),
    };
  });
}

onSimulatedCloud("simulated", ({ cloud, clock, sent }) => {
  cloud.configure({ undelete: true });
  const call = cloud.call.bind(cloud);
  cloud.call = (request, options) => {
    if (mutates(apiVerb(request.verb))) sent();
    return call(request, options);
  };
  return createSimulatedProvider(cloud, { clock });
});

const transport = createTransport();

onSimulatedCloud("http over a socket", ({ cloud, cleanup, http }) => {
  const server = cleanup.adopt(serveCloud(cloud), (server) => server.close());
  return http((url, init) => transport[init.method === "GET" ? "read" : "mutate"](url, init), server.url);
});

onSimulatedCloud("http without client tokens", ({ cloud, http }) => {
  cloud.configure({ clientTokens: false, shiftingPages: true });
  return http(createCloudFetch(createCloudHandler(cloud)));
});

/** Clouds with unusual but valid behavior. */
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
  onSimulatedCloud(
    `http ${name}`,
    ({ cloud, clock, http }) => http(new CloudProxy(cloud, clock, quirks).fetch),
  );
}

providerContract("the smallest provider", () => {
  const store = new Map<string, Database>();
  return {
    provider: createSmallestProvider(store),
    instant: true,
    versions: { first: "16" },
    mutations: () => store.size,
    close: () => Promise.resolve(),
  };
});
