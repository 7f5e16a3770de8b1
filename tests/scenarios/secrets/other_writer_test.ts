/** Another controller keeps changing a connection Secret. @module */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { assertQuiet, HOUR, MINUTE, POLL_INTERVAL, provision, SECOND } from "../../support/fleet.ts";
import { inWorld, type World } from "../../support/world.ts";
import { LoginsRig, loginsTest, MAIN, READER, REPORTS, ROTATION } from "./logins_rig.ts";

const CONFLICT = "False/SecretConflict";
const THEIRS = "from-the-vault";
const keyOf = (name: string) => ({ namespace: "default", name });

function overwrite({ secrets }: World, name = MAIN, key = "password"): void {
  if (secrets.read(name)?.[key] !== THEIRS) secrets.store.edit(keyOf(name), { [key]: btoa(THEIRS) });
}

/** Runs `change` now, and soon after each write to a Secret. Returns the function that stops that. */
function fight(world: World, change = () => overwrite(world)): () => void {
  let isRunning = true;
  world.secrets.store.listen(() => void world.clock.setTimeout(() => isRunning && change(), 200));
  change();
  return () => isRunning = false;
}

/** Checks that the Secret is almost never broken while the condition is True. */
async function assertReported(rig: LoginsRig, type: "Ready" | "Synced" = "Ready", name = MAIN) {
  let silentSeconds = 0;
  for (let n = 0; n < 600; n++) {
    await rig.world.run(SECOND);
    if (!rig.works(rig.secret(name)) && rig.world.condition("orders", type) !== CONFLICT) silentSeconds++;
  }
  assert(silentSeconds < 30 && rig.requests.length < 10, `${silentSeconds} s, ${rig.requests.length} resets`);
}

const CHANGES: Record<string, (world: World) => void> = {
  "replaces the password": overwrite,
  "replaces the username": (world) => overwrite(world, MAIN, "username"),
  "deletes the Secret": ({ secrets }) =>
    secrets.read(MAIN) && secrets.store.delete(keyOf(MAIN), undefined, "user"),
};

for (const [what, change] of Object.entries(CHANGES)) {
  loginsTest(
    `a writer that always ${what} is reported until it stops`,
    { rotation: ROTATION },
    async (rig, world) => {
      const stop = fight(world, () => change(world));
      await assertReported(rig);
      rig.restart();
      await world.run(3 * MINUTE);
      await world.reaches("orders", "Ready", CONFLICT, 10 * SECOND);
      stop();
      await world.reaches("orders", "Ready", "True/Available", 6 * MINUTE);
      await world.run(5 * MINUTE);
      change(world);
      await world.waitFor(() => rig.works(rig.secret()), 2 * SECOND);
    },
  );
}

loginsTest("a fight over a user's Secret affects no other", { users: [REPORTS] }, async (rig, world) => {
  const changes = rig.watch();
  fight(world, () => overwrite(world, READER));
  await assertReported(rig, "Synced", READER);
  assertStringIncludes(world.message("orders"), "spec.users[0].passwordSecretRef");
  assertEquals([changes, world.condition("orders", "Ready")], [[], "True/Available"]);
});

Deno.test("without a watch, a fight is reported after one poll", () =>
  inWorld({ passwords: "always" }, async (world) => {
    world.secrets.fault = ({ verb }) => {
      if (verb === "list") throw new KubeError("forbidden", "secrets is forbidden", { status: 403 });
    };
    const rig = new LoginsRig(world);
    await provision(world, "orders");
    const stop = fight(world);
    await world.reaches("orders", "Ready", CONFLICT, POLL_INTERVAL + MINUTE);
    await assertReported(rig);
    stop();
    await world.run(HOUR);
    assert(rig.works(rig.secret()));
    await assertQuiet(world, HOUR);
  }));

loginsTest(
  "a reconcile and a new chosen password do not wait for the next repair",
  {},
  async (rig, world) => {
    const choose = (value: string) => world.secrets.store.putPassword(keyOf("vault"), value);
    choose("known-to-others");
    rig.edit({ passwordSecretRef: { name: "vault" } });
    await world.run(MINUTE);
    fight(world);
    await world.run(10 * MINUTE);
    const resets = rig.requests.length;
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
    await world.run(5 * SECOND);
    assertEquals(rig.requests.length, resets + 1);
    choose(THEIRS);
    await world.reaches("orders", "Ready", "True/Available", 30 * SECOND);
    assert(rig.works(rig.secret()));
  },
);

loginsTest(
  "a writer that returns every hour causes a Warning, and no repair waits",
  {},
  async (rig, world) => {
    for (let n = 0; n < 3; n++) {
      overwrite(world);
      await world.waitFor(() => rig.works(rig.secret()), 2 * SECOND);
      await world.run(HOUR);
    }
    assertEquals(world.events.filter(({ reason }) => reason === "SecretConflict").length, 1);
  },
);
