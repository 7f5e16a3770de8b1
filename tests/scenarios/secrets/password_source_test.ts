/** Passwords that a tenant provides in `passwordSecretRef`. @module */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION, PASSWORD_LABEL } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { pendingSecretName } from "../../../src/resource/model/users.ts";
import { loginWorks } from "../../support/cloud_queries.ts";
import { assertQuiet, HOUR, MINUTE, POLL_INTERVAL, provision, SECOND } from "../../support/fleet.ts";
import { takingChosenPasswords } from "../../support/overlay.ts";
import { inWorld, type World } from "../../support/world.ts";
import { LoginsRig, loginsTest, MAIN, READER, REPORTS } from "./logins_rig.ts";

const VAULT = { namespace: "default", name: "vault" };
const FROM_VAULT = { passwordSecretRef: { name: VAULT.name } };
const [FIRST, SECOND_VALUE] = ["first: 100% mine", "second/@?#"];
const UNAVAILABLE = "False/PasswordUnavailable";

function put({ secrets }: World, value: string | undefined, labeled = true): void {
  secrets.store.putPassword(VAULT, value, labeled);
}

/** Changes the source's password, and gives its label this value. */
function relabel({ secrets: { store } }: World, label: string): void {
  const source = store.get(VAULT);
  const metadata = { ...source.metadata, labels: { [PASSWORD_LABEL]: label } };
  store.put({ ...source, metadata, data: { password: btoa(SECOND_VALUE) } }, "user");
}

function remove({ secrets }: World, name: string): void {
  secrets.store.delete({ namespace: "default", name }, undefined, "user");
}

/** Waits until the Secret has this password, and checks that it works. */
async function publishes(rig: LoginsRig, password: string, name = MAIN, limitMs = 5 * SECOND): Promise<void> {
  await rig.world.waitFor(() => rig.secret(name).password === password, limitMs);
  assert(rig.works(rig.secret(name)));
}

function conditions(world: World): string[] {
  return (["Ready", "Synced"] as const).map((type) => world.condition("orders", type));
}

/** Runs a test that starts with a Ready resource whose source holds `FIRST`. */
function sourceTest(
  name: string,
  body: (rig: LoginsRig, world: World) => Promise<void>,
  spec: Partial<ExternalDatabaseSpec> = FROM_VAULT,
) {
  Deno.test(name, () =>
    inWorld({ passwords: "always" }, async (world) => {
      put(world, FIRST);
      const rig = new LoginsRig(world);
      await provision(world, "orders", spec);
      await body(rig, world);
    }));
}

sourceTest(
  "a new value is a rotation within seconds, and nothing happens between changes",
  async (rig, world) => {
    await publishes(rig, FIRST);
    const source = world.secrets.store.get(VAULT);
    await world.run(HOUR);
    const reads = () => world.secrets.calls.filter((call) => call === `get ${VAULT.name}`).length;
    const before = reads();
    await assertQuiet(world, 4 * HOUR);
    assertEquals([reads(), rig.requests, world.secrets.store.get(VAULT)], [before, [], source]);

    for (const value of [SECOND_VALUE, FIRST]) {
      put(world, value);
      await publishes(rig, value);
      assertEquals(decodeURIComponent(new URL(rig.secret().uri!).password), value);
    }
    await world.available("orders");
    assertEquals([rig.requests.length, rig.names], [2, [MAIN, VAULT.name]]);
    await world.delete("orders");
    assertEquals(rig.names, [VAULT.name]);
  },
);

sourceTest("a write to the source that keeps the value changes nothing", async (rig, world) => {
  const changes = rig.watch();
  put(world, FIRST);
  await world.run(MINUTE);
  rig.restart();
  await world.run(MINUTE);
  assertEquals([changes, rig.requests], [[], []]);
});

sourceTest(
  "a status write with a lost response is not repeated after a Secret update has read the resource",
  async (_rig, world) => {
    const { cluster } = world;
    world.delayWatches((type) => type === "MODIFIED" ? MINUTE : 0);
    cluster.breakWatches();
    await world.run(MINUTE);
    const requests: string[] = [];
    cluster.fault = ({ verb, phase, key }) => {
      if (phase !== "after" || key?.name !== "orders") return;
      requests.push(verb);
      if (requests.length > 1) return;
      put(world, FIRST); // Starts a Secret update that changes no status.
      throw new KubeError("network", "the connection was reset");
    };
    world.cloud.edit(world.get("orders")!.status!.providerId!, { sizeGb: 30 });
    await world.run(2 * POLL_INTERVAL);
    assertEquals(requests, ["patchStatus", "get"]);
  },
);

