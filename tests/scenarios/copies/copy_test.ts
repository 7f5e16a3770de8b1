/**
 * `spec.restoreFrom.database` gives one complete copy or none, and only of a database that the resource may read.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import { type Database, ProviderError } from "../../../src/providers/provider.ts";
import { GOLD } from "../../support/accounts.ts";
import { loginWorks } from "../../support/cloud_queries.ts";
import { assertQuiet, databaseOf, MINUTE, provision } from "../../support/fleet.ts";
import { sample, STRIDE } from "../../support/sample.ts";
import type { JobFate } from "../../support/transfers/jobs.ts";
import { SOURCE_BYTES, type Stored } from "../../support/transfers/storage.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";
import { accepted, FROM_SOURCE, setUp } from "./copy_rig.ts";

function test(name: string, body: (setup: Awaited<ReturnType<typeof setUp>>) => Promise<void>): void {
  Deno.test(name, () => inWorld({}, async (world) => await body(await setUp(world))));
}

const selecting = (name: string) => ({ matchLabels: { "kubernetes.io/metadata.name": name } });
const COPY_GRANTS = [{ namespace: "default", targetNamespaceSelector: selecting("preview") }];

test("a copy shows its progress, gets its Secret when complete, and then needs no source", async ({ world, transfers, jobs, copy }) => {
  copy("copy", { restoreFrom: { database: { name: "source" } } });
  await world.waitFor(() => {
    const transfer = world.get("copy")?.status?.transfer;
    return transfer?.phase === "Filling" && transfer.copiedBytes === SOURCE_BYTES / 2;
  });
  assertEquals(world.condition("copy", "Ready"), "False/Copying");
  assertStringIncludes(world.message("copy"), "100Mi of about 200Mi");
  assertEquals(world.secrets.read("copy-connection"), undefined);
  await world.available("copy");
  assert(
    loginWorks(world.cloud, databaseOf(world, "copy").id, world.secrets.read("copy-connection")!.password!),
  );
  assertEquals([jobs.started, transfers.leftovers()], [1, []]);
  assertEquals(world.events.filter(({ type }) => type === "Warning"), []);

  await world.delete("source");
  await assertQuiet(world, 2 * MINUTE);
  world.cloud.remove(databaseOf(world, "copy").id);
  await world.reaches("copy", "Ready", "False/ExternalMissing", 20 * MINUTE, 5_000);
  await world.run(30 * MINUTE);
  assertEquals([jobs.started, world.cloud.databases()], [1, []]);
});

Deno.test("a crash at any call gives one complete copy and leaves no Job or login", async () => {
  for (let call = 0, crashed = true; crashed; call += STRIDE) {
    await inWorld({}, async (world) => {
      const { transfers, jobs, start, process, copy } = await setUp(world);
      jobs.fate = () => ["succeeds", 1_000];
      await process.stop();
      const first = start({ call, when: "sent" });
      copy();
      await world.waitFor(() => first.dead || world.condition("copy", "Ready") === "True/Available");
      crashed = first.dead;
      if (crashed) start();
      await world.reaches("copy", "Ready", "True/Available", 10 * MINUTE, 1_000);
      assertEquals([transfers.leftovers(), world.cloud.databases().length], [[], 2], `call ${call}`);
    });
  }
});

for (const fate of sample(["fails", "lost", "vanishes", "pending"] satisfies JobFate[])) {
  test(`a copy is repeated after a Job that ${fate === "lost" || fate === "pending" ? "is " : ""}${fate}`, async ({ world, transfers, jobs, copy }) => {
    jobs.fate = () => [jobs.started === 0 ? fate : "succeeds", 4_000];
    copy();
    await world.reaches("copy", "Ready", "False/CopyFailed", 15 * MINUTE, 1_000);
    assertEquals([transfers.leftovers(), world.condition("copy", "Stalled")], [[], "none"]);
    await world.available("copy");
    assertEquals([jobs.started, transfers.leftovers()], [2, []]);
  });
}

test("attempts stop after five failures, show the tool's error and resume on request", async ({ world, transfers, jobs, copy }) => {
  jobs.fate = () => ["fails", 4_000];
  copy();
  await world.run(60 * MINUTE);
  assertEquals([jobs.started, transfers.leftovers()], [5, []]);
  assertEquals(world.condition("copy", "Stalled"), "True/CopyFailed");
  assertStringIncludes(world.message("copy"), "pg_dump: error: connection lost");
  jobs.fate = () => ["succeeds", 4_000];
  world.cluster.annotate("default", "copy", { [ANNOTATION.reconcile]: "1" });
  await world.available("copy");
});

for (const crashes of [false, true]) {
  const outcome = crashes ? "crashes its server" : "fails";
  test(`a copy that fills the disk and ${outcome} is repeated only on request`, async ({ world, transfers, jobs, process, copy, untilRunning }) => {
    jobs.fate = () => [jobs.started === 0 ? "fillsDisk" : "succeeds", 20_000];
    copy();
    await untilRunning();
    if (crashes) {
      // The next process finds the server down before it sees the Job's result.
      const server = transfers.servers.of(databaseOf(world, "copy").id)!;
      server.stop();
      process.restart();
      await world.run(10 * MINUTE);
      server.bringBack();
    }
    await world.run(60 * MINUTE);
    assertEquals([jobs.started, transfers.leftovers()], [1, []]);
    assertEquals(world.condition("copy", "Stalled"), "True/CopyFailed");
    assertStringIncludes(world.message("copy"), "No space left on device");
    world.cluster.annotate("default", "copy", { [ANNOTATION.reconcile]: "1" });
    await world.available("copy");
  });
}

for (const change of ["an edit", "a reconcile"]) {
  test(`${change} causes one early attempt, and does not use up the others`, async ({ world, transfers, copy }) => {
    transfers.errors.set("open", new ProviderError("busy", "Not now"));
    copy();
    await world.reaches("copy", "Ready", "False/CopyFailed");
    if (change === "an edit") world.cluster.edit("default", "copy", { driftPolicy: "Report" });
    else world.cluster.annotate("default", "copy", { [ANNOTATION.reconcile]: "1" });
    await world.run(5_000);
    assertEquals(accepted(world.get("copy")!.status).failures, 2);
  });
}

test("a failure that a fast clock recorded does not delay the next attempt", async ({ world, jobs, copy }) => {
  jobs.fate = () => [jobs.started === 0 ? "fails" : "succeeds", 4_000];
  copy();
  await world.reaches("copy", "Ready", "False/CopyFailed");
  const time = new Date(world.clock.now() + 60 * MINUTE).toISOString();
  world.editStatus("copy", { transfer: { ...world.get("copy")!.status!.transfer!, time } });
  await world.available("copy");
});

Deno.test("deleting the new resource midway removes its Job, logins and database", () =>
  inWorld({ undelete: true }, async (world) => {
    const { transfers, copy, untilRunning } = await setUp(world);
    world.waive("purge-early", "The cloud does not know that this database never held a tenant's data");
    copy();
    await untilRunning();
    await world.delete("copy", 15_000);
    assertEquals([transfers.leftovers(), world.cloud.databases().map(({ name }) => name)], [[], ["source"]]);
  }));

test("a source that is deleted midway is not replaced by a new one of the same name", async ({ world, transfers, jobs, copy, untilRunning }) => {
  copy();
  await untilRunning();
  await world.delete("source");
  await provision(world, "source");
  await world.run(10 * MINUTE);
  assertEquals(world.condition("copy", "Ready"), "False/NotAllowed");
  assertEquals(jobs.started, 1);
  assertEquals(transfers.leftovers(), []);
  assertEquals(world.secrets.read("copy-connection"), undefined);
});

test("a source that is replaced before the create is not copied", async ({ world, copy }) => {
  world.cloud.faults.refuse("create", { status: 503, code: "Unavailable", message: "refused" });
  copy();
  await world.waitFor(() => world.cloud.ledger.calls({ verb: "create" }).length === 2, MINUTE, 10);
  world.cluster.edit("default", "copy", { paused: true });
  await world.delete("source");
  await provision(world, "source");
  world.cluster.edit("default", "copy", { paused: false });
  await world.run(10 * MINUTE);
  assertEquals([world.condition("copy", "Ready"), world.cloud.databases().length], ["False/NotAllowed", 1]);
});

test("a restored status does not complete a database that a later attempt emptied", async ({ world, jobs, copy, untilRunning, process, start }) => {
  jobs.fate = () => [jobs.started === 0 ? "fails" : "succeeds", 20_000];
  copy();
  await untilRunning();
  const first = world.get("copy")!.status!;
  await world.waitFor(() => jobs.started === 2);
  process.crash();
  world.cluster.setStatus("default", "copy", {
    ...first,
    transfer: { ...accepted(first), phase: "Committing" },
  });
  start();
  await world.available("copy");
  assertEquals(jobs.started, 3);
});

test("copies wait for their turn on a server, and one namespace leaves room for another", async ({ world, transfers, jobs, classes, copy }) => {
  classes.apply("gold", { ...GOLD, copyGrants: COPY_GRANTS });
  transfers.oracle.granted.add("preview");
  jobs.fate = () => ["succeeds", 5 * MINUTE];
  const reasons = (namespace: string) =>
    ["a", "b", "c"].map((name) => world.condition(`${namespace}/${name}`, "Ready").split("/")[1]).sort();
  for (const namespace of ["default", "preview"]) {
    for (const name of ["a", "b", "c"]) copy(name, {}, namespace);
    await world.run(MINUTE);
  }
  assertEquals(reasons("default"), ["CopyQueued", "Copying", "Copying"]);
  assertEquals(reasons("preview"), ["CopyQueued", "CopyQueued", "Copying"]);
  await world.run(20 * MINUTE);
  assertEquals([...reasons("default"), ...reasons("preview")], Array(6).fill("Available"));
});

for (const change of sample([{ paused: true }, { className: "other" }, { databaseName: "unsupported" }])) {
  test(`a copy that is suspended by ${Object.keys(change)} gives up its Job, logins and turn`, async ({ world, transfers, jobs, copy }) => {
    jobs.fate = () => ["succeeds", 5 * MINUTE];
    for (const name of ["a", "b", "queued"]) {
      copy(name);
      await world.run(MINUTE);
    }
    const { spec, metadata: { uid } } = world.get("a")!;
    world.cluster.edit("default", "a", change);
    await world.run(MINUTE);
    assertEquals([transfers.leftovers(uid), world.condition("queued", "Ready")], [[], "False/Copying"]);
    world.cluster.replaceSpec("default", "a", spec);
    await world.reaches("a", "Ready", "True/Available", 20 * MINUTE, 1_000);
  });
}

test("a resource that takes over an unfinished copy also waits for its turn", async ({ world, jobs, copy, untilRunning }) => {
  jobs.fate = () => ["succeeds", 5 * MINUTE];
  copy("copy", { deletionPolicy: "Retain" });
  await untilRunning();
  const { id } = databaseOf(world, "copy");
  await world.delete("copy");
  for (const name of ["a", "b"]) copy(name);
  await world.run(MINUTE);
  copy("copy", { providerId: id });
  await world.run(MINUTE);
  assertEquals([world.condition("copy", "Ready"), jobs.existing.size], ["False/CopyQueued", 2]);
  await world.reaches("copy", "Ready", "True/Available", 15 * MINUTE, 5_000);
});

test("a resource that has a database does not switch to an unfinished copy", async ({ world, copy, untilRunning }) => {
  copy("done");
  await world.available("done");
  copy("copy", { deletionPolicy: "Retain" });
  await untilRunning();
  const { id } = databaseOf(world, "copy");
  await world.delete("copy");
  const since = world.cloud.ledger.mark();
  world.cluster.edit("default", "done", { providerId: id });
  await world.run(MINUTE);
  assertEquals(world.cloud.ledger.mutatingCalls(since), []);
});

test("a resource with a source does not take over a failed database that is no copy", async ({ world, copy }) => {
  const id = await provision(world, "old", { deletionPolicy: "Retain" });
  await world.delete("old");
  world.cloud.edit(id, { state: "Failed" });
  const since = world.cloud.ledger.mark();
  copy("copy", { providerId: id });
  await world.run(MINUTE);
  assertEquals(world.cloud.ledger.mutatingCalls(since), []);
});

test("another namespace needs a grant, and cannot tell a refused source from a missing one", async ({ world, transfers, jobs, classes, copy }) => {
  const grant = { namespace: "default", names: ["source"], targetNamespaceSelector: selecting("preview") };
  copy("copy", {}, "preview");
  const refusals: Partial<ClassSpec>[] = [
    { adoption: [{ namespace: "preview", providerIds: [databaseOf(world, "source").id] }] },
    { copyGrants: [{ ...grant, namespace: "preview" }] },
    { copyGrants: [{ ...grant, names: ["other"] }] },
    { copyGrants: [{ ...grant, targetNamespaceSelector: { matchLabels: {} } }] },
    { copyGrants: [{ ...grant, targetNamespaceSelector: selecting("staging") }] },
  ];
  copy("probe", { restoreFrom: { database: { name: "absent", namespace: "default" } } }, "preview");
  for (const spec of refusals) {
    classes.apply("gold", { ...GOLD, ...spec });
    await world.run(2 * MINUTE);
    assertEquals(world.condition("preview/copy", "Ready"), "False/NotAllowed");
    const missing = world.message("preview/probe", "Ready");
    assertEquals(world.message("preview/copy", "Ready"), missing.replace("absent", "source"));
    assertEquals(world.cloud.databases().length, 1);
    assertEquals(world.cluster.read("preview", "copy")?.status?.internal?.copySource, undefined);
  }

  transfers.oracle.granted.add("preview");
  jobs.fate = () => ["fails", 4_000];
  classes.apply("gold", { ...GOLD, copyGrants: [grant] });
  await world.waitFor(() => jobs.started === 1);
  classes.apply("gold", GOLD);
  await world.run(5 * MINUTE);
  assertEquals([jobs.started, world.condition("preview/copy", "Ready")], [1, "False/NotAllowed"]);
  jobs.fate = () => ["succeeds", 4_000];
  classes.apply("gold", { ...GOLD, copyGrants: [grant] });
  await world.reaches("preview/copy", "Ready", "True/Available");
});

test("a copy into another class needs the grant of the source's class and must fit its own", async ({ world, transfers, jobs, classes, copy }) => {
  classes.apply("silver", { ...GOLD, copyGrants: COPY_GRANTS });
  copy("copy", { className: "silver", sizeGb: 10 }, "preview");
  await world.run(2 * MINUTE);
  assertEquals(world.condition("preview/copy", "Ready"), "False/NotAllowed");
  classes.apply("silver", { ...GOLD, allowed: { sizeGb: { max: 10 } } });
  classes.apply("gold", { ...GOLD, copyGrants: COPY_GRANTS });
  transfers.oracle.granted.add("preview");
  await world.run(2 * MINUTE);
  assertEquals([jobs.started, world.condition("preview/copy", "Ready")], [0, "False/NotAllowed"]);
  classes.apply("silver", GOLD);
  await world.reaches("preview/copy", "Ready", "True/Available");
});

test("an observed, newer or ambiguous source creates nothing", async ({ world, copy }) => {
  world.cluster.edit("default", "source", { managementPolicy: "ObserveOnly" });
  copy("observed");
  await world.reaches("observed", "Ready", "False/NotAllowed");
  await world.delete("observed");
  world.cluster.edit("default", "source", { managementPolicy: "Full" });
  copy("older", { version: "13" });
  copy("both", { restoreFrom: { ...FROM_SOURCE.restoreFrom, snapshot: "s" } });
  copy("timed", { restoreFrom: { ...FROM_SOURCE.restoreFrom, time: "2026-03-01T09:30:00Z" } });
  await world.run(MINUTE);
  const reasons = ["older", "both", "timed"].map((name) => world.condition(name, "Ready"));
  assertEquals(reasons, ["False/CreateFailed", "False/InvalidSpec", "False/InvalidSpec"]);
  assertEquals(world.cloud.databases().length, 1);
});

const retagged = (tags: Record<string, string>) => (old: Record<string, string>) => ({
  tags: { ...old, ...tags },
});

/** What the provider reports about a source, given its tags, that keeps it from being copied. */
const UNUSABLE_SOURCES: Record<string, (tags: Record<string, string>) => Partial<Database>> = {
  "has another resource's tags": retagged({ [TAG.uid]: "another" }),
  "has another cluster's tags": retagged({ [TAG.cluster]: "another" }),
  "has another owner on its server": () => ({
    problem: { kind: "Conflict", message: "The role dba owns the database." },
  }),
  "is offline": () => ({ problem: { kind: "Offline" } }),
  "has failed": () => ({ state: "Failed" }),
  "uses more than spec.sizeGb": () => ({ usedBytes: 21 * 2 ** 30 }),
};
for (const [name, report] of Object.entries(UNUSABLE_SOURCES)) {
  test(`a copy waits while its source ${name}`, async ({ world, fields, copy }) => {
    const { id, tags } = databaseOf(world, "source");
    fields.set(id, report(tags));
    copy();
    await world.run(MINUTE);
    assertEquals(world.cloud.databases().length, 1);
    fields.clear();
    await world.reaches("copy", "Ready", "True/Available", 10 * MINUTE, 1_000);
  });
}

