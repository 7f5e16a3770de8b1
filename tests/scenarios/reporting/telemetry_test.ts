/**
 * Metrics and traces reflect what a running operator does.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { TAG } from "../../../src/api/constants.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import type { OpenSpan, SpanAttributes, Tracing } from "../../../src/telemetry/tracing.ts";
import { fleet, provision } from "../../support/fleet.ts";
import { startMetered } from "../../support/scrapes.ts";
import { inWorld, type World } from "../../support/world.ts";

/** Shrinks the first database outside the operator. */
function shrink(world: World): void {
  const [database] = world.cloud.databases();
  assert(database);
  world.cloud.edit(database.id, { sizeGb: 5 });
}

Deno.test("time to Ready is recorded once, and not again after a restart or repair", () =>
  inWorld({ provisionMs: 40_000 }, async (world) => {
    const first = startMetered(world);
    await world.run(1_000);
    world.cluster.create("default", "orders");
    await world.run(20_000);
    const age = await first.sample("externaldatabase_oldest_unready_seconds");
    assert(age > 15 && age < 25, `expected an age of about 20 s, got ${age} s`);
    await world.available("orders");
    const bucket = (le: number) =>
      `externaldatabase_time_to_ready_seconds_bucket{le="${le}",database_class="simulated"}`;
    assertEquals([await first.sample(bucket(30)), await first.sample(bucket(60))], [0, 1]);
    assertEquals(await first.sample("externaldatabase_oldest_unready_seconds"), 0);
    first.process.crash();
    const second = startMetered(world);
    shrink(world);
    await world.run(400_000);
    await world.available("orders");
    assertEquals(await second.sample(bucket(7_200)), 0);
  }));

const DRIFT = ["found", "repaired"].map((what) => `externaldatabase_drift_${what}_total{reason="Updating"}`);

Deno.test("drift metrics count external changes but not spec edits", () =>
  inWorld({}, async (world) => {
    const { sample } = startMetered(world);
    await provision(world);
    world.cluster.edit("default", "orders", { sizeGb: 30 });
    await world.run(60_000);
    await world.available("orders");
    assertEquals(await Promise.all(DRIFT.map(sample)), [0, 0]);
    shrink(world);
    await world.run(400_000);
    await world.available("orders");
    assertEquals(await Promise.all(DRIFT.map(sample)), [1, 1]);
  }));

Deno.test("metrics report provider calls, actors, polls and leadership", () =>
  inWorld({}, async (world) => {
    const metered = startMetered(world);
    const { sample } = metered;
    world.cluster.create("default", "orders");
    world.cluster.create("default", "ledger");
    await world.available("orders", "ledger");
    await world.run(301_000);
    assertEquals(await sample('externaldatabase_actors{state="Available",reason="Available"}'), 2);
    const labels = 'provider="simulated",database_class="simulated",verb="create"';
    assertEquals(await sample(`externaldatabase_cloud_calls_total{${labels},outcome="ok"}`), 2);
    assertEquals(await sample(`externaldatabase_cloud_call_duration_seconds_count{${labels}}`), 2);
    const listed = await sample('externaldatabase_last_list_timestamp_seconds{database_class="simulated"}');
    const age = world.clock.now() / 1_000 - listed;
    assert(age >= 0 && age < 320, `the last list is ${age} s old`);
    assertEquals(await sample('externaldatabase_list_period_seconds{database_class="simulated"}'), 300);
    assertEquals(await sample('leader_election_master_status{name="externaldatabase"}'), 1);
    await world.run(700_000);
    assertEquals(await sample("externaldatabase_actors_asleep"), 2);
    metered.phase = "standby";
    assertEquals(await sample('leader_election_master_status{name="externaldatabase"}'), 0);
    assertEquals(await sample('externaldatabase_last_list_timestamp_seconds{database_class="simulated"}'), 0);
  }));

interface RecordedSpan {
  readonly name: string;
  readonly parent: RecordedSpan | undefined;
  facts: SpanAttributes;
  error?: unknown;
  ended: number;
}

/** Records every span in memory. */
class RecordingTracer implements Tracing {
  readonly enabled = true;
  readonly spans: RecordedSpan[] = [];
  readonly #current = new AsyncLocalStorage<RecordedSpan | undefined>();

  get current(): RecordedSpan | undefined {
    return this.#current.getStore();
  }

