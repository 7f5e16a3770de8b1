/**
 * A connection Secret is complete or absent, because a new password waits in a separate Secret.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { MANAGED_BY, SECRET_OWNER_LABEL } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { pendingSecretName } from "../../../src/resource/model/users.ts";
import { assertQuiet, databaseOf, HOUR, MINUTE, provision } from "../../support/fleet.ts";
import { sample, STRIDE } from "../../support/sample.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";
import { LoginsRig, loginsTest, MAIN, ROTATION } from "./logins_rig.ts";

function pendingKey(world: World) {
  return { namespace: "default", name: pendingSecretName(world.get("orders")!) };
}

/** Starts a rotation that the provider refuses, and returns the Secret with the pending password. */
async function stall(rig: LoginsRig, world: World) {
  rig.refuses = ({ password }) => password !== undefined;
  rig.request("1");
  await world.run(MINUTE);
  return world.secrets.store.get(pendingKey(world));
}

for (const rotation of sample([ROTATION, { interval: "6h" }])) {
  const overlap = "overlap" in rotation ? "with" : "without";
  Deno.test(`the Secret appears complete, and changes once per rotation ${overlap} an overlap`, () =>
    inWorld({ passwords: "always" }, async (world) => {
      const rig = new LoginsRig(world);
      const changes = rig.watch();
      await provision(world, "orders", { rotation });
      assertEquals(changes, [rig.secret()]);
      await world.run(13 * HOUR);
      assertEquals([changes.length, rig.names], [3, [MAIN]]);
      assert(changes.every(({ uri, password }) => uri?.includes(`:${password}@`)));
    }));

  Deno.test(`a crash at any Secret request of a rotation ${overlap} an overlap loses no password`, async () => {
    for (let n = 1, crashed = true; crashed; n += STRIDE) {
      await inWorld({ passwords: "always" }, async (world) => {
        const rig = new LoginsRig(world);
        await provision(world, "orders", { rotation });
        await world.run(MINUTE);
        const changes = rig.watch();
        let left = n;
        world.secrets.fault = ({ phase }) => {
          if (phase !== "before" && --left === 0) rig.restart();
        };
        rig.request("1");
        await world.run(5 * MINUTE);
        crashed = left <= 0;
        assert(crashed || n > 8, `only ${n} requests`);
        assertEquals([changes.length, rig.names, rig.works(rig.secret())], [1, [MAIN], true], `request ${n}`);
        assertEquals(new Set(rig.requests.map(({ password }) => password)), new Set([rig.secret().password]));
      });
    }
  });
}

loginsTest("the pending password has nothing from the spec that other controllers act on", {
  connectionSecretRef: {
    labels: { a: "b" },
    annotations: { "reloader/match": "true" },
    extraKeys: { A: "$(uri)" },
  },
}, async (rig, world) => {
  const { metadata: { labels = {}, annotations = {} }, data = {} } = await stall(rig, world);
  assertEquals(Object.keys(labels), [MANAGED_BY, SECRET_OWNER_LABEL]);
  assertEquals(Object.keys(data), ["pending-password"]);
  assert(Object.keys(annotations).every((key) => key.startsWith("db.my.domain/")));
});

loginsTest("a password is not applied while the Secret cannot be updated", {}, async (rig, world) => {
  world.secrets.fault = ({ verb }) => {
    if (verb === "patch") throw new KubeError("forbidden", "denied by a webhook", { status: 403 });
  };
  rig.request("1");
  await world.run(10 * MINUTE);
  assertEquals([rig.requests, rig.works(rig.secret())], [[], true]);
});

loginsTest(
  "an unrelated Secret with the name of the pending one is reported and left unchanged",
  {},
  async (rig, world) => {
    const other = world.secrets.store.create(
      { metadata: pendingKey(world), type: "Opaque", data: {} },
      "user",
    );
    rig.request("1");
    await world.reaches("orders", "Synced", "False/SecretConflict");
    assertStringIncludes(world.message("orders"), other.metadata.name);
    assert(rig.works(rig.secret()));
    await world.delete("orders");
    assertEquals(world.secrets.store.all(), [other]);
  },
);