/** What happens to the source's resource that ends a grant's effect. */
const DISOWNED: Record<string, (world: World) => unknown> = {
  "is being deleted": ({ cluster }) => {
    cluster.edit("default", "source", { deletionProtection: true });
    cluster.delete("default", "source");
  },
  "only observes": ({ cluster }) => cluster.edit("default", "source", { managementPolicy: "ObserveOnly" }),
};
for (const [name, change] of Object.entries(DISOWNED)) {
  test(`a granted source that ${name} is not copied`, async ({ world, classes, copy }) => {
    classes.apply("gold", { ...GOLD, copyGrants: COPY_GRANTS });
    change(world);
    copy("copy", {}, "preview");
    await world.run(MINUTE);
    assertEquals(world.condition("preview/copy", "Ready"), "False/NotAllowed");
    assertEquals(world.cloud.databases().length, 1);
  });
}

// The source is read for the create, for the acceptance and for each attempt.
for (const [step, skip, databases] of [["create", 0, 1], ["Job", 2, 2]] as const) {
  test(`a grant that is withdrawn while the source is read prevents the ${step}`, async ({ world, jobs, classes, copy }) => {
    classes.apply("gold", { ...GOLD, copyGrants: COPY_GRANTS });
    await world.run(MINUTE);
    const { id } = databaseOf(world, "source");
    world.cloud.faults.add({ verbs: ["get"], id, skip, times: 1, fault: { delayMs: 5_000 } });
    copy("copy", {}, "preview");
    await world.waitFor(() => world.cloud.faults.list().every(({ times }) => times === 0));
    classes.apply("gold", GOLD);
    await world.run(MINUTE);
    assertEquals([world.cloud.databases().length, jobs.started], [databases, 0]);
  });
}