  async span<T>(
    name: string,
    { attributes: facts }: Parameters<Tracing["span"]>[1],
    work: (span: { set(facts: SpanAttributes): void }) => Promise<T>,
  ): Promise<T> {
    const recorded = this.#begin(name, this.current, facts?.() ?? {});
    try {
      return await this.#current.run(
        recorded,
        () => work({ set: (f) => void Object.assign(recorded.facts, f) }),
      );
    } catch (error) {
      recorded.error = error;
      throw error;
    } finally {
      recorded.ended++;
    }
  }

  open(name: string, facts: SpanAttributes): OpenSpan {
    const recorded = this.#begin(name, undefined, facts);
    return {
      set: (f) => void Object.assign(recorded.facts, f),
      within: (work) => this.#current.run(recorded, work),
      end: () => void recorded.ended++,
    };
  }

  bind<T>(work: () => T): () => T {
    const now = this.current;
    return () => this.#current.run(now, work);
  }

  ids() {
    return undefined;
  }

  #begin(name: string, parent: RecordedSpan | undefined, facts: SpanAttributes): RecordedSpan {
    const recorded: RecordedSpan = { name, parent, facts: { ...facts }, ended: 0 };
    this.spans.push(recorded);
    return recorded;
  }
}

const isReconcile = (span: RecordedSpan) => span.parent === undefined && "externaldatabase.uid" in span.facts;

const uidOf = (span: RecordedSpan | undefined): unknown => {
  while (span?.parent) span = span.parent;
  return span?.facts["externaldatabase.uid"];
};

Deno.test("queued provider calls are traced under their own resource, and every span ends once", () =>
  inWorld({ latencyMs: 50 }, async (world) => {
    const tracing = new RecordingTracer();
    const provider = world.provider();
    const attributed: unknown[] = [];
    const create: typeof provider.create = (request, options) => {
      attributed.push([tracing.current?.name, uidOf(tracing.current) === request.tags[TAG.uid]]);
      return provider.create(request, options);
    };
    world.start({ tracing, concurrency: 1, provider: { ...provider, create } });
    await world.run(1_000);
    const names = await fleet(world, 8);
    assertEquals(attributed, names.map(() => ["cloud create", true]));
    const queued = tracing.spans.filter((s) => s.name === "cloud create").map((s) =>
      Number(s.facts["externaldatabase.queued_ms"])
    );
    assert(Math.max(...queued) >= 100, "the calls must have been queued");
    await world.delete(names[0]!);
    await world.run(1_000);
    const reconciles = tracing.spans.filter(isReconcile);
    assertEquals(tracing.spans.filter((s) => s.ended !== 1), []);
    const targetStates = reconciles.map((s) => s.facts["externaldatabase.to"]);
    for (const state of ["Available", "Finalized"]) assert(targetStates.includes(state), state);
    assert(reconciles.length < 12 * names.length, `${reconciles.length} reconciles`);
  }));

Deno.test("a failed provider call records the error on its span and the parent span", () =>
  inWorld({}, async (world) => {
    const tracing = new RecordingTracer();
    world.start({ tracing });
    await world.run(1_000);
    world.cloud.faults.add({ verbs: ["create"], fault: { response: API_ERRORS.throttled }, times: 1 });
    await provision(world);
    const [first] = tracing.spans.filter((s) => s.name === "cloud create");
    assertEquals(first?.facts["externaldatabase.outcome"], "throttled");
    assert(first?.error !== undefined && first.parent?.error !== undefined);
  }));

Deno.test("the reconcile span ends if the actor crashes and the resource is removed", () =>
  inWorld({ latencyMs: 50 }, async (world) => {
    world.waive("operator-bug", "The test crashes an actor");
    const tracing = new RecordingTracer();
    const process = world.start({ tracing });
    await world.run(500); // Let the operator finish asking the provider which account it is connected to.
    world.cluster.create("default", "orders", {});
    const creating = () => tracing.spans.some(({ name, ended }) => name === "cloud create" && ended === 0);
    await world.waitFor(creating, 5_000, 10);
    world.cluster.setStatus("default", "orders", { conditions: 7 } as never);
    await world.waitFor(() => world.logged("ActorCrashed").length > 0, 5_000, 10);
    world.cluster.vanish("default", "orders");
    await world.waitFor(() => process.operator.supervisor.size === 0);
    const reconciles = tracing.spans.filter(isReconcile);
    assert(reconciles.length > 0);
    assertEquals(reconciles.map(({ ended }) => ended), reconciles.map(() => 1));
  }));
