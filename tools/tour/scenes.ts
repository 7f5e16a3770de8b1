/**
 * The script of the tour. Each scene causes something, waits for the operator, and checks the cluster and the cloud.
 *
 * @module
 */
import { FINALIZER } from "../../src/api/constants.ts";
import { API_ERRORS } from "../../src/providers/simulated/faults.ts";
import { check, say } from "./narrator.ts";
import { POLL_SECONDS, type Stage } from "./stage.ts";

const MY_DB = "my-db";
/** The resource whose page the tour links to. */
export const UNLUCKY_DB = "unlucky-db";
const SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 };
const RECONCILES = 100;

/** The scenes in order. Each continues where the previous one ended. */
export const SCENES = [
  { title: "A resource becomes a database", play: create },
  // This restarts the operator, which erases the dashboard's history, so it comes before the crash.
  { title: "A lost ID is found again", play: loseId },
  { title: "A crash creates no duplicate", play: crash },
  { title: "The cache spares the cloud", play: reconcileFromCache },
  { title: "Drift is repaired", play: drift },
  { title: "An outage leaks nothing", play: deleteDuringOutage },
];

/** Applies the unlucky resource paused, so that its page can be open before its actor crashes. */
export async function setUp(stage: Stage): Promise<void> {
  await stage.apply(UNLUCKY_DB, { ...SPEC, paused: true });
  await stage.until(
    `${UNLUCKY_DB} has an actor`,
    async () => (await stage.statusOf(UNLUCKY_DB)).state !== undefined,
  );
}

async function create(stage: Stage): Promise<void> {
  say(`We apply ${MY_DB}, which asks for ${SPEC.engine} ${SPEC.version} with ${SPEC.sizeGb} GB.`);
  say("The resource gets its own actor, which adds a finalizer before it asks the cloud for anything.");
  stage.follow(MY_DB);
  await stage.apply(MY_DB, SPEC);
  await stage.passThrough("Pending.addingFinalizer", "Creating.requesting", "Available.inSync");
  await stage.untilAvailable(MY_DB);

  const databases = stage.databasesOf(MY_DB);
  check(`Databases for ${MY_DB}`, databases.length, 1);
  check("status.providerId", (await stage.statusOf(MY_DB)).providerId, databases[0]?.id);
}

async function loseId(stage: Stage): Promise<void> {
  const { providerId } = await stage.statusOf(MY_DB);
  say(`We stop the operator and erase status.providerId of ${MY_DB}. Nothing remembers ${providerId} now.`);
  await stage.stopOperator();
  await stage.eraseStatus(MY_DB, "providerId");

  say("We start the operator again. It recognizes the database by its tags, which name the resource.");
  say(
    "Until the operator has read its classes and reached the cloud, the actor waits in Pending.suspended.",
  );
  const creates = stage.countCalls(({ verb }) => verb === "create");
  stage.follow(MY_DB);
  await stage.startOperator();
  await stage.passThrough("Creating.recordingId", "Available.inSync");
  await stage.untilAvailable(MY_DB);

  check("status.providerId", (await stage.statusOf(MY_DB)).providerId, providerId);
  check("Create requests", creates(), 0);
}

async function crash(stage: Stage): Promise<void> {
  say(
    `We resume ${UNLUCKY_DB}. The cloud accepts the create, and we crash the actor before it saves the ID.`,
  );
  say("The supervisor starts a new actor from the cluster's state. That actor looks before it creates.");
  const creates = stage.countCalls(({ verb }) => verb === "create");
  stage.follow(UNLUCKY_DB);
  stage.crashAfterNextCreate();
  await stage.resume(UNLUCKY_DB);
  await stage.untilAvailable(UNLUCKY_DB);

  check("Crashes", stage.crashes, 1);
  check("Create requests", creates(), 1);
  check(`Databases for ${UNLUCKY_DB}`, stage.databasesOf(UNLUCKY_DB).length, 1);
}

async function reconcileFromCache(stage: Stage): Promise<void> {
  say(`We erase status.endpoint ${RECONCILES} times. Each time, the actor reconciles and writes it back.`);
  say("A reconciler without a cache would ask the cloud every time.");
  const { endpoint } = await stage.statusOf(UNLUCKY_DB);
  // A poll lists all databases at once, so it is the only kind of read that names no resource.
  const calls = stage.countCalls(({ uid }) => uid !== undefined);
  let restored = 0;
  for (let i = 0; i < RECONCILES; i++) {
    await stage.eraseStatus(UNLUCKY_DB, "endpoint");
    await stage.untilAvailable(UNLUCKY_DB);
    if ((await stage.statusOf(UNLUCKY_DB)).endpoint === endpoint) restored++;
  }

  check("Reconciles that restored the endpoint", restored, RECONCILES);
  check("Cloud calls that they made", calls(), 0);
}

async function drift(stage: Stage): Promise<void> {
  const database = () => stage.databasesOf(UNLUCKY_DB)[0]!;
  say(`We shrink ${UNLUCKY_DB} in the cloud's console, behind the operator's back.`);
  const updates = stage.countCalls(({ verb }) => verb === "modify");
  stage.follow(UNLUCKY_DB);
  stage.cloud.edit(database().id, { sizeGb: 10 });
  check("Size in GB", database().sizeGb, 10);

  say(`The cache is now stale. One poll refreshes every actor's cache, here every ${POLL_SECONDS} seconds.`);
  await stage.passThrough("Drifted.spec.updating", "Available.inSync");
  await stage.untilAvailable(UNLUCKY_DB);

  check("Update requests", updates(), 1);
  check("Size in GB", database().sizeGb, SPEC.sizeGb);
}

async function deleteDuringOutage(stage: Stage): Promise<void> {
  say("We take the cloud down, and delete both resources.");
  const { providerId } = await stage.statusOf(UNLUCKY_DB);
  const attempts = stage.countCalls(({ id }) => id === providerId);
  const endOutage = stage.cloud.faults.outage(API_ERRORS.unavailable);
  stage.follow(UNLUCKY_DB);
  await stage.delete(MY_DB);
  await stage.delete(UNLUCKY_DB);
  await stage.until("the actor has tried three times", () => attempts() >= 3);

  const held = (await stage.resources()).filter(({ metadata }) => metadata.finalizers?.includes(FINALIZER));
  check("Resources that the finalizer holds", held.length, 2);
  check("Databases in the cloud", stage.cloud.databases().length, 2);

  say("The cloud comes back. Each actor removes its finalizer only when its database is gone.");
  endOutage();
  await stage.until("both resources are gone", async () => (await stage.resources()).length === 0);
  await stage.passThrough("Finalized");

  check("Resources in the cluster", (await stage.resources()).length, 0);
  check("Databases in the cloud", stage.cloud.databases().length, 0);
  check("Crashes in the whole tour", stage.crashes, 1);
}
