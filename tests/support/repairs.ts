/** Makes the databases of a simulated cloud need repairs, as those on database servers can. */
import {
  type CallOptions,
  type Database,
  type DatabaseProvider,
  type Problem,
  ProviderError,
} from "../../src/providers/provider.ts";

export const UNFINISHED: Problem = { kind: "Unfinished" };
export const BLOCKED: Problem = { kind: "Blocked", message: "Ask an administrator." };
export const EXPOSED: Problem = { kind: "Exposed", message: "Every tenant can connect." };

export class SimulatedRepairs {
  /** What every database reports. A repair resolves it, unless it is `BLOCKED`. */
  problem: Problem | undefined;
  refuses = false;
  /** The number of repairs that were sent. */
  sent = 0;

  wrap(inner: DatabaseProvider): DatabaseProvider {
    const show = (database: Database): Database => {
      const { problem } = this;
      if (problem === undefined || ["Locked", "Deleting"].includes(database.state)) return database;
      if (problem === EXPOSED) return { ...database, problem, state: "Modifying" };
      return {
        ...database,
        problem,
        state: "Provisioning",
        providerState: "Interrupted",
        endpoint: undefined,
      };
    };
    const repair = (resolved: Problem) => async (id: string, call: CallOptions) => {
      call.beforeSend?.();
      this.sent++;
      if (this.refuses) throw new ProviderError("rejected", "permission denied");
      if (this.problem === resolved) this.problem = undefined;
      return show(await inner.get(id, { signal: call.signal }));
    };
    return {
      ...inner,
      get: (id, call) => inner.get(id, call).then(show),
      list: (call) => inner.list(call).then((page) => ({ ...page, items: page.items.map(show) })),
      create: (request, call) => inner.create(request, call).then(show),
      finishCreate: repair(UNFINISHED),
      restrictAccess: repair(EXPOSED),
    };
  }
}
