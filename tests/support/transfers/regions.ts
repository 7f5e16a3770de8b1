/**
 * Several clusters that each have an operator and servers, share a bucket, and apply the same resource `orders`.
 * Only the test inserts rows. The oracles of a single cluster do not apply, except for `own-folder` and `operator-bug`.
 *
 * @module
 */
import { assert } from "@std/assert";
import type { ClassSpec } from "../../../src/api/class_schema.ts";
import { serverOf } from "../../../src/api/provider_id.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { FILES } from "../../../src/backups/layout.ts";
import { backup } from "../../../src/plugin/commands/backup.ts";
import { recover } from "../../../src/plugin/commands/recover.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import type { Invocation } from "../../../src/plugin/invocation.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { messageOf } from "../../../src/util/text.ts";
import { sleep } from "../../../src/util/wait.ts";
import { drive } from "../../simulation/harness/world/event_loop.ts";
import { OWN_NAMESPACE } from "../accounts.ts";
import { HOUR } from "../fleet.ts";
import { FakeKube } from "../kube/api.ts";
import { FakeClasses } from "../kube/classes.ts";
import { KubeStore } from "../kube/store.ts";
import { ManualClock } from "../manual_clock.ts";
import { runPlugin } from "../plugin.ts";
import { World } from "../world.ts";
import type { FakeBucket } from "./bucket.ts";
import { Server } from "./servers.ts";
import { SimulatedTransfers } from "./transfers.ts";

/** What a class says about earlier data. */
export interface RegionSettings {
  /** The name of its bucket, if it has one. */
  readonly bucket: string | undefined;
  readonly previousClusters: string[];
  readonly adoption?: ClassSpec["adoption"];
}

const COMMANDS = { backup, recover, restore };

/** One cluster with its servers. */
export class Region extends World {
  readonly transfers: SimulatedTransfers;
  readonly classes = new FakeClasses(this.clock);
  settings: RegionSettings = { bucket: "main", previousClusters: [] };
  /** While this is false, the Job of each scheduled backup fails. */
  takesBackups = true;

  constructor(readonly id: string, private readonly regions: Regions) {
    const { clock, all, violations } = regions;
    const fail = (oracle: string, what: string) => {
      if (oracle === "own-folder" || oracle === "operator-bug") violations.push(`${oracle}: ${what}`);
    };
    const kube = new FakeKube(new KubeStore(clock, all.length * 10_000), clock);
    kube.firstClusterId = id;
    for (const _ of all) kube.recreateNamespace("default"); // That gives it a UID of its own.
    const random = seededRandom(all.length + 1);
    super({ undelete: true, provisionMs: 100, modifyMs: 100, random }, { clock, kube, fail });
    this.transfers = new SimulatedTransfers(this, { random, fail, servers: [`${id}-0`] });
    const { oracle, jobs, storage } = this.transfers;
    oracle.write = () => {};
    jobs.fate = (kind) => [kind === "ScheduledBackup" && !this.takesBackups ? "fails" : "succeeds", 2_000];
    // A simulated recovery takes the settings of the lost database from its record.
    storage.lastKnown = (id) => regions.records.get(id)!;
    this.classes.writeSecret(OWN_NAMESPACE, "bucket", { ageIdentity: "key" });
    this.store.listen(({ object }) => {
      const stored = storage.find(object.status?.providerId ?? "");
      if (stored !== undefined) regions.records.set(stored.cloud.id, stored);
    });
  }

  /** Waits for virtual time to pass. {@linkcode withRegions} advances it. */
  override run(ms = 30_000): Promise<void> {
    return sleep(this.clock, ms);
  }

  /** The database of `orders`, unless it has none or that is lost. */
  get stored() {
    const id = this.get("orders")?.status?.providerId ?? "";
    return this.transfers.servers.isGone(id) ? undefined : this.transfers.storage.find(id);
  }

  get rows(): number[] | undefined {
    return this.stored?.data.rows;
  }

  /** The class's warnings. */
  get warnings(): string {
    const { conditions } = this.classes.get("gold")!.status!;
    return conditions!.find(({ type, status }) => type === "Configured" && status === "False")?.message ?? "";
  }

  /** Edits the class. */
  configure(change: Partial<RegionSettings>): void {
    this.settings = { ...this.settings, ...change };
    const { bucket, previousClusters, adoption } = this.settings;
    if (bucket !== undefined) this.transfers.bucket.objects = this.regions.bucket(bucket);
    const backups = bucket && { url: `s3://${bucket}`, secretRef: { name: "bucket" }, verifyInterval: "0s" };
    const spec = {
      provider: "postgres",
      recovery: { previousClusters },
      adoption,
      ...(backups && { backups }),
    };
    this.classes.apply("gold", spec, { isDefault: true });
  }

  /** Starts the operator. */
  resume(): Promise<void> {
    const { transfers, classes: port } = this;
    const createProvider = () => transfers.wrap(this.provider());
    const classes = { port, ownNamespace: OWN_NAMESPACE, createProvider, openBucket: transfers.bucket.open };
    this.start({ jobs: transfers.jobs, provider: undefined, classes });
    return this.run();
  }

