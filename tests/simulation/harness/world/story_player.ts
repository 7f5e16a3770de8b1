/**
 * Plays a story with several clusters: its applications, and an administrator who does what `recover` prints.
 *
 * - `recover-advice`: following the advice reaches exit code 0.
 *
 * @module
 */
import { idsToSkip, skipping } from "../../../support/skips.ts";
import { type Region, type Regions, restoresIn } from "../../../support/transfers/regions.ts";
import { RowsOracle } from "../oracles/rows.ts";
import type { Step } from "../plans/stories.ts";

/** The administrator gives up after this many runs of `recover`. */
const MAX_RUNS = 15;

export class StoryPlayer {
  readonly #oracle: RowsOracle;
  /** The cluster that the applications use. */
  #active: Region;
  /** The clusters that were ever lost, or that the applications have left by failing back. */
  readonly #lost = new Set<Region>();
  /** The clusters in which the administrator has chosen an end of a fork. */
  readonly #hasChosen = new Set<Region>();
  /**
   * Whether the applications went on with a new, empty database, which the oracle's exemption allows. Nothing in
   * the bucket tells that from a staging cluster's database of the same name, so later classes must list its cluster.
   */
  #hasStartedOver = false;
  #rows = 0;

  constructor(
    private readonly regions: Regions,
    private readonly fail: (oracle: string, what: string) => void,
  ) {
    this.#oracle = new RowsOracle(fail);
    this.#active = this.#add("main", []);
  }

  async begin(): Promise<void> {
    await this.#active.resume();
    await this.#active.apply();
    await this.#use(this.#active, "liveData");
  }

  async play(step: Step): Promise<void> {
    const active = this.#active;
    switch (step.do) {
      case "backUp":
        return await this.#work();
      case "misdate":
        return await active.backUpMisdated(++this.#rows);
      case "restoreLatest":
        if ((await active.edb("restore orders --from=backup/latest --yes")).code !== 0) return;
        this.#oracle.check(active);
        return await this.#use(active, "backup");
      case "loseServer":
        return await this.#loseServer(step);
      case "returnServers":
        for (const server of active.transfers.servers.all) server.bringBack();
        return await this.#recover(active);
      case "loseRegion":
      case "promoteReplica":
        return await this.#loseRegion(step);
      case "returnRegion":
      case "failBack":
      case "cleanUp":
        return await this.#returnRegion(step);
      case "migrate": {
        // Otherwise, the old cluster would be a successor that left no backup.
        if (this.#oracle.isExempt) await this.#work();
        const next = this.#add(active.settings.bucket, []);
        await next.migrateFrom(active);
        return await this.#use(next, "liveData");
      }
      case "changeBucket":
        active.configure({ bucket: `bucket-${this.regions.buckets.size}` });
        await active.run();
        return await this.#work();
      case "rehearse": {
        const rehearsal = this.#add(active.settings.bucket, [...active.settings.previousClusters, active.id]);
        await rehearsal.resume();
        await rehearsal.apply();
        await rehearsal.edb("recover gold --yes");
        return rehearsal.halt();
      }
    }
  }

  #add(bucket: string | undefined, previousClusters: string[]): Region {
    const region = this.regions.add(`c${this.regions.all.length}`, { bucket, previousClusters });
    this.#oracle.watch(region);
    return region;
  }

  /** Inserts one row before a backup, and one that no backup has yet. */
  async #work(): Promise<void> {
    this.#active.takesBackups = true;
    await this.#active.backUp(++this.#rows);
    this.#active.rows!.push(++this.#rows);
  }

