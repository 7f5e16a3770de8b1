import { createTransport } from "../../../src/providers/transport.ts";
import { type ContractFixture, providerContract } from "../../contract/provider/suite.ts";
import { awsProtocol, FaultProxy } from "../../support/fault_proxy.ts";
import { settingExamples } from "./setting_examples.ts";
import { emptyRds, providerAt } from "./support.ts";

const transport = createTransport();
const HOUR = 3_600;

async function setUp(): Promise<ContractFixture> {
  const server = await emptyRds();
  // Operations finish only when the suite advances the clock.
  await server.timing({ create: HOUR, begin: HOUR, modify: HOUR, optimize: 0, delete: HOUR });
  const proxy = new FaultProxy(server.port, awsProtocol);
  let onSend = () => {};
  let stalled = false;
  let isRead = false;
  const provider = providerAt(proxy.url, {
    onRequest: (of, _action, mutates) => {
      isRead = of === "get" || of === "list" || of === "info";
      if (mutates) onSend();
    },
    // Make `get`, `list` and `info` hang here instead of in the proxy. The proxy cannot distinguish their
    // requests from the read at the start of a mutation, which must succeed.
    fetch: (url, init) => stalled && isRead ? new Promise(() => {}) : transport.mutate(url, init),
  });
  return {
    provider,
    versions: { first: "16.4", next: "17.2" },
    settings: await settingExamples(server),
    oddTag: "a=b c-d/é:41+@_",
    passwords: ["Ab3-_q'\\$%&~x1", "second-Password-0123456789"],
    mutations: () => proxy.requests.filter(({ mutates }) => mutates).length,
    advance: () => server.advance(HOUR),
    stall: () => {
      stalled = true;
      proxy.stall = ({ mutates }) => mutates;
    },
    onSend: (fn) => {
      onSend = fn;
    },
    logsIn: async ({ id }, password) => {
      const instance = (await server.instances()).find(({ resourceId }) => resourceId === id);
      return instance?.password === password;
    },
    close: () => proxy.close(),
  };
}

providerContract("aws-rds", setUp);