sourceTest("a user's password follows its own source", async (rig, world) => {
  await publishes(rig, FIRST, READER);
  const main = rig.secret();
  assertNotEquals(main.password, FIRST);
  put(world, SECOND_VALUE);
  await publishes(rig, SECOND_VALUE, READER);
  assertEquals(rig.secret(), main);
}, { users: [{ ...REPORTS, ...FROM_VAULT }] });

sourceTest("a reader that shares the owner's password causes a warning", async (rig, world) => {
  const warnings = () => world.events.filter(({ reason }) => reason === "PasswordShared").length;
  const isNoted = () => world.message("orders").includes("spec.users[0].passwordSecretRef");
  assertEquals([warnings(), isNoted()], [1, true]);

  world.secrets.store.edit(VAULT, { reports: btoa(SECOND_VALUE) });
  const migrator = { name: "migrator", access: "Owner", ...FROM_VAULT } as const;
  rig.edit({ users: [{ ...REPORTS, passwordSecretRef: { name: VAULT.name, key: "reports" } }, migrator] });
  await publishes(rig, SECOND_VALUE, READER);
  await world.available("orders");
  assertEquals([warnings(), isNoted()], [1, false]);
}, { ...FROM_VAULT, users: [{ ...REPORTS, ...FROM_VAULT }] });

Deno.test("a new database waits for a source that arrives later, without being stalled", () =>
  inWorld({ passwords: "always" }, async (world) => {
    const rig = new LoginsRig(world);
    world.cluster.create("default", "orders", FROM_VAULT);
    await world.run(HOUR);
    assertEquals([world.condition("orders", "Synced"), rig.names, world.cloud.databases()], [
      UNAVAILABLE,
      [],
      [],
    ]);
    assert(!world.condition("orders", "Stalled").startsWith("True"));
    put(world, FIRST);
    await world.waitFor(() => world.cloud.databases().length === 1, 5 * SECOND);
    await world.available("orders");
    await publishes(rig, FIRST);
  }));

loginsTest("a new user waits for its source, and the database stays Ready", {}, async (rig, world) => {
  rig.edit({ users: [{ ...REPORTS, ...FROM_VAULT }] });
  await world.run(HOUR);
  assertEquals([conditions(world), rig.names, rig.requests], [["True/Available", UNAVAILABLE], [MAIN], []]);
  put(world, FIRST);
  await publishes(rig, FIRST, READER);
  await world.available("orders");
});

const FAULTS: Record<string, [(world: World) => void, mention: string]> = {
  "is deleted": [(world) => put(world, undefined), PASSWORD_LABEL],
  "loses its label": [(world) => put(world, SECOND_VALUE, false), PASSWORD_LABEL],
  "has its label set to false": [(world) => relabel(world, "false"), PASSWORD_LABEL],
  "has its label set to nothing": [(world) => relabel(world, ""), PASSWORD_LABEL],
  "loses its key": [(world) => world.secrets.store.edit(VAULT, { password: undefined }), '"password"'],
  "ends in a newline": [(world) => put(world, `${SECOND_VALUE}\n`), "newline"],
  "is empty": [(world) => put(world, ""), "1 to 255"],
  "is too long": [(world) => put(world, SECOND_VALUE.padEnd(256)), "1 to 255"],
  "starts with a byte order mark": [(world) => put(world, `\ufeff${SECOND_VALUE}`), "ASCII"],
  "is not ASCII": [(world) => put(world, `${SECOND_VALUE}é`), "ASCII"],
};

for (const [fault, [inject, mention]] of Object.entries(FAULTS)) {
  sourceTest(`a login keeps its password while its source ${fault}`, async (rig, world) => {
    const changes = rig.watch();
    inject(world);
    await world.reaches("orders", "Synced", UNAVAILABLE, 5 * SECOND);
    rig.restart();
    await world.run(HOUR);
    assertEquals([conditions(world), changes, rig.requests], [["True/Available", UNAVAILABLE], [], []]);
    assertStringIncludes(world.message("orders"), mention);
    assert(!JSON.stringify([world.get("orders"), world.events, world.lines]).includes(SECOND_VALUE));
    put(world, "third");
    await publishes(rig, "third");
    await world.available("orders");
  });
}