loginsTest(
  "an old pending password that a backup restores is deleted and not applied",
  {},
  async (rig, world) => {
    const { metadata: { name, namespace, labels, annotations }, type = "", data = {} } = await stall(
      rig,
      world,
    );
    rig.refuses = () => false;
    await rig.rotated(5 * MINUTE);
    rig.request("2");
    await rig.rotated(MINUTE);
    await world.run(MINUTE);
    const [current, requests] = [rig.secret(), rig.requests.length];
    world.secrets.store.create({ metadata: { name, namespace, labels, annotations }, type, data }, "user");
    await world.run(MINUTE);
    assertEquals([rig.names, rig.secret(), rig.requests.length], [[MAIN], current, requests]);
  },
);

loginsTest("a rotation finishes if its pending password is deleted", {}, async (rig, world) => {
  world.secrets.store.delete((await stall(rig, world)).metadata, undefined, "user");
  rig.refuses = () => false;
  await rig.rotated(5 * MINUTE);
  await world.available("orders");
  assertEquals([rig.names, rig.works(rig.secret())], [[MAIN], true]);
});

loginsTest("renaming the Secret during a rotation keeps both passwords", {}, async (rig, world) => {
  const before = rig.secret();
  const { data } = await stall(rig, world);
  rig.edit({ connectionSecretRef: { name: "login" } });
  await world.run(MINUTE);
  assertEquals(rig.secret("login"), before);
  rig.refuses = () => false;
  await world.available("orders");
  assertEquals([rig.names, btoa(rig.secret("login").password!)], [["login"], data?.["pending-password"]]);
});

loginsTest("a pending password is deleted with its database", {}, async (rig, world) => {
  await stall(rig, world);
  await world.delete("orders");
  assertEquals(rig.names, []);
});

loginsTest("a pending password stays with a retained database, and its adopter publishes it", {
  deletionPolicy: "Retain",
}, async (rig, world) => {
  const { data } = await stall(rig, world);
  const providerId = databaseOf(world, "orders").id;
  await world.delete("orders");
  rig.refuses = () => false;
  await provision(world, "orders", { providerId });
  assertEquals([rig.names, btoa(rig.secret().password!)], [[MAIN], data?.["pending-password"]]);
});

loginsTest("repointing during a rotation archives the pending password", {}, async (rig, world) => {
  const { data = {} } = await stall(rig, world);
  const changes = rig.watch();
  const { id } = world.cloud.insert({ name: "restored", engine: "postgres", version: "14.2", sizeGb: 20 });
  rig.edit({ providerId: id });
  await world.waitFor(() => world.get("orders")?.status?.providerId === id);
  rig.refuses = () => false;
  await world.run(5 * MINUTE);
  assertEquals([changes.length, world.secrets.store.find(pendingKey(world))], [1, undefined]);
  assertNotEquals(btoa(rig.secret().password!), data["pending-password"]);
  assert(world.secrets.store.all().some((s) => s.data?.["pending-password"] === data["pending-password"]));
  await assertQuiet(world, HOUR);
});

Deno.test("resources whose long names differ only at the end have separate pending passwords", () =>
  withOperator({}, async (world) => {
    const names = ["a", "b"].map((end) => `${"o".repeat(229)}.${"o".repeat(22)}${end}`);
    for (const name of names) {
      world.cluster.create("default", name, { connectionSecretRef: { name: name.at(-1) } });
    }
    await world.waitFor(() => world.secrets.store.all().length === 2);
    for (const { metadata: { name } } of world.secrets.store.all()) {
      assert(name.includes("-pending-") && name.length <= 253 && !name.includes(".-"), name);
    }
    for (const name of names) await world.available(name);
  }));
