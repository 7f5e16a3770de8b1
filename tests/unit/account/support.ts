/**
 * Runs a poller or an account identity check against a scripted provider.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { noMetrics } from "../../../src/telemetry/metrics.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { AccountIdentity } from "../../../src/account/identity.ts";
import { ProviderClient } from "../../../src/account/calls/client.ts";
import { type ListResult, Poller } from "../../../src/account/polling/poller.ts";
import { RateLimiter } from "../../../src/account/calls/rate_limiter.ts";
import {
  type Database,
  type DatabasePage,
  type DatabaseProvider,
  type ListOptions,
  ProviderError,
  type ProviderInfo,
} from "../../../src/providers/provider.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { buildDatabase } from "../../support/builders.ts";
import { recordingLogger } from "../kube/support.ts";

/** Poll interval in milliseconds. */
export const PERIOD = 300_000;

/** A database with a UID tag. */
export function database(id: string, uid?: string): Database {
  return buildDatabase({ id, tags: uid === undefined ? {} : { [TAG.uid]: uid } });
}

export class AccountFixture {
  readonly clock = new ManualClock();
  readonly lists: { readonly at: number; readonly options: ListOptions }[] = [];
  readonly infos: number[] = [];
  readonly results: ListResult[] = [];
  readonly unreadable: ProviderError[] = [];
  readonly log = recordingLogger();
  changes = 0;
  page: (options: ListOptions) => DatabasePage | Promise<DatabasePage> = () => ({ items: [] });
  info: () => ProviderInfo | Promise<ProviderInfo> = () => ({
    account: "acct",
    clientTokens: true,
    readLagSeconds: 1,
    effectBoundSeconds: 10,
  });
  onList: (result: ListResult) => Promise<void> | void = () => {};
  readonly poller: Poller;
  readonly account: AccountIdentity;
  readonly #abort = new AbortController();
  readonly #running: Promise<unknown>[] = [];

  constructor(readonly part: "poller" | "account") {
    const { clock, log } = this;
    const random = seededRandom(1);
    const none = () => Promise.reject(new Error("unexpected call"));
    const provider: DatabaseProvider = {
      name: "test",
      info: async () => {
        this.infos.push(clock.monotonic());
        return await this.info();
      },
      list: async (options) => {
        this.lists.push({ at: clock.monotonic(), options });
        return await this.page(options);
      },
      get: none,
      create: none,
      update: none,
      tag: none,
      delete: none,
    };
    const client = new ProviderClient({
      databaseClass: "simulated",
      provider,
      limiter: new RateLimiter({ clock }),
      clock,
      metrics: noMetrics,
      callTimeoutMs: 30_000,
      account: { fence: () => {} },
    });
    this.poller = new Poller({
      client,
      clock,
      random,
      log,
      periodMs: () => PERIOD,
      clusterId: () => "cluster-1",
      consumers: [{
        onList: async (result) => {
          this.results.push(result);
          await this.onList(result);
        },
        onPollFailed: (error, isOutage) => {
          if (isOutage) this.unreadable.push(error);
        },
      }],
    });
    this.account = new AccountIdentity({
      client,
      clock,
      random,
      log,
      onChange: () => void this.changes++,
    });
  }

  run(): void {
    this.#running.push(this[this.part].run(this.#abort.signal));
  }
  async end(): Promise<void> {
    this.#abort.abort(new Error("over"));
    await this.clock.advance(0);
    await Promise.all(this.#running);
    assertEquals(this.clock.pending, 0, "no timer is left");
  }
}

/** Runs `body` with a fixture, then checks that no timers are left. */
export async function withFixture(
  part: "poller" | "account",
  body: (fixture: AccountFixture) => Promise<void>,
): Promise<void> {
  const fixture = new AccountFixture(part);
  try {
    await body(fixture);
  } finally {
    await fixture.end();
  }
}
