import { assertEquals } from "@std/assert";
import { seededRandom } from "../../../src/util/random.ts";
import { CALL, createRequest } from "../../support/provider_calls.ts";
import { SimulatedTransfers } from "../../support/transfers/transfers.ts";
import { World } from "../../support/world.ts";
import { transfersContract } from "./capabilities/transfers.ts";

transfersContract("the simulated cloud", () => {
  const world = new World({ undelete: true, latencyMs: 0, provisionMs: 0 }, { fail: () => {} });
  // The oracles judge an operator, and the contract makes the calls that one must not make.
  const transfers = new SimulatedTransfers(world, {
    random: seededRandom(1),
    fail: () => {},
    servers: ["a", "b"],
  });
  const { storage, jobs } = transfers;
  const provider = transfers.wrap(world.provider());
  let written = 0;
  return Promise.resolve({
    provider,
    create: async (change) => (await provider.create(createRequest(change), CALL)).id,
    write(id) {
      const stored = storage.find(id);
      if (stored === undefined || !storage.acceptsWrites(stored)) return Promise.resolve(false);
      // The sign tells these rows from those of the oracle's clients.
      stored.data.rows.push(-++written);
      return Promise.resolve(true);
    },
    contents: (id) => Promise.resolve(storage.read(id).data.rows.filter((row) => row < 0)),
    async start(program) {
      const name = `job-${jobs.started}`;
      await jobs.start({ ...program, name, resource: { namespace: "default", name }, deadlineSeconds: 600 });
      return async () => {
        await world.run(60_000);
        assertEquals((await jobs.get(name))?.phase, "Succeeded");
      };
    },
    drop: (id) => Promise.resolve(world.cloud.remove(id)),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  });
});