for (const parameters of [{ name: "another" }, { account: "another" }]) {
  test(`a class with another provider ${Object.keys(parameters)} cannot copy the source`, async ({ world, classes, copy }) => {
    classes.apply("silver", { ...GOLD, parameters });
    copy("copy", { className: "silver" });
    await world.run(MINUTE);
    assertEquals(world.condition("copy", "Ready"), "False/NotAllowed");
    assertEquals(world.cloud.databases().length, 1);
  });
}

for (const field of ["uid", "providerId"]) {
  test(`a copy is not repeated from a source with another ${field}`, async ({ world, jobs, copy }) => {
    jobs.fate = () => ["fails", 4_000];
    copy();
    await world.reaches("copy", "Ready", "False/CopyFailed");
    const source = { ...world.get("copy")!.status!.internal!.copySource!, [field]: "earlier" };
    world.editStatus("copy", { internal: { ...world.get("copy")!.status!.internal, copySource: source } });
    await world.run(10 * MINUTE);
    assertEquals([jobs.started, world.condition("copy", "Ready")], [1, "False/NotAllowed"]);
  });
}

test("a copy does not wait for a source that was applied again and has no database", async ({ world, jobs, copy }) => {
  jobs.fate = () => ["fails", 4_000];
  copy();
  await world.reaches("copy", "Ready", "False/CopyFailed");
  world.cluster.delete("default", "source");
  await world.waitFor(() => world.get("source") === undefined);
  world.cluster.create("default", "source", { paused: true });
  await world.run(10 * MINUTE);
  assertEquals([jobs.started, world.condition("copy", "Ready")], [1, "False/NotAllowed"]);
});