  /** Stops the operator, as the loss of the region does. */
  halt(): void {
    for (const process of [...this.processes]) process.crash("lost its region");
  }

  apply(spec: Partial<ExternalDatabaseSpec> = {}): Promise<void> {
    this.cluster.create("default", "orders", { onMissing: "Report", recoveryWindow: "0s", ...spec });
    return this.run();
  }

  /** Inserts rows, and takes a backup. */
  async backUp(...rows: number[]): Promise<void> {
    this.rows!.push(...rows);
    const { code, output } = await this.edb("backup orders");
    assert(code === 0, output);
  }

  /** Like {@linkcode backUp}, but a wrong clock gives the backup tomorrow's date. */
  async backUpMisdated(row: number): Promise<void> {
    const { listeners } = this.transfers.bucket;
    const dataTime = new Date(this.clock.now() + 24 * HOUR).toISOString();
    listeners.push((_, key, value) =>
      key.endsWith(FILES.manifest) && Object.assign(value ?? {}, { dataTime })
    );
    await this.backUp(row);
    listeners.pop();
  }

  /** Replaces the server of a database with an empty one. */
  loseServer(id = this.stored!.cloud.id): void {
    const { servers } = this.transfers;
    servers.of(id)!.lose();
    servers.all.push(new Server(`${this.id}-${servers.all.length}`, this.clock));
  }

  /** Lists a server that has what another region's has now, like a replica or that very server. */
  mirror(from: Region, id = from.stored!.cloud.id): void {
    const { servers, storage } = this.transfers;
    const { cloud, data, ledger } = structuredClone(from.transfers.storage.read(id));
    servers.all.push(new Server(serverOf(id), this.clock));
    storage.insertLike(id, cloud);
    Object.assign(storage.read(id), { data, ledger });
  }

  /** Takes the database of a running cluster, as the guide to migrations does. */
  async migrateFrom(old: Region): Promise<void> {
    const providerId = old.stored!.cloud.id;
    old.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
    await old.delete("orders");
    this.mirror(old, providerId);
    this.configure({ adoption: [{ namespace: "default", providerIds: [providerId] }] });
    await this.resume();
    await this.apply({ providerId });
    old.cloud.edit(providerId, { tags: { ...this.stored!.cloud.tags } });
  }

  /** Runs a command line of the plugin. The output includes any error. */
  async edb(line: string): Promise<{ code: number; output: string }> {
    const [verb, ...args] = line.trim().split(" ") as [keyof typeof COMMANDS, ...string[]];
    const lines: string[] = [];
    let code = 1;
    const named = { [verb]: async (invocation: Invocation) => code = await COMMANDS[verb](invocation) ?? 0 };
    await runPlugin(this, named[verb]!, args.join(" "), lines, this.classes)
      .catch((error: unknown) => lines.push(`Error: ${messageOf(error)}`));
    this.regions.trace.push(`${this.id}$ kubectl edb ${line}`, ...lines);
    await this.run(10_000);
    return { code, output: lines.join("\n") };
  }
}

/** What the regions share. */
export class Regions {
  readonly clock = new ManualClock();
  readonly all: Region[] = [];
  /** Each command, and its output. */
  readonly trace: string[] = [];
  readonly violations: string[] = [];
  /** Every database that a resource has had, by its ID. */
  readonly records = new Map<string, NonNullable<Region["stored"]>>();
  readonly buckets = new Map<string, FakeBucket["objects"]>();

  bucket(name = "main"): FakeBucket["objects"] {
    if (!this.buckets.has(name)) this.buckets.set(name, new Map());
    return this.buckets.get(name)!;
  }

  /** Adds a cluster whose operator does not run yet. */
  add(id: string, settings: Partial<RegionSettings> = {}): Region {
    const region = new Region(id, this);
    this.all.push(region);
    region.configure(settings);
    return region;
  }

  /** Copies a cluster's folder from all other buckets. Returns whether there was one. */
  copyFolder(cluster: string, to: string): boolean {
    const objects = [...this.buckets].flatMap(([name, objects]) => name === to ? [] : [...objects])
      .filter(([key]) => key.startsWith(`${cluster}/`));
    for (const [key, object] of objects) this.bucket(to).set(key, { ...object, writtenAt: this.clock.now() });
    return objects.length > 0;
  }
}

/** Runs `body` in virtual time. */
export async function withRegions(
  body: (regions: Regions) => Promise<void>,
  regions = new Regions(),
): Promise<void> {
  let hasEnded = false;
  const running = body(regions);
  Promise.allSettled([running]).then(() => hasEnded = true);
  await drive(() => !hasEnded && regions.clock.fireNext(Infinity));
  for (const region of regions.all) region.halt();
  await running;
  assert(regions.violations.length === 0, regions.violations.join("\n"));
}

/** Returns the `restore` commands in a message, for {@linkcode Region.edb}. */
export function restoresIn(output: string): string[] {
  return [...new Set(output.match(/(?<="kubectl edb )restore orders --from=[^"…]+(?=")/g))].map((each) =>
    `${each} --yes`
  );
}
