/**
 * Tests the provider against the rules in rules.py, and the documented IAM policy.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { type CreateRequest, ProviderError, type UpdateRequest } from "../../../src/providers/provider.ts";
import { CALL, createRequest } from "../../support/provider_calls.ts";
import { Administrator } from "./administrator.ts";
import { CLUSTER, isAllowed } from "./policy.ts";
import { DEFAULT_TIMING, emptyRds, providerAt } from "./support.ts";

type Parameters = Record<string, unknown>;

Deno.test("RDS accepts the provider's requests", async (t) => {
  const server = await emptyRds();
  await server.timing({ create: 0, begin: 0, modify: 0, optimize: 0 });
  const admin = new Administrator(server);
  let count = 0;
  const create = async (extra: Parameters, request: Partial<CreateRequest>) => {
    const fields = {
      engine: "postgres",
      version: "16",
      sizeGb: 20,
      clientToken: `rule-${count++}`,
      ...request,
    };
    const { id } = await providerAt(server.url, { extra }).create(createRequest(fields), CALL);
    return {
      modify: (change: UpdateRequest, edits: Parameters = {}) =>
        providerAt(server.url, { extra: { ...extra, ...edits } }).update(id, change, CALL),
      get: (edits: Parameters = {}) =>
        providerAt(server.url, { extra: { ...extra, ...edits } }).get(id, CALL),
      instance: () => admin.available(id),
    };
  };

  const gp3 = { storageType: "gp3", iops: 15_000, storageThroughput: 600 };
  const resizes: [engine: string, Parameters, from: number, to: number, iops: number][] = [
    ["postgres", {}, 20, 100, 3_000],
    ["postgres", {}, 380, 390, 12_000], // RDS rounds the size up, past the threshold.
    ["postgres", {}, 400, 500, 12_000],
    ["postgres", gp3, 20, 100, 3_000],
    ["postgres", gp3, 20, 400, 15_000],
    ["postgres", { storageType: "gp3", iops: 3_000 }, 400, 500, 12_000],
    ["oracle-se2", gp3, 100, 200, 15_000],
    ["sqlserver-se", gp3, 20, 24, 12_000],
    ["postgres", { storageType: "io1", iops: 1_000 }, 100, 4_000, 2_000],
    ["postgres", { iops: 8_000 }, 100, 200, 8_000],
    ["postgres", { storageType: "io2", iops: 20_000 }, 100, 200, 20_000],
    ["postgres", { maxAllocatedStorage: 115 }, 100, 101, 3_000],
  ];
  for (const [engine, parameters, sizeGb, to, iops] of resizes) {
    await t.step(
      `${engine} with ${JSON.stringify(parameters)} grows from ${sizeGb} to ${to} GiB`,
      async () => {
        const database = await create(parameters, { engine, sizeGb });
        assertEquals((await database.get()).configuration?.parameterDrift, undefined);
        await database.modify({ sizeGb: to });
        const { allocatedStorage, storage } = await database.instance();
        assertEquals([allocatedStorage >= to, storage[1]], [true, iops]);
        assertEquals((await database.get()).configuration?.parameterDrift, undefined);
      },
    );
  }

  await t.step("IOPS and the storage type are repaired", async () => {
    const database = await create({ storageType: "io1", iops: 1_000 }, { sizeGb: 100 });
    await database.modify({ "parameters.iops": "2000" }, { iops: 2_000 });
    assertEquals((await database.instance()).storage, ["io1", 2_000, null]);
    await database.modify({ "parameters.storageType": "io2" }, { storageType: "io2", iops: 3_000 });
    assertEquals((await database.instance()).storage, ["io2", 3_000, null]);
  });

  await t.step(
    "a class parameter's waiting change is canceled once the class no longer wants it",
    async () => {
      const database = await create({ applyImmediately: false }, {});
      await database.modify({ "parameters.multiAz": "true" }, { multiAz: true });
      assertEquals((await database.get()).configuration?.parameterDrift?.["multiAz"]?.action, "repair");
      await database.modify({ "parameters.multiAz": "false" });
      assertEquals((await database.instance()).pending, {});
    },
  );

  await t.step("an upgrade goes to a valid target, or lists the targets", async () => {
    const database = await create({}, { version: "16.13" });
    await assertRejects(() => database.modify({ version: "18" }), ProviderError, "17.9");
    await database.modify({ version: "17" });
    assertEquals((await database.instance()).engineVersion, "17.9");
  });

  await t.step("a major upgrade with a custom parameter group names the parameter to set", async () => {
    for (const major of [16, 17]) {
      const group = { DBParameterGroupName: `tuned-${major}`, DBParameterGroupFamily: `postgres${major}` };
      await admin.call("CreateDBParameterGroup", { ...group, Description: "Tuned" });
    }
    const database = await create({ parameterGroup: "tuned-16" }, {});
    await assertRejects(() => database.modify({ version: "17" }), ProviderError, "parameterGroup");
    await database.modify({ version: "17" }, { parameterGroup: "tuned-17" });
    assertEquals((await database.instance()).engineVersion, "17.2");
  });
  await server.timing(DEFAULT_TIMING);
});

Deno.test("the IAM policy protects the snapshots and instances of others", async () => {
  assert(await isAllowed("RestoreDBInstanceFromDBSnapshot", "snapshot:ours", { resource: CLUSTER }));
  const denied = [
    ["AddTagsToResource", "snapshot:theirs"],
    ["RestoreDBInstanceFromDBSnapshot", "snapshot:theirs"],
    ["RestoreDBInstanceToPointInTime", "db:theirs"],
    ["RestoreDBInstanceToPointInTime", "auto-backup:theirs"],
    ["AddTagsToResource", "db:theirs"],
    ["CreateDBSnapshot", "db:theirs"],
    ["ModifyDBInstance", "db:edb-theirs"],
    ["DeleteDBInstance", "db:edb-theirs"],
  ] as const;
  for (const [action, name] of denied) {
    for (const resource of [undefined, "another-cluster"]) {
      assert(!await isAllowed(action, name, { resource, request: CLUSTER }), `${action} on ${name}`);
    }
  }
});