/** What happens to the new database while the Job runs. */
const CHANGED_TARGETS: Record<string, (target: Stored, world: World) => unknown> = {
  "another resource has taken": ({ cloud: { id, tags } }, { cloud }) =>
    cloud.edit(id, retagged({ [TAG.uid]: "another" })(tags)),
  "a later attempt has emptied": (target) => target.copy = { attempt: 2, isOpened: true },
};
for (const [name, change] of Object.entries(CHANGED_TARGETS)) {
  test(`a successful Job does not complete a database that ${name}`, async ({ world, transfers, copy, untilRunning }) => {
    copy();
    await untilRunning();
    const { id } = databaseOf(world, "copy");
    change(transfers.storage.read(id), world);
    await world.waitFor(() => ["Queued", "Failed"].includes(world.get("copy")!.status!.transfer!.phase));
    assertEquals([transfers.isIncomplete(id), accepted(world.get("copy")!.status).failures], [true, 1]);
  });
}

test("switching to ObserveOnly midway ends the attempt and reports an unfinished copy", async ({ world, transfers, copy, untilRunning }) => {
  copy();
  await untilRunning();
  const providerId = databaseOf(world, "copy").id;
  const { restoreFrom: _, ...spec } = world.get("copy")!.spec;
  world.cluster.replaceSpec("default", "copy", { ...spec, providerId, managementPolicy: "ObserveOnly" });
  await world.run(5 * MINUTE);
  assertEquals([world.condition("copy", "Ready"), transfers.leftovers()], ["False/CopyFailed", []]);
  assert(transfers.isIncomplete(providerId));
});