  async #use(region: Region, beganWith: "backup" | "liveData", step?: Step): Promise<void> {
    this.#active = region;
    this.#oracle.use(region, beganWith);
    if (!step?.staysWithoutBackup) await this.#work();
  }

  async #loseServer(step: Step): Promise<void> {
    const active = this.#active;
    const { id } = active.stored!.cloud;
    // The clusters that the database has migrated from lose the same server, and recover first.
    for (const former of this.regions.all) {
      const sharesServer = former.transfers.servers.of(id)?.isListed && !former.get("orders");
      if (!sharesServer || this.#lost.has(former) || former.settings.bucket !== active.settings.bucket) {
        continue;
      }
      former.loseServer(id);
      await this.#recover(former);
      this.#oracle.check(former);
    }
    active.takesBackups = !step.staysWithoutBackup;
    active.loseServer();
    await this.#recover(active);
    this.#oracle.check(active);
    await this.#use(active, "backup", step);
  }

  async #loseRegion(step: Step): Promise<void> {
    const old = this.#active;
    const { bucket, previousClusters: stale } = old.settings;
    const isPromotion = step.do === "promoteReplica";
    old.halt();
    this.#lost.add(old);
    const lists = { complete: [...this.#lost].map(({ id }) => id), stale, empty: [] };
    const next = this.#add(
      step.hasLateBucket ? undefined : bucket,
      lists[isPromotion || this.#hasStartedOver ? "complete" : step.list ?? "complete"],
    );
    next.takesBackups = !step.staysWithoutBackup;
    if (isPromotion) next.mirror(old);
    await next.resume();
    await next.apply();
    next.configure({ bucket });
    await this.#recover(next);
    if (!this.#oracle.isExempt) this.#oracle.check(next);
    else this.#hasStartedOver ||= next.rows?.length === 0;
    await this.#use(next, isPromotion ? "liveData" : "backup", step);
  }

  async #returnRegion({ do: kind, nth = 0 }: Step): Promise<void> {
    const candidates = [...this.#lost].filter((each) => each !== this.#active && each.stored !== undefined);
    const region = candidates[nth % candidates.length];
    if (region === undefined) return;
    if (region.processes.length === 0) await region.resume();
    if (kind === "failBack") {
      this.#lost.add(this.#active);
      return await this.#use(region, "liveData");
    }
    await region.backUp();
    if (kind === "cleanUp") await region.delete("orders");
  }

  async #recover(region: Region): Promise<void> {
    const flags = new Set<string>();
    for (let run = 1;; run++) {
      const { code, output } = await region.edb(["recover gold --yes", ...flags].join(" "));
      if (code === 0) return;
      if (run === MAX_RUNS) return this.fail("recover-advice", output);
      await this.#follow(region, output, flags);
    }
  }

  /** Takes the first advice whose condition holds. The administrator knows which clusters are lost. */
  async #follow(region: Region, output: string, flags: Set<string>): Promise<void> {
    const { previousClusters, bucket } = region.settings;
    const lost = [...this.#lost].find((each) =>
      each !== region && !previousClusters.includes(each.id) && output.includes(`"${each.id}"`)
    );
    const hasGivenAway = region.get("orders") === undefined && output.includes("has taken over");
    if (lost !== undefined && !hasGivenAway) {
      return region.configure({ previousClusters: [...previousClusters, lost.id] });
    }
    const [missing] = /(?<=lists the previous cluster )\w+/.exec(output) ?? [];
    if (missing !== undefined && this.regions.copyFolder(missing, bucket!)) return;
    // A promoted replica has the applications' rows, even if a recovery had replaced it before they failed back.
    const [, providerId] = /Database "(\S+)" was replaced/.exec(output) ?? [];
    if (providerId !== undefined) {
      region.cluster.edit("default", "orders", { providerId });
      return await region.run();
    }
    const flag = output.match(/--ignore-cluster=\w+/g)?.find((each) => !flags.has(each));
    if (flag !== undefined) return void flags.add(flag);
    if (output.includes("apply its manifest again")) return await region.apply();

    // Only where the message leaves the choice to a person does the administrator use what it knows of the rows.
    const { name: wanted, rows } = this.#oracle.expected(region) ?? {};
    const isFork = output.includes("forked");
    // The live database, such as a promoted replica, can itself be the right end.
    if (isFork && rows?.every((row) => region.rows?.includes(row))) this.#hasChosen.add(region);
    const commands = restoresIn(output);
    const known = isFork ? commands.find((each) => each.includes(`=${wanted} `)) : undefined;
    const named = output.includes("#if-another-cluster-may-have-newer-data") && !region.rows?.length
      ? `restore orders --from=${wanted} --yes`
      : undefined;
    // A database that started empty and never had a backup can get only an earlier database's.
    const [listed] = wanted === undefined ? /(?<=restore --from: )[\w/-]+/.exec(output) ?? [] : [];
    const command = known ?? commands[0] ?? named ?? (listed && `restore orders --from=${listed} --yes`);
    // After failing back, the database in use is not replaced with the one that the applications have left.
    // Nor is the end that was chosen at a fork replaced with the rejected one.
    const isInUse = (region === this.#active || this.#hasChosen.has(region)) && region.rows !== undefined;
    if (known !== undefined) this.#hasChosen.add(region);
    if (command !== undefined && !isInUse) return void await region.edb(command);
    const ids = idsToSkip(output);
    // If the applications' database left no backup, a rehearsal's may be the only one that is not purged.
    const mustStartOver = this.#oracle.isExempt && output.includes("Other clusters with such backups");
    // A database that already has the rows needs no earlier one.
    if (ids !== undefined && (region.rows?.length || mustStartOver)) {
      region.store.annotate(region.get("orders")!.metadata, skipping(ids).annotations);
    }
  }
}
