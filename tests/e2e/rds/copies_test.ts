/**
 * Tests how the provider copies an instance with a point-in-time restore.
 *
 * @module
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { type CreateRequest, type Database, ProviderError } from "../../../src/providers/provider.ts";
import { awsProtocol, FaultProxy } from "../../support/fault_proxy.ts";
import { CALL, createRequest } from "../../support/provider_calls.ts";
import { Administrator } from "./administrator.ts";
import { assertAllowed, CLUSTER } from "./policy.ts";
import { DEFAULT_TIMING, emptyRds, providerAt } from "./support.ts";

type Parameters = Record<string, unknown>;

const HOUR = 3_600;
const DAY = 24 * HOUR;
const PASSWORD = "password-of-the-source";
const ago = (seconds: number) => new Date(Date.now() - seconds * 1000).toISOString();

function copyOf(source: Database, time?: string): CreateRequest {
  const request = createRequest({ copyFrom: { ...source, time } });
  // The namespace `snapshot` looks like the prefix that encodes the name of an automated snapshot.
  return {
    ...request,
    tags: { ...request.tags, [TAG.cluster]: CLUSTER, [TAG.restoredFrom]: "snapshot/orders" },
  };
}

Deno.test("RDS copies an instance", async (t) => {
  const server = await emptyRds();
  await using stack = new AsyncDisposableStack();
  await server.timing({ create: 0, begin: 0, modify: 0, optimize: 0 });
  stack.defer(() => server.timing(DEFAULT_TIMING));
  const proxy = stack.adopt(new FaultProxy(server.port, awsProtocol), (proxy) => proxy.close());
  const admin = new Administrator(server);
  const provider = (extra: Parameters = {}) => providerAt(proxy.url, { extra });
  const restores = () => proxy.requests.filter(({ action }) => action === "RestoreDBInstanceToPointInTime");
  const newSource = async (extra: Parameters = {}, change: Partial<CreateRequest> = {}) => {
    const direct = providerAt(server.url, { extra });
    const { id } = await direct.create(createRequest({ password: PASSWORD, ...change }), CALL);
    await server.set((await admin.available(id)).identifier, { age: 10 * DAY, backup_lag: 300 });
    return await direct.get(id, CALL);
  };
  const assertFails = async (request: CreateRequest, expected: string, extra: Parameters = {}) => {
    const before = restores().length;
    const { errorClass, code } = await assertRejects(
      () => provider(extra).create(request, CALL),
      ProviderError,
    );
    assertEquals([`${errorClass}/${code}`, restores().length], [expected, before]);
  };

  await t.step("the copy has its own owner, settings and password, and the source is unchanged", async () => {
    const tags = { [TAG.uid]: "source", [TAG.adopted]: "source", [TAG.namespace]: "staging" };
    const source = await newSource({}, { sizeGb: 400, version: "15", tags });
    const before = await admin.available(source.id);
    const extra = { ...await admin.network("copies"), multiAz: true, storageType: "gp3", iops: 15_000 };
    const request = copyOf(source);
    const { id } = await provider(extra).create(request, CALL);
    const { multiAz, storage, password } = await admin.available(id);
    assertEquals([multiAz, storage[1], password], [true, 15_000, PASSWORD]);
    const copy = await provider(extra).get(id, CALL);
    assertEquals(copy.tags, { ...request.tags, [TAG.restoring]: "true" });
    assertEquals([copy.version, copy.sizeGb, copy.original], [source.version, 400, true]);
    assertEquals(copy.configuration?.parameterDrift, undefined);
    assertEquals(restores().at(-1)?.parameters.get("DBSubnetGroupName"), "copies");

    await provider(extra).logins!.setPassword(id, { password: "password-of-the-copy" }, CALL);
    const finished = await admin.available(id);
    assertEquals([finished.password, finished.tags], ["password-of-the-copy", request.tags]);
    assertEquals(await admin.available(source.id), before);
    await assertAllowed(proxy.requests);
  });

  await t.step("a repeated request finds the copy after the source has changed or gone", async () => {
    const source = await newSource();
    const request = copyOf(source);
    const { id } = await provider().create(request, CALL);
    await server.vanish(source.identifier!);
    const resized = { ...request, copyFrom: { ...source, sizeGb: 50 } };
    assertEquals((await provider().create(resized, CALL)).id, id);
    const other = { ...request, tags: { ...request.tags, [TAG.restoredFrom]: "staging/other" } };
    await assertFails(other, "exists/IdempotencyMismatch");
    await assertFails(copyOf(source), "rejected/SourceNotFound");
  });

  await t.step("the source is found after another instance has taken its name", async () => {
    const [source, other] = [await newSource({}, { sizeGb: 30 }), await newSource()];
    await admin.rename(source.identifier!, "renamed");
    await admin.rename(other.identifier!, source.identifier!);
    assertEquals((await provider().create(copyOf(source), CALL)).sizeGb, 30);
  });

  await t.step("a time must be within the source's backups", async () => {
    const source = await newSource({ backupRetentionDays: 7 });
    await assertFails(copyOf(source, ago(8 * DAY)), "rejected/InvalidRestoreTime");
    const time = ago(60);
    await assertFails(copyOf(source, time), "busy/NotRestorableYet");
    await server.set(source.identifier!, { backup_lag: 0, backup_retention_period: 35 });
    await assertFails(copyOf(source, ago(11 * DAY)), "rejected/InvalidRestoreTime");
    await provider().create(copyOf(source, time), CALL);
    assertEquals(Date.parse(restores().at(-1)!.parameters.get("RestoreTime")!), Date.parse(time));
  });

  await t.step("a source without backups is refused", async () => {
    const source = await newSource({ backupRetentionDays: 0 });
    await assertFails(copyOf(source), "rejected/PointInTimeRestoreNotEnabled");
  });

  await t.step("a source is refused unless it is encrypted as the class requires", async () => {
    const plain = await newSource({ storageEncrypted: false });
    await assertFails(copyOf(plain), "rejected/EncryptionMismatch");
    await provider({ storageEncrypted: false }).create(copyOf(plain), CALL);
    const source = await newSource();
    await server.set(source.identifier!, { kms_key_id: "arn:aws:kms:eu-west-1:123456789012:key/1111" });
    await assertFails(copyOf(source), "rejected/EncryptionMismatch", { kmsKeyId: "2222" });
    const { id } = await provider({ kmsKeyId: "1111" }).create(copyOf(source), CALL);
    assert((await admin.available(id)).encrypted);
  });

  await t.step("the copy of an instance whose password RDS manages takes a password", async () => {
    const extra = { managedMasterPassword: true };
    const { id } = await provider(extra).create(copyOf(await newSource(extra)), CALL);
    await admin.available(id);
    await provider(extra).logins!.setPassword(id, { password: "password-of-the-copy" }, CALL);
    assertEquals((await admin.available(id)).password, "password-of-the-copy");
  });
});
