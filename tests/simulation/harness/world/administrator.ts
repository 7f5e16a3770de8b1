/**
 * Plays a plan's disasters, and an administrator who runs `kubectl edb recover` and does what it prints.
 *
 * - `recover-advice`: after the last disaster, following the advice reaches exit code 0.
 *
 * @module
 */
import { ANNOTATION } from "../../../../src/api/constants.ts";
import { hasHadId } from "../../../../src/api/provider_id.ts";
import { recover } from "../../../../src/plugin/commands/recover.ts";
import { restore } from "../../../../src/plugin/commands/restore.ts";
import type { Invocation } from "../../../../src/plugin/invocation.ts";
import { messageOf } from "../../../../src/util/text.ts";
import { runPlugin } from "../../../support/plugin.ts";
import { idsToSkip } from "../../../support/skips.ts";
import { NEIGHBOR } from "../../../support/transfers/neighbor.ts";
import { requestTransfer } from "../../../support/transfers/requests.ts";
import { RecoverOracle } from "../oracles/recover.ts";
import { type Disaster, DISASTER_SPEC } from "../plans/disasters.ts";
import { keyOf } from "../plans/plan.ts";
import type { PlannedWorld } from "./planned_world.ts";

/** The administrator gives up after this many runs. Each lost cluster can take two, and so can each crash. */
const MAX_RUNS = 20;
const PAUSE_MS = 30_000;

export class Administrator {
  isDone = false;
  readonly #oracle: RecoverOracle;
  /** The values for `--ignore-cluster`. */
  #ignored: string[] = [];

  constructor(
    private readonly world: PlannedWorld,
    private readonly fail: (oracle: string, what: string) => void,
  ) {
    this.#oracle = new RecoverOracle(world.transfers!, fail);
  }

  async run(disasters: readonly Disaster[]): Promise<void> {
    const { world } = this;
    await world.run(2 * PAUSE_MS);
    for (const disaster of disasters) {
      await this.#work(disaster);
      await this.#lose(disaster);
      if (disaster.looks) await this.#look(disaster.name);
      const isLast = disaster === disasters.at(-1);
      const remaining = await this.#recover(isLast ? MAX_RUNS : disaster.runs);
      if (isLast && remaining !== undefined) this.fail("recover-advice", remaining);
      await world.run(disaster.calmMs);
    }
    this.isDone = true;
  }

  async #work({ before, name }: Disaster): Promise<void> {
    const { world, world: { store, transfers } } = this;
    const all = store.all().map(({ metadata }) => metadata.name);
    if (!all.includes(name) || all.some((each) => world.condition(each, "Synced") !== "True/Available")) {
      return;
    }
    this.#trace(`${before} ${name}`);
    if (before === "backUp") requestTransfer(transfers!, name, { kind: "Backup" });
    else if (before === "move") requestTransfer(transfers!, name, { kind: "Move" });
    else {
      const change = { erase: { recoveryWindow: "0s" }, retain: { deletionPolicy: "Retain" as const } };
      if (before !== "recreateNamespace") world.cluster.edit("default", name, change[before]);
      const deleted = before === "recreateNamespace" ? all : [name];
      for (const each of deleted) await world.delete(each, 60 * PAUSE_MS, 1_000);
      world.kube.recreateNamespace("default");
      if (before !== "retain") deleted.forEach((each) => this.#apply(each));
    }
    await world.run(PAUSE_MS);
  }