test("a copy whose finalizer is removed midway continues with the same Job", async ({ world, jobs, copy, untilRunning }) => {
  copy();
  await untilRunning();
  world.cluster.meta("default", "copy", { finalizers: [] });
  await world.available("copy");
  assertEquals([jobs.started, world.get("copy")?.metadata.finalizers], [1, [FINALIZER]]);
});

test("a restored status does not repeat a complete copy", async ({ world, jobs, copy, untilRunning }) => {
  copy();
  await untilRunning();
  const running = world.get("copy")!.status!.transfer!;
  await world.available("copy");
  world.cluster.setStatus("default", "copy", { ...world.get("copy")!.status, transfer: running });
  await world.run(5 * MINUTE);
  assertEquals([jobs.started, world.condition("copy", "Ready")], [1, "True/Available"]);
});

test("a database that its server's backup turns back into an unfinished copy is not Ready", async ({ world, fields, jobs, copy }) => {
  copy();
  await world.available("copy");
  for (const name of ["copy", "source"]) {
    fields.set(databaseOf(world, name).id, { state: "Provisioning", copy: { attempt: 1 } });
    await world.reaches(name, "Ready", "False/CopyFailed", 10 * MINUTE, 5_000);
  }
  assertEquals([jobs.started, accepted(world.get("copy")!.status).attempt], [1, 1]);
});

test("the lost record of an incomplete copy is not rebuilt", async ({ world, jobs, classes, fields, copy }) => {
  jobs.fate = () => ["fails", 4_000];
  copy();
  await world.run(60 * MINUTE);
  const { id } = databaseOf(world, "copy");
  world.cloud.edit(id, { tags: {} });
  fields.set(id, { state: "Available", endpoint: "db:5432", copy: undefined });
  classes.apply("gold", { ...GOLD, parameters: { rebuilds: "all" } });
  await world.run(20 * MINUTE);
  assertEquals([world.condition("copy", "Ready"), world.cloud.get(id)?.tags], ["False/Conflict", {}]);
});

Deno.test("a provider that cannot copy refuses the field", () =>
  withOperator({}, async (world) => {
    world.cluster.create("default", "copy", FROM_SOURCE);
    await world.reaches("copy", "Ready", "False/InvalidSpec");
    assertEquals(world.cloud.databases(), []);
  }));

test("without a namespace for Jobs, no database is created", async ({ world, process, start, copy }) => {
  await process.stop();
  start(undefined, {});
  copy();
  await world.reaches("copy", "Ready", "False/NotAllowed");
  assertEquals(world.cloud.databases().length, 1);
});
