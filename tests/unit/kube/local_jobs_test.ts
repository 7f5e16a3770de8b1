/** Runs shell scripts as local Jobs. The client programs only print a version, which no real one has. @module */
import { existsSync, readdirSync } from "node:fs";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { LocalJobs } from "../../../src/kube/local_jobs/jobs.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { eventually } from "../../support/eventually.ts";
import { finalState, processes } from "../../support/jobs.ts";
import { denoFlags } from "../../support/subprocess.ts";

/** Starts a child and an orphan, and writes its process group to the file `$GROUP`. */
const TREE = `sleep 600 & (sleep 600 &); echo $$ > "$GROUP"; touch "$READY_FILE"; wait`;

function setUp() {
  const dir = Deno.makeTempDirSync();
  const install = (folder: string, versions: Record<string, number>) => {
    Deno.mkdirSync(`${dir}/${folder}`);
    for (const [name, major] of Object.entries(versions)) {
      const script = `#!/bin/sh\necho '${name} (PostgreSQL) ${major}.1 ${folder}'`;
      Deno.writeTextFileSync(`${dir}/${folder}/${name}`, script, { mode: 0o755 });
    }
    return `${dir}/${folder}`;
  };
  const searchPath = [
    `${dir}/missing`,
    install("newer", { pg_dump: 92, pg_restore: 92, psql: 92 }),
    install("partial", { pg_dump: 91, psql: 91 }),
    install("mixed", { pg_dump: 91, pg_restore: 91, psql: 92 }),
    install("right one", { pg_dump: 91, pg_restore: 91, psql: 91 }),
  ].join(":");
  const options = { searchPath, temporaryFolder: install("tmp", {}) };
  const jobs = new LocalJobs({ ...options, clock: systemClock });
  const request = (script: string, change = {}) => ({
    name: "job",
    resource: { namespace: "default", name: "orders" },
    major: 91,
    command: ["bash", "-c", script],
    env: { GROUP: `${dir}/group`, GO: `${dir}/go` },
    deadlineSeconds: 600,
    ...change,
  });
  return {
    dir,
    jobs,
    options,
    request,
    async run(script: string, change = {}) {
      await jobs.start(request(script, change));
      return await finalState(jobs, "job").finally(() => jobs.delete("job"));
    },
    /** Waits until {@linkcode TREE} runs. Returns a function that waits until nothing of it is left. */
    async tree() {
      const read = () => existsSync(`${dir}/group`) ? Number(Deno.readTextFileSync(`${dir}/group`)) : 0;
      await eventually("the program runs", () => read() > 0);
      const members = async () => (await processes()).filter(({ group }) => group === read());
      assert((await members()).length >= 3);
      const isGone = async () =>
        (await members()).length === 0 && readdirSync(options.temporaryFolder).length === 0;
      return () => eventually("no process or file is left", isGone, 30_000, 50);
    },
    async [Symbol.asyncDispose]() {
      jobs[Symbol.dispose]();
      await eventually("the Jobs have ended", () => readdirSync(options.temporaryFolder).length === 0);
      await Deno.remove(dir, { recursive: true });
    },
  };
}

Deno.test("a local Job is pending until its program is ready, and reports its result", async () => {
  await using rig = setUp();
  const { dir, jobs, request } = rig;
  const script = `touch "$GROUP"; until [ -e "$GO" ]; do sleep 0.02; done; touch "$READY_FILE"
    while [ -e "$GO" ]; do sleep 0.02; done; printf 42 > "$RESULT_FILE"`;
  await jobs.start(request(script));
  assertEquals((await assertRejects(() => jobs.start(request("")), KubeError)).kind, "conflict");
  await eventually("the program runs", () => existsSync(`${dir}/group`));
  assertEquals((await jobs.get("job"))?.phase, "Pending");
  await Deno.writeTextFile(`${dir}/go`, "");
  await eventually("the Job runs", async () => (await jobs.get("job"))?.phase === "Running");
  await Deno.remove(`${dir}/go`);
  assertEquals(await finalState(jobs, "job"), { phase: "Succeeded", message: "42" });
  await jobs.delete("job");
  assertEquals(await jobs.get("job"), undefined);
});

Deno.test("a local Job gets the client programs of its version, and inherits no variable", async () => {
  await using rig = setUp();
  const { message } = await rig.run(`{ psql; env; } > "$RESULT_FILE"`);
  assertStringIncludes(message!, "91.1 right one");
  const names = message!.match(/^\w+(?==)/gm)!.filter((name) => !["_", "PWD", "SHLVL"].includes(name));
  assertEquals(names.toSorted(), ["GO", "GROUP", "PATH", "READY_FILE", "RESULT_FILE", "TMPDIR"]);

  const missing = await rig.run("true", { major: 90 });
  assertEquals(missing.phase, "Failed");
  assertStringIncludes(missing.message!, "postgresql-client-90");
});

Deno.test("a failed local Job reports the cause and the exit code", async () => {
  await using rig = setUp();
  for (
    const [script, cause] of [
      [`echo disk full > "$RESULT_FILE"; exit 3`, /^disk full.*\b3\b/],
      [`echo 1700000000 > "$RESULT_FILE"; kill -KILL $$`, /^\D*SIGKILL\D*137\D*$/],
      ["sleep 600 & kill -KILL $PPID; wait", /SIGKILL/],
    ] as const
  ) {
    const { phase, message } = await rig.run(script);
    assertEquals(phase, "Failed");
    assertMatch(message!, cause);
  }
});

Deno.test("all processes of a local Job end when it is deleted", async () => {
  await using rig = setUp();
  await rig.jobs.start(rig.request(TREE));
  const ended = await rig.tree();
  await rig.jobs.delete("job");
  await ended();
});

Deno.test("all processes of a local Job end at its deadline", async () => {
  await using rig = setUp();
  const timers = new Map<number, () => void>();
  const clock = { ...systemClock, setTimeout: (fire: () => void, ms: number) => void timers.set(ms, fire) };
  using jobs = new LocalJobs({ ...rig.options, clock });
  await jobs.start(rig.request(TREE, { deadlineSeconds: 7 }));
  const ended = await rig.tree();
  timers.get(7_000)!();
  await ended();
  const { phase, message } = await finalState(jobs, "job");
  assertEquals(phase, "Failed");
  assertStringIncludes(message!, "DeadlineExceeded");
});

Deno.test("all processes of a local Job end when the operator's process group is killed", async () => {
  await using rig = setUp();
  await Deno.writeTextFile(
    `${rig.dir}/operator.ts`,
    `import { LocalJobs } from "${import.meta.resolve("../../../src/kube/local_jobs/jobs.ts")}";
    import { systemClock as clock } from "${import.meta.resolve("../../../src/util/clock.ts")}";
    await new LocalJobs({ ...${JSON.stringify(rig.options)}, clock }).start(${
      JSON.stringify(rig.request(TREE))
    });`,
  );
  const config = `--config=${import.meta.dirname}/../../../deno.json`;
  await using operator = new Deno.Command(Deno.execPath(), {
    args: [...denoFlags(["--allow-read", "--allow-run", "--allow-env"]), config, `${rig.dir}/operator.ts`],
    detached: true,
  }).spawn();
  const ended = await rig.tree();
  Deno.kill(-operator.pid, "SIGKILL");
  await ended();
});