sourceTest("the deletion of a source that was read before the watch began is noticed", async (rig, world) => {
  rig.restart();
  await world.run(MINUTE);
  put(world, undefined);
  await world.reaches("orders", "Synced", UNAVAILABLE, 5 * SECOND);
});

sourceTest(
  "without source and connection Secret, the old password works until the source returns",
  async (rig, world) => {
    const old = rig.secret();
    put(world, undefined);
    remove(world, MAIN);
    await world.run(HOUR);
    assertEquals([conditions(world), rig.names, rig.works(old)], [[UNAVAILABLE, UNAVAILABLE], [], true]);
    assertStringIncludes(world.message("orders", "Ready"), "old password still works");
    put(world, SECOND_VALUE);
    await publishes(rig, SECOND_VALUE);
    await world.available("orders");
  },
);

sourceTest("without a source, a connection Secret that loses its labels is repaired", async (rig, world) => {
  const { store } = world.secrets;
  const key = { namespace: "default", name: MAIN };
  const { labels } = store.get(key).metadata;
  put(world, undefined);
  await world.run(MINUTE);
  store.patch(key, [{ op: "remove", path: "/metadata/labels" }], "user");
  await world.run(MINUTE);
  assertEquals([conditions(world), store.get(key).metadata.labels], [
    ["True/Available", UNAVAILABLE],
    labels,
  ]);
  await publishes(rig, FIRST);
  await assertQuiet(world, HOUR);
});

sourceTest(
  "a deleted connection Secret returns with the same password, and no Event denies that",
  async (rig, world) => {
    remove(world, MAIN);
    await publishes(rig, FIRST);
    await world.available("orders");
    const { note } = world.events.find(({ reason }) => reason === "PasswordReset")!;
    assert(note.includes(VAULT.name) && !note.includes("no longer works"), note);
  },
);

sourceTest("a value that changes back during a rotation is set again", async (rig, world) => {
  // The server takes the password, but the response is lost.
  rig.refuses = ({ password }) => Boolean(rig.passwords.set("primary", password!));
  put(world, SECOND_VALUE);
  await world.waitFor(() => rig.requests.length > 0);
  put(world, FIRST);
  await world.run(SECOND);
  rig.passwords.set("primary", SECOND_VALUE);
  rig.refuses = () => false;
  await world.waitFor(() => rig.works(rig.secret()), MINUTE);
  await world.available("orders");
  assertEquals([rig.secret().password, rig.names], [FIRST, [MAIN, VAULT.name]]);
});

sourceTest("the published value is set again if the pending password is lost", async (rig, world) => {
  // The server takes the password, but the response is lost.
  rig.refuses = ({ password }) => Boolean(rig.passwords.set("primary", password!));
  put(world, SECOND_VALUE);
  await world.waitFor(() => rig.requests.length > 0);
  remove(world, pendingSecretName(world.get("orders")!, undefined));
  put(world, FIRST);
  assert(!rig.works(rig.secret()));
  rig.refuses = () => false;
  await world.waitFor(() => rig.works(rig.secret()), MINUTE);
  await world.available("orders");
  assertEquals([rig.secret().password, rig.names], [FIRST, [MAIN, VAULT.name]]);
});

sourceTest(
  "a new value does not wait for the backoff of one that the server rejected",
  async (rig, world) => {
    rig.refusal = "rejected";
    rig.refuses = ({ password }) => password === SECOND_VALUE;
    put(world, SECOND_VALUE);
    await world.run(HOUR);
    put(world, "third");
    await publishes(rig, "third");
  },
);

sourceTest("a source that changes all the time is read at most every two seconds", async (rig, world) => {
  const before = world.secrets.calls.length;
  for (let n = 0; n < 100; n++) {
    put(world, `value ${n}`);
    await world.run(100);
  }
  assert(world.secrets.calls.slice(before).filter((call) => call === `get ${VAULT.name}`).length <= 12);
  await publishes(rig, "value 99");
});

