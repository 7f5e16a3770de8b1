/** Today's code reads what each version has stored. If a test here fails, change the code and not the samples. */
import { pathToFileURL } from "node:url";
import { assert, assertEquals, assertExists } from "@std/assert";
import project from "../../deno.json" with { type: "json" };
import {
  credentialsOf,
  isPending,
  ownerUid,
  summarizeSecret,
} from "../../src/actor/connection_secret/secret.ts";
import { classStatusSchema } from "../../src/api/class_schema.ts";
import { checkClass } from "../../src/api/class_validate.ts";
import { ANNOTATION, CLASS_FINALIZER, FINALIZER, PINNED_CLASS, TAG } from "../../src/api/constants.ts";
import { backupIdOf } from "../../src/api/point_names.ts";
import { asFirstId, firstIdOf, serverOf } from "../../src/api/provider_id.ts";
import { statusSchema } from "../../src/api/schema.ts";
import { isOpen, requestIdOf } from "../../src/api/transfer.ts";
import { parseTransferRequest } from "../../src/api/transfer_request.ts";
import { validateSpec } from "../../src/api/validate.ts";
import { ANY_LIST, BackupCatalog } from "../../src/backups/catalog.ts";
import { openEncryptedBucket } from "../../src/backups/encryption/bucket.ts";
import { parseKeys } from "../../src/backups/encryption/keys.ts";
import { decryptStream } from "../../src/backups/encryption/streams.ts";
import { databaseKeyOf, FILES, seriesOf } from "../../src/backups/layout.ts";
import { descriptionSchema, isVerified } from "../../src/backups/manifest.ts";
import { FolderStore } from "../../src/backups/store/folder.ts";
import { PROVIDERS } from "../../src/providers/index.ts";
import { recordSchema as mysqlRecord } from "../../src/providers/mysql/record.ts";
import { parseDescription } from "../../src/providers/postgres/backup/description.ts";
import { recordSchema as postgresRecord } from "../../src/providers/postgres/record.ts";
import { parseRecord } from "../../src/providers/sql/record.ts";
import { taggedPolicies, taggedSecrets } from "../../src/resource/model/policies_tag.ts";
import { tenancyOf } from "../../src/resource/model/tenancy.ts";
import { bindingOf, pendingSecretName, secretNames } from "../../src/resource/model/users.ts";
import { shortChecksum } from "../../src/util/checksum.ts";
import { systemClock } from "../../src/util/clock.ts";
import { incompatibilities } from "./fields.ts";
import { loadSamples, type Sample, type SampleServer } from "./samples.ts";

const SAMPLES = loadSamples();
const { signal } = new AbortController();

Deno.test("samples: the current version has a folder", () => {
  assert(SAMPLES.some(({ version }) => version === project.version), "See tests/samples/README.md");
});

function onEachSample(name: string, test: (sample: Sample) => void | Promise<void>): void {
  for (const sample of SAMPLES) Deno.test(`samples of ${sample.version}: ${name}`, () => test(sample));
}

async function readCatalog({ bucket, ageIdentity, clusterId }: Sample): Promise<BackupCatalog> {
  const url = pathToFileURL(bucket).href;
  const opened = await openEncryptedBucket(url, { ageIdentity }, undefined, systemClock, () => undefined);
  const catalog = new BackupCatalog(opened, clusterId, []);
  await catalog.listTrusted(ANY_LIST, signal);
  await catalog.readSeries(catalog.all, "all", signal);
  return catalog;
}

function recordsOf({ provider, records }: SampleServer) {
  return records.map((text) =>
    provider === "postgres" ? parseRecord(postgresRecord, text) : parseRecord(mysqlRecord, text)
  );
}

onEachSample("the schemas accept every field, and require no other", ({ read }) => {
  assertEquals(incompatibilities(read("fields.txt")), []);
});

onEachSample("every object in the bucket is part of a backup, or a marker", async (sample) => {
  const { all } = await readCatalog(sample);
  const understood = all.flatMap(({ series, backups, ended, dismissals }) => [
    ...backups.flatMap(({ folder, trial }) =>
      Object.values(FILES).filter((file) => trial || file !== FILES.trial).map((file) => `${folder}/${file}`)
    ),
    ...(ended ? [`${series}/ended.age`] : []),
    ...dismissals.map(() => `${series}/dismissed.age`),
  ]);
  assertEquals(understood.sort(), sample.keys);
  assertEquals(all.filter(({ ended }) => ended).map(({ name }) => name), ["purged"]);
  assertEquals(all.flatMap(({ name, dismissals }) => dismissals.map(({ reason }) => [name, reason])), [
    ["recreated", "Replaced"],
  ]);
});