  async #lose({ name, losesServer, list, lacksBucket }: Disaster): Promise<void> {
    const { world, world: { kube, transfers } } = this;
    const server = transfers!.servers.of(world.get(name)?.status?.providerId ?? "");
    if (losesServer) (server ?? transfers!.servers.listed[0]!).lose();
    const stale = world.recovery.previousClusters;
    world.replaceCluster();
    const previousClusters = { complete: [...kube.previousClusters], stale, empty: [] }[list];
    world.configure({ previousClusters, hasBucket: !lacksBucket });
    this.#ignored = [];
    this.#trace(`${kube.clusterId} lists [${previousClusters}]${lacksBucket ? ", without a bucket" : ""}`);
    await world.run(PAUSE_MS);
    // Without a listed cluster, nothing can tell that a class ever had a bucket.
    if (previousClusters.length === 0) world.configure({ hasBucket: true });
  }

  /** Copies the newest backup with this name, and deletes the copy. */
  async #look(name: string): Promise<void> {
    const { world } = this;
    const backup = this.#oracle.backups().find(({ series }) => series.startsWith(`default/${name}/`));
    if (backup === undefined) return;
    this.#trace(`looks at ${backup.id}`);
    world.configure({ hasBucket: true });
    const restoreFrom = { database: { name }, point: `backup/${backup.id}` };
    world.store.create(keyOf("look"), {
      ...DISASTER_SPEC,
      restoreFrom,
      recoveryWindow: "0s",
      backupPolicy: "None",
    });
    await world.run(2 * PAUSE_MS);
    await world.delete("look", 60 * PAUSE_MS, 1_000);
  }

  /** Returns the last output, unless a run has exited with 0. */
  async #recover(runs: number): Promise<string | undefined> {
    const { world } = this;
    let output = "";
    for (let run = 0; run < runs; run++) {
      const judge = this.#oracle.watch(
        [world.kube.clusterId, ...world.recovery.previousClusters],
        this.#ignored,
      );
      let code = 1;
      const command = { recover: async (invocation: Invocation) => code = await recover(invocation) };
      const flags = this.#ignored.map((id) => ` --ignore-cluster=${id}`).join("");
      output = await this.#edb(command.recover, `standard --yes${flags}`);
      judge(code);
      if (code === 0) return undefined;
      await this.#follow(output);
      await world.run(PAUSE_MS);
    }
    return output;
  }

  /** Takes the first step whose condition holds. The administrator knows which clusters are lost. */
  async #follow(output: string): Promise<void> {
    const { world, world: { kube, recovery: { previousClusters } } } = this;
    const captured = (pattern: RegExp) => [...output.matchAll(pattern)].map((match) => match[1]!);
    if (output.includes("has no spec.backups.")) return world.configure({ hasBucket: true });

    // Listing the oldest first leaves the list stale for as long as possible.
    const lost = kube.previousClusters.find((id) =>
      !previousClusters.includes(id) && output.includes(`"${id}"`)
    );
    if (lost !== undefined) return world.configure({ previousClusters: [...previousClusters, lost] });
    const tookNoBackups = (id: string) => this.#oracle.backups().every(({ cluster }) => cluster !== id);
    const ignorable = captured(/--ignore-cluster=([\w-]+)/g)
      .find((id) => (id === NEIGHBOR || tookNoBackups(id)) && !this.#ignored.includes(id));
    if (ignorable !== undefined) return void this.#ignored.push(ignorable);
    if (output.includes("recovery.namespaceMatch to Name")) {
      return world.configure({ namespaceMatch: "Name" });
    }

    const [missing] = captured(/^default.(\w+) .* exists only in the bucket.*\n +To recover it, apply/gm);
    if (missing !== undefined) return this.#apply(missing);
    const [args] = captured(/"kubectl edb restore (\w+ --from=.*?)"/g);
    if (args !== undefined) {
      if (!(await this.#edb(restore, `${args} --yes`)).includes("✓")) return;
      const { source, target } = world.get(args.split(" ")[0]!)!.status!.transferHistory![0]!;
      if (!hasHadId({ providerId: target }, source.providerId)) {
        this.#oracle.decided([source.providerId, target]);
      }
      return;
    }
    // The advice is in the line that starts with the resource's name, or in one of the lines below it.
    const paragraph = output.split(/^ *default\//m).find(idsToSkip) ?? "";
    const [name, ids] = [/^\w+/.exec(paragraph)?.[0], idsToSkip(paragraph)];
    if (name === undefined || output.includes("Repeat the command")) return;
    this.#trace(`${name} skips ${ids}`);
    this.#oracle.decided(ids!.split(","));
    world.store.annotate(keyOf(name), { [ANNOTATION.skipDatabase]: ids! });
  }

  /** Runs a command of the plugin, and returns its output, with any error. */
  async #edb(command: (invocation: Invocation) => Promise<unknown>, args: string): Promise<string> {
    const lines = [`$ kubectl edb ${command.name} ${args}`];
    await runPlugin(this.world, command, args, lines, this.world.classes)
      .catch((error: unknown) => lines.push(`Error: ${messageOf(error)}`));
    for (const line of lines) this.#trace(line);
    return lines.slice(1).join("\n");
  }

  #apply(name: string): void {
    this.world.store.create(keyOf(name), DISASTER_SPEC);
  }

  #trace(line: string): void {
    this.world.observer.trace("admin", line);
  }
}
