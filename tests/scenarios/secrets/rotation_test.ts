/**
 * Scheduled rotation and alternating logins, in virtual time.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { SECRET_ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { detailOf } from "../../../src/dashboard/server/operator/detail.ts";
import { KubeError } from "../../../src/kube/port.ts";
import type { CallOptions, Database } from "../../../src/providers/provider.ts";
import { assertQuiet, databaseOf, HOUR, MINUTE, provision, withOrders } from "../../support/fleet.ts";
import { showing } from "../../support/overlay.ts";
import { loginsTest, MAIN, READER, REPORTS, ROTATION } from "./logins_rig.ts";
import { loginWorks } from "../../support/cloud_queries.ts";

loginsTest(
  "logins alternate on time, with no writes in between, while the actor hibernates",
  { rotation: ROTATION },
  async (rig, world) => {
    const binding = () => world.get("orders")!.status!.binding!;
    const runUntil = (time: string | undefined, offsetMs: number) =>
      world.run(Date.parse(time!) + offsetMs - world.clock.now());
    const [runner] = rig.process.operator.supervisor.runners;
    for (const username of ["alternate", "primary", "alternate"]) {
      const previous = rig.secret();
      const calls = () => [
        rig.requests.length,
        world.secrets.calls.filter((call) => !/^(list|get) /.test(call)).length,
      ];
      const before = calls();
      await assertQuiet(world, 4 * HOUR);
      await runUntil(binding().nextRotationTime, -1_000);
      assertEquals([runner!.hibernating, rig.secret(), calls()], [true, previous, before]);
      await world.run(3_000);
      assertEquals(rig.secret().username, username);
      assertStringIncludes(rig.secret().uri!, `//${username}:${rig.secret().password}@`);

      await runUntil(binding().overlapEndTime, -1_000);
      assertEquals([runner!.hibernating, rig.works(previous)], [true, true]);
      await world.run(3_000);
      assertEquals([rig.works(previous), rig.works(rig.secret())], [false, true]);
    }
    assertEquals(rig.requests.length, 6);
    const { policies } = detailOf(
      runner!,
      { ...world.get("orders")!.metadata, dropped: 0, entries: [] },
      world.clock,
    );
    assertEquals(policies["rotation.overlap"], "1h");
    assertEquals(policies.nextRotationTime, binding().nextRotationTime);
  },
);

loginsTest(
  "restarts and an erased status change neither the overlap nor the interval",
  { rotation: ROTATION },
  async (rig, world) => {
    const previous = await rig.rotated();
    const current = rig.secret();
    const disrupt = async (ms: number) => {
      world.cluster.setStatus("default", "orders", {});
      rig.restart();
      await world.run(ms);
    };
    await disrupt(30 * MINUTE);
    await disrupt(28 * MINUTE);
    assert(rig.works(previous));
    await disrupt(3 * MINUTE);
    assert(!rig.works(previous));
    await disrupt(4 * HOUR + 57 * MINUTE);
    assertEquals([rig.secret(), rig.works(current)], [current, true]);
    await rig.rotated(3 * MINUTE);
  },
);

loginsTest(
  "removing a publication time that lies in the future restarts the overlap and the interval",
  { rotation: ROTATION },
  async (rig, world) => {
    world.clock.jumpWall(1_000 * HOUR);
    const previous = await rig.rotated(MINUTE);
    await world.run(MINUTE);
    const current = rig.secret();
    world.clock.jumpWall(-1_000 * HOUR);
    await world.run(7 * HOUR);
    assertEquals([rig.secret(), rig.works(previous)], [current, true]);

    const path = `/metadata/annotations/${SECRET_ANNOTATION.publishedAt.replace("/", "~1")}`;
    world.secrets.store.patch({ namespace: "default", name: MAIN }, [{ op: "remove", path }], "user");
    await world.run(59 * MINUTE);
    assert(rig.works(previous));
    await world.run(2 * MINUTE);
    assertEquals([rig.secret(), rig.works(current), rig.works(previous)], [current, true, false]);
    await rig.rotated(5 * HOUR);
  },
);

loginsTest(
  "no rotation starts during an overlap",
  { rotation: { interval: "1m", overlap: "1h" } },
  async (rig, world) => {
    const previous = await rig.rotated(2 * MINUTE);
    const current = rig.secret();
    rig.request("1");
    await world.run(59 * MINUTE);
    assertEquals([rig.secret(), rig.works(previous)], [current, true]);
    await world.available("orders");
    await rig.rotated(2 * MINUTE);
    assertEquals([rig.works(previous), rig.works(current)], [false, true]);
    await world.waitFor(() => world.get("orders")?.status?.binding?.rotation === "1");
  },
);

for (
  const [edit, rotation] of Object.entries({
    raising: { interval: "30d", overlap: "1d" },
    removing: undefined,
  })
) {
  loginsTest(
    `${edit} the overlap after it has ended does not delay the next rotation`,
    { rotation: { interval: "30d", overlap: "1d" } },
    async (rig, world) => {
      rig.request("1");
      const previous = await rig.rotated(MINUTE);
      rig.edit({ rotation: { interval: "30d", overlap: "1m" } });
      await world.waitFor(() => !rig.works(previous));
      rig.edit({ rotation });
      await world.run(MINUTE);
      assertEquals(world.get("orders")!.status!.binding!.overlapEndTime, undefined);
      rig.request("2");
      await rig.rotated(MINUTE);
    },
  );
}

loginsTest("the overlap starts only when the new credentials are published", {
  rotation: { interval: "6h", overlap: "10s" },
}, async (rig, world) => {
  const previous = rig.secret();
  let failures = 0;
  world.secrets.fault = async ({ verb, phase }) => {
    if (verb !== "patch" || phase !== "before" || !rig.passwords.has("alternate")) return;
    if (failures++ < 5) throw new KubeError("unavailable", "service unavailable");
    if (failures === 6) await new Promise<void>((resolve) => world.clock.setTimeout(resolve, 8_000));
  };
  rig.request("1");
  await world.waitFor(() => rig.secret().username === "alternate");
  await world.run(9_500);
  assert(rig.works(previous));
  await world.run(2_000);
  assert(!rig.works(previous));
});

loginsTest(
  "a resource stays Ready while its rotation fails or is paused",
  { rotation: ROTATION },
  async (rig, world) => {
    const { username, password } = rig.secret();
    rig.edit({ paused: true });
    await world.run(7 * HOUR);
    assertEquals([world.condition("orders", "Ready"), rig.requests], ["True/Available", []]);
    rig.refuses = () => true;
    rig.edit({ paused: false });
    await world.run(10 * MINUTE);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    assertEquals(world.condition("orders", "Synced"), "False/SecretPending");
    assertEquals([rig.secret().username, rig.secret().password], [username, password]);
    rig.refuses = ({ logins }) => logins !== undefined;
    const previous = await rig.rotated(2 * MINUTE);
    await world.available("orders");
    await world.run(HOUR + MINUTE);
    assertEquals(world.condition("orders", "Synced"), "False/SecretPending");
    rig.refuses = () => false;
    await world.available("orders");
    assert(!rig.works(previous));
  },
);

loginsTest(
  "removing spec.rotation finishes the overlap and keeps the current login",
  { rotation: ROTATION },
  async (rig, world) => {
    const previous = await rig.rotated();
    const current = rig.secret();
    rig.edit({ rotation: undefined });
    await world.run(58 * MINUTE);
    assert(rig.works(previous));
    await world.run(12 * HOUR);
    assertEquals([rig.works(previous), rig.secret()], [false, current]);
    rig.request("1");
    await rig.rotated(MINUTE);
    assertEquals(rig.secret().username, "alternate");
    assertEquals(rig.works(rig.secret()), true);
    assertEquals(rig.works(current), false);
  },
);

loginsTest("a retained database is adopted again with its schedule and logins", {
  rotation: ROTATION,
  users: [REPORTS],
  deletionPolicy: "Retain",
}, async (rig, world) => {
  const previous = await rig.rotated();
  await world.run(MINUTE);
  const [current, reader, providerId] = [rig.secret(), rig.secret(READER), databaseOf(world, "orders").id];
  await world.delete("orders");
  await provision(world, "orders", {
    rotation: ROTATION,
    users: [{ ...REPORTS, secretRef: { name: "reports" } }],
    providerId,
  });
  assertEquals([rig.secret(), rig.secret("reports")], [current, reader]);
  assertEquals([previous, current, reader].map((secret) => rig.works(secret)), [true, true, true]);
  await world.run(HOUR);
  assertEquals([...rig.passwords.keys()].sort(), ["alternate", "reports_ReadOnly_alt"]);
});

loginsTest("deleting the Secret ends the overlap at once", { rotation: ROTATION }, async (rig, world) => {
  const leaked = [await rig.rotated(), rig.secret()];
  world.secrets.store.delete({ namespace: "default", name: MAIN }, undefined, "user");
  await world.run(10_000);
  assertEquals([...leaked, rig.secret()].map((secret) => rig.works(secret)), [false, false, true]);
});

loginsTest(
  "the published login is repaired after a failover loses a rotation, or the database is recreated",
  {
    rotation: ROTATION,
  },
  async (rig, world) => {
    await rig.rotated();
    const current = rig.secret();
    rig.passwords.delete("alternate");
    await world.waitFor(() => rig.works(current), 6 * MINUTE, 1_000);
    const { id } = databaseOf(world, "orders");
    world.cloud.remove(id);
    await world.waitFor(() => (world.get("orders")?.status?.providerId ?? id) !== id, HOUR, 10_000);
    await world.available("orders");
    assertEquals([rig.secret().username, rig.works(rig.secret())], ["alternate", true]);
  },
);

Deno.test("a provider with one login rotates it in place", () =>
  withOrders({ passwords: "always", modifyMs: 2_000 }, async (world) => {
    const { id } = databaseOf(world, "orders");
    const first = world.secrets.read(MAIN)!;
    world.cluster.edit("default", "orders", { rotation: { interval: "1h" } });
    await world.run(MINUTE);
    await assertQuiet(world, 58 * MINUTE);
    await world.run(2 * MINUTE);
    const second = world.secrets.read(MAIN)!;
    assertEquals(second.username, first.username);
    assertEquals([first, second].map(({ password }) => loginWorks(world.cloud, id, password!)), [
      false,
      true,
    ]);
    await assertQuiet(world, 58 * MINUTE);
  }));

for (
  const [passwords, field, spec] of [
    ["always", "rotation.overlap", { rotation: ROTATION }],
    ["always", "users", { users: [REPORTS] }],
    ["always", "rotation.interval", { rotation: { interval: "0s" } }],
    ["asked", "rotation", { rotation: { interval: "1h" } }],
    ["never", "rotation", { rotation: { interval: "1h" } }],
  ] as const
) {
  Deno.test(`an unusable spec.${field} is reported if passwords are "${passwords}"`, () =>
    withOrders({ passwords }, async (world) => {
      world.cluster.edit("default", "orders", spec as Partial<ExternalDatabaseSpec>);
      await world.reaches("orders", "Synced", "False/InvalidSpec");
      assertStringIncludes(world.message("orders"), `spec.${field} `);
      await assertQuiet(world, 2 * HOUR);
    }));
}

loginsTest("a resource is not Ready while its credentials are refused", {}, async (rig, world) => {
  rig.locked = true;
  await world.run(6 * MINUTE);
  const requests = rig.requests.length;
  for (let minutes = 0; minutes < 60; minutes++) {
    await world.run(MINUTE);
    assertStringIncludes(world.message("orders", "Ready"), "denied");
  }
  assert(rig.requests.length - requests < 20, "the password is set with a backoff");
  rig.locked = false;
  await world.run(HOUR);
  await world.reaches("orders", "Ready", "True/Available");
});

loginsTest(
  "a login test that cannot connect changes no password, and the other Secret is still tested",
  { users: [REPORTS] },
  async (rig, world) => {
    await world.run(MINUTE);
    rig.requests.length = 0;
    rig.unreachable = "primary";
    rig.passwords.set("reports_ReadOnly", "changed");
    await world.run(6 * MINUTE);
    assertEquals(rig.requests.map(({ login }) => login?.user), ["reports"]);
    assertEquals(world.logged("LoginCheckFailed")[0]?.name, "orders");
    await world.available("orders");
  },
);

loginsTest(
  "a working login is tested once per poll, and a paused one is left alone",
  {},
  async (rig, world) => {
    await world.run(MINUTE);
    rig.logins.length = 0;
    await world.run(HOUR);
    assert(rig.logins.length >= 10 && rig.logins.length <= 14, `${rig.logins.length} logins`);
    rig.edit({ paused: true });
    rig.passwords.set("primary", "changed");
    await world.run(HOUR);
    assertEquals(rig.requests, []);
  },
);

loginsTest(
  "reported drift does not hide a failing rotation",
  { rotation: ROTATION, driftPolicy: "Report" },
  async (rig, world) => {
    rig.edit({ sizeGb: 500 });
    rig.refuses = ({ password }) => password !== undefined;
    await world.run(8 * HOUR);
    assertStringIncludes(world.message("orders", "Synced"), "refused");
  },
);

Deno.test("a database keeps rotating after the provider starts to manage the passwords of new ones", () =>
  withOrders({ passwords: "always", spec: { rotation: { interval: "1h" } } }, async (world, first) => {
    first.crash();
    const cloud = world.provider();
    const unmanaged = (database: Database) => ({ ...database, configuration: { managedPassword: false } });
    const info = async (call: CallOptions) => ({ ...await cloud.info(call), passwords: undefined });
    world.start({ provider: { ...showing(cloud, unmanaged), info } });
    const { password } = world.secrets.read(MAIN)!;
    await world.run(90 * MINUTE);
    assertNotEquals(world.secrets.read(MAIN)!.password, password);
    await world.reaches("orders", "Synced", "True/Available");
  }));

loginsTest(
  "the overlap ends even if recording its start fails at first",
  { rotation: ROTATION },
  async (rig, world) => {
    const previous = rig.secret();
    let failures = 0;
    world.secrets.fault = ({ verb, phase }) => {
      if (verb !== "patch" || phase !== "before" || rig.secret().username !== "alternate") return;
      if (failures++ === 0) throw new KubeError("unavailable", "service unavailable");
    };
    rig.request("1");
    await world.run(HOUR + 10 * MINUTE);
    assertEquals([failures > 0, rig.works(previous), rig.works(rig.secret())], [true, false, true]);
  },
);