loginsTest(
  "adding the field changes only the password, and removing it keeps that",
  {},
  async (rig, world) => {
    const { password: _, uri: _uri, "jdbc-uri": _jdbc, ...others } = rig.secret();
    put(world, FIRST);
    rig.edit(FROM_VAULT);
    await publishes(rig, FIRST);
    assertEquals({ ...rig.secret(), ...others }, rig.secret());

    // The request is refused, and does not wait for the field to go.
    rig.request("1");
    await world.run(MINUTE);
    assertEquals(world.events.filter(({ reason }) => reason === "RotationRefused").length, 1);
    rig.edit({ passwordSecretRef: undefined });
    put(world, undefined);
    await world.run(HOUR);
    await world.available("orders");
    await publishes(rig, FIRST);
    assertEquals(rig.requests.length, 1);
  },
);

loginsTest("one of the operator's Secrets is no source, even with the label", {}, async (rig, world) => {
  const labels = { [PASSWORD_LABEL]: "true" };
  rig.edit({ connectionSecretRef: { labels }, users: [{ ...REPORTS, passwordSecretRef: { name: MAIN } }] });
  await world.run(HOUR);
  assertEquals([rig.names, rig.requests], [[MAIN], []]);
  assert(!world.condition("orders", "Synced").startsWith("True"));
});

sourceTest("the operator does not take the source as its connection Secret", async (rig, world) => {
  const source = world.secrets.store.get(VAULT);
  rig.edit({ connectionSecretRef: { name: VAULT.name } });
  await world.reaches("orders", "Ready", "False/SecretConflict");
  assertEquals(world.secrets.store.get(VAULT), source);
});

sourceTest(
  "a rotation beside the field, which only an update can add, changes no password",
  async (rig, world) => {
    rig.edit({ rotation: { interval: "1h" } });
    remove(world, MAIN);
    await world.run(3 * HOUR);
    assertEquals([world.condition("orders", "Synced"), rig.requests], ["False/InvalidSpec", []]);
  },
);

Deno.test("without a watch, a new value arrives with the class's next poll or a reconcile", () =>
  inWorld({ passwords: "always" }, async (world) => {
    world.secrets.fault = ({ verb }) => {
      if (verb === "list") throw new KubeError("forbidden", "secrets is forbidden", { status: 403 });
    };
    put(world, FIRST);
    const rig = new LoginsRig(world);
    await provision(world, "orders", { ...FROM_VAULT, pollInterval: "12h" });
    put(world, SECOND_VALUE);
    await publishes(rig, SECOND_VALUE, MAIN, POLL_INTERVAL + MINUTE);
    put(world, FIRST);
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "now" });
    await publishes(rig, FIRST);
  }));

Deno.test("a provider for a cloud refuses the field, and creates nothing", () =>
  inWorld({ passwords: "always" }, async (world) => {
    put(world, FIRST);
    world.start();
    world.cluster.create("default", "orders", FROM_VAULT);
    world.cluster.create("default", "bills", { users: [{ ...REPORTS, ...FROM_VAULT }] });
    await world.run(HOUR);
    assertEquals(["orders", "bills"].map((name) => world.condition(name, "Synced")), [
      "False/InvalidSpec",
      "False/InvalidSpec",
    ]);
    assertEquals([world.cloud.databases(), world.secrets.store.all().length], [[], 1]);
  }));

Deno.test("a resource that is repointed while its source is missing waits for that", () =>
  inWorld({ passwords: "always" }, async (world) => {
    put(world, FIRST);
    world.start({ provider: takingChosenPasswords(world.provider()), allowAdoption: true });
    await provision(world, "orders", FROM_VAULT);
    put(world, undefined);
    const { id } = world.cloud.insert({ name: "restored", engine: "postgres", version: "14.2", sizeGb: 20 });
    world.cluster.edit("default", "orders", { providerId: id });
    await world.run(HOUR);
    assertEquals([world.condition("orders", "Ready"), loginWorks(world.cloud, id, FIRST)], [
      UNAVAILABLE,
      false,
    ]);
    put(world, SECOND_VALUE);
    await world.available("orders");
    assert(loginWorks(world.cloud, id, SECOND_VALUE));
  }));
