/** An operator process whose class has a bucket, and an application whose database is backed up there. @module */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { asFirstId } from "../../../src/api/provider_id.ts";
import { requestIdOf } from "../../../src/api/transfer.ts";
import { FILES, newBackupId, seriesOf, timeInBackupId } from "../../../src/backups/layout.ts";
import { manifestSchema } from "../../../src/backups/manifest.ts";
import { HOUR } from "../../support/fleet.ts";
import { processes } from "../../support/jobs.ts";
import { backupsIn } from "../../support/points.ts";
import { App, startRig } from "../move/rig.ts";
import { sql } from "../postgres/support.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { classReaches, request, until } from "../support/namespace.ts";
import { openBucket, startS3 } from "../support/s3.ts";

export type World = Awaited<ReturnType<typeof startWorld>>;

/** Starts everything. The class has no backups until `configure` is called. */
export async function startWorld(stack: AsyncDisposableStack) {
  const s3 = stack.use(await startS3());
  const [rig, bucket] = [await startRig(stack), await s3.newBucket()];
  const app = await App.create(rig);
  const { ns } = app;
  const clusterId: string =
    (await request(rig.kube, "GET", "/api/v1/namespaces/kube-system")).body.metadata.uid;
  const secretRef = { namespace: "default", name: "bucket" };
  let settings = { keep: "50d", verifyMaxSizeGb: 1, interval: "" };
  let hours = 1_000;
  let keys = bucket.secret;
  const aged = new Set<string>();
  async function shiftManifest(from: string, to: string, ms: number): Promise<void> {
    using stack = new DisposableStack();
    const documents = stack.adopt(await openBucket(bucket.url, keys), (each) => each.close());
    const signal = AbortSignal.timeout(120_000);
    const manifest = manifestSchema.parse(await documents.read(from, signal));
    await documents.write(
      to,
      { ...manifest, dataTime: new Date(Date.parse(manifest.dataTime) - ms) },
      signal,
    );
  }
  const world = {
    s3,
    rig,
    bucket,
    app,
    ns,
    secretRef,
    /** Changes the class's `spec.backups`. Each edit makes the operator list the bucket, and ends every backoff. */
    configure(change: object = {}): Promise<void> {
      settings = { ...settings, interval: `${++hours}h`, ...change };
      return rig.configure(undefined, { backups: { url: bucket.url, secretRef, ...settings } });
    },
    async useKeys(...identities: string[]): Promise<void> {
      keys = { ...bucket.secret, ageIdentity: identities.join("\n") };
      await applyAll(rig.kube, [{ apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData: keys }]);
    },
    /** Makes the data of all backups older than `keep`. No backup becomes due, because the schedule also reads the time in each ID. */
    async age(): Promise<void> {
      for (const key of await bucket.list()) {
        if (!key.endsWith(FILES.manifest) || aged.has(key)) continue;
        aged.add(key);
        await shiftManifest(key, key, 60 * 24 * HOUR);
      }
    },
    /** Makes a backup one that was taken `ms` earlier, with another ID. The operator must not be running. */
    async backdate(id: string, ms: number): Promise<void> {
      const earlier = newBackupId(Date.parse(timeInBackupId(id)) - ms, id);
      for (const key of (await bucket.list()).filter((each) => each.includes(id))) {
        const to = key.replace(id, earlier);
        if (key.endsWith(FILES.manifest)) await shiftManifest(key, to, ms);
        else await bucket.put(to, await bucket.get(key));
        await bucket.delete(key);
      }
    },
    classIs: (expected: string) => classReaches(rig.kube, "shared", "BackupsReady", expected),
    edb: (line: string) => succeeds(app.shell(`kubectl edb ${line}`)),
    rows: async (name = "db") =>
      (await app.query("TABLE orders", await app.secret(`${name}-connection`))).length,
    async series(): Promise<string> {
      const { metadata, status } = (await ns.get("db"))!;
      return seriesOf(clusterId, metadata, asFirstId(status!.providerId!));
    },
    /** Returns the IDs in the status, oldest first. */
    backupsInStatus: async () => backupsIn((await ns.get("db"))!.status)?.map(({ id }) => id) ?? [],
    lists: (ids: readonly string[]) =>
      ns.waitFor(
        "db",
        ({ status }) => `${backupsIn(status)?.map(({ id }) => id) ?? ""}` === `${ids}`,
        `backups ${ids}`,
      ),
    /** Returns the IDs of the folders that have this file. */
    async backupsInBucket(file: string = FILES.manifest): Promise<string[]> {
      const keys = await bucket.list(await world.series());
      return keys.filter((key) => key.endsWith(file)).map((key) => key.split("/").at(-2)!);
    },
    /** Runs `work`, and returns the ID of the backup that follows from it. */
    async backupAfter(work: () => Promise<unknown>): Promise<string> {
      const before = await world.backupsInStatus();
      await work();
      const { status } = await ns.waitFor(
        "db",
        ({ status }) =>
          status?.internal?.scheduledTransfer === undefined &&
          backupsIn(status)?.some(({ id }) => !before.includes(id)) === true,
      );
      return backupsIn(status)!.at(-1)!.id;
    },
    verified: (id: string) =>
      ns.waitFor("db", ({ status }) =>
        status?.internal?.scheduledTransfer === undefined &&
        backupsIn(status)?.find((each) => each.id === id)?.verifiedAt !== undefined),
    /** Makes a request without the plugin and its own checks. Returns the function that expects the final answer. */
    async ask(intent: object) {
      const { metadata: { uid }, status } = (await ns.get("db"))!;
      const text = JSON.stringify({ ...intent, uid, providerId: status!.providerId, time: new Date() });
      await ns.annotate("db", ANNOTATION.transfer, text);
      return async (expected: string) => {
        const { status } = await ns.waitFor(
          "db",
          ({ status }) =>
            status?.transfer?.request === requestIdOf(text) &&
            /Checked|Refused|Complete|Failed|Canceled/.test(status.transfer.phase),
        );
        assertEquals(status!.transfer!.phase, expected, status!.transfer!.message);
        return status!.transfer!;
      };
    },
    backUp: () => world.backupAfter(async () => await (await world.ask({ kind: "Backup" }))("Complete")),
    /** Waits for a whole sweep. The removal of a second leftover shows that the sweep of the first has ended. */
    async swept(): Promise<void> {
      for (const unique of ["first", "second"]) {
        const key = `${await world.series()}/${newBackupId(0, crypto.randomUUID())}/${FILES.dump}`;
        await bucket.put(key, new Uint8Array(1));
        await world.configure();
        await until(`the ${unique} leftover is removed`, async () => (await bucket.list(key)).length === 0);
      }
    },
    /** Waits for a process of this rig whose command matches. */
    async process(pattern: RegExp) {
      const find = async () =>
        (await processes()).find(({ command }) => command.includes(rig.kube.dir) && pattern.test(command));
      await until(`a process matches ${pattern}`, async () => await find() !== undefined);
      const found = await find();
      assert(found);
      return found;
    },
    /** Holds every load on the first server until the result is disposed. */
    async closeGate(): Promise<AsyncDisposable> {
      await sql(rig.from, "CREATE ROLE hold");
      return { [Symbol.asyncDispose]: async () => void await sql(rig.from, "DROP ROLE hold") };
    },
  };
  await world.useKeys(bucket.secret.ageIdentity);
  return world;
}