onEachSample("each backup is in the folder of its database, and can be decrypted", async (sample) => {
  const catalog = await readCatalog(sample);
  const { identities } = await parseKeys(sample.ageIdentity);
  const store = new FolderStore(sample.bucket);
  const backups = catalog.all.flatMap(({ backups }) => backups);
  assert(backups.length > 0);
  for (const backup of backups) {
    assertEquals(seriesOf(sample.clusterId, backup, firstIdOf(backup.database)), backup.series);
    const description = await catalog.read(`${backup.folder}/${FILES.description}`, signal);
    parseDescription(descriptionSchema.parse(description).details);
    const decrypt = async (file: "dump" | "privileges") => {
      const key = `${backup.folder}/${FILES[file]}`;
      return new Response(await decryptStream(key, await store.get(key), backup.digests[file], identities))
        .text();
    };
    assert((await decrypt("dump")).startsWith("PGDMP"));
    await decrypt("privileges");
  }
});

onEachSample("each backup in a status is found, with the result of its trial", async (sample) => {
  const catalog = await readCatalog(sample);
  const points = sample.resources.flatMap(({ status }) => status!.restorePoints ?? [])
    .filter(({ kind }) => kind === "Backup");
  assert(points.some(({ verifiedAt }) => verifiedAt));
  for (const { name, providerId, verifiedAt } of points) {
    const backup = catalog.ofDatabase(databaseKeyOf(asFirstId(providerId!))).flatMap(({ backups }) => backups)
      .find(({ id }) => id === backupIdOf(name));
    assertExists(backup, name);
    assertEquals(isVerified(backup), verifiedAt !== undefined, name);
  }
});

onEachSample("the records say which databases are locked, retained and imported", ({ servers }) => {
  const records = servers.flatMap(recordsOf);
  const namesOf = (found: typeof records) => found.map(({ tags }) => tags[TAG.crName]).sort();
  // A move locks the database that it leaves behind.
  assertEquals(namesOf(records.filter(({ lock }) => lock)), ["locked", "moved", "mysql-locked"]);
  assertEquals(namesOf(records.filter(({ tags }) => tags[TAG.retained])), ["mysql-retained", "retained"]);
  assertEquals(namesOf(records.filter(({ tags }) => tags[TAG.adopted])), ["imported", "mysql-imported"]);
  assertEquals(namesOf(records.filter(({ users }) => users?.length)), ["mysql-orders", "orders"]);
});

onEachSample("the tags name each database's resource, tenant, policies and Secrets", (sample) => {
  const { clusterId, objects, servers } = sample;
  const namespaceUid = objects.find(({ metadata }) => metadata.name === "default")!.metadata.uid;
  for (const resource of sample.resources) {
    const { metadata: { name, namespace, uid }, status } = resource;
    const server = servers.find(({ identity }) => identity === serverOf(status!.providerId!))!;
    const record = recordsOf(server).find(({ tags }) => tags[TAG.uid] === uid);
    assertExists(record, name);
    assertEquals(tenancyOf(record.tags, false, { clusterId, namespace, namespaceUid }), "own");
    assertEquals(record.tags[TAG.className], status!.className);
    assertEquals(
      taggedPolicies(record)?.recoveryWindow,
      status!.internal!.rememberedPolicies!.recoveryWindow,
    );
    assertEquals(taggedSecrets(record), secretNames(resource).map(shortChecksum).sort());
  }
});

onEachSample("the classes and resources are valid, and lose no field", ({ classes, resources }) => {
  for (const { metadata, spec, status } of classes) {
    assertEquals(checkClass(spec, PROVIDERS).spec, spec);
    assertEquals(classStatusSchema.parse(status), status);
    assertEquals(metadata.finalizers, [CLASS_FINALIZER]);
  }
  for (const { metadata, spec, status } of resources) {
    assertEquals(validateSpec(spec, metadata.name), { ok: true, spec });
    assertEquals(statusSchema.parse(status), status);
    assertEquals([metadata.finalizers, metadata.annotations![PINNED_CLASS]], [
      [FINALIZER],
      status!.className,
    ]);
  }
});

onEachSample("the transfer in progress belongs to its request", ({ resource }) => {
  const { metadata, status } = resource("restoring");
  const request = metadata.annotations![ANNOTATION.transfer]!;
  assert(isOpen(status!.transfer));
  assertEquals([parseTransferRequest(request)?.kind, requestIdOf(request)], [
    "Restore",
    status!.transfer.request,
  ]);
});

onEachSample("each connection Secret is intact, and has the password in its status", (sample) => {
  for (const resource of sample.resources) {
    const own = sample.secrets.filter((each) => ownerUid(each) === resource.metadata.uid && !isPending(each));
    assertEquals(own.map(({ metadata }) => metadata.name).sort(), secretNames(resource).toSorted());
    for (const { name, user, revision, damaged, extras } of own.map(summarizeSecret)) {
      assert(revision && extras && !damaged, name);
      assertEquals(revision, bindingOf(resource, user)!.revision, name);
    }
  }
});

onEachSample(
  "the pending password is the one that its connection Secret announces",
  ({ secrets, resource }) => {
    const named = (name: string) => secrets.find(({ metadata }) => metadata.name === name)!;
    const pending = named(pendingSecretName(resource("rotating")));
    assertEquals(secrets.filter(isPending), [pending]);
    assertEquals(credentialsOf(pending).password!.revision, credentialsOf(named("rotating-connection")).next);
  },
);
