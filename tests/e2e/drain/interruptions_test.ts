/** A move keeps every acknowledged row if the operator restarts or the spec changes. */
import { assertEquals } from "@std/assert";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { leftovers, OPERATOR, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { request, until } from "../support/namespace.ts";
import { App, isSleeping, MOVE, startRig } from "../move/rig.ts";
import { CLASS, drainCommand, SPECS, TRAP, TRAPPED } from "./support.ts";

/** The writes of a move, in order. Each takes effect after the operator is dead, unless it `isLost`. */
const WRITES: readonly { server: "from" | "to"; pattern: string; isLost?: true }[] = [
  { server: "to", pattern: '"boot"' }, // The trial of the check.
  { server: "from", pattern: '"accepted"' },
  { server: "to", pattern: '"boot"' },
  { server: "from", pattern: '"stopped"' },
  { server: "from", pattern: '"aborted"', isLost: true },
  { server: "from", pattern: '"writes"' },
  { server: "from", pattern: '"switched"', isLost: true },
  { server: "from", pattern: '"switched"' },
  { server: "to", pattern: '"committed"', isLost: true },
  { server: "to", pattern: '"committed"' },
  { server: "from", pattern: '"retired"' },
];

Deno.test("a drain loses no row if the operator is killed at each step", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  // The kills reach only the first two moves.
  const specs = LONG ? Object.values(SPECS) : [SPECS.named, SPECS.rotating];
  await rig.configure(undefined, CLASS);
  const all = await Promise.all(specs.map((spec) => App.create(rig, spec)));
  await succeeds(all[specs.indexOf(SPECS.rotating)]!.shell("kubectl edb rotate db"));
  await rig.configure(rig.from, CLASS);
  for (const server of [rig.from, rig.to]) await sql(server, TRAP, RECORD_DATABASE);
  const setTrap = async (write: typeof WRITES[number] | undefined) => {
    if (write) await sql(rig[write.server], `INSERT INTO traps VALUES ('${write.pattern}')`, RECORD_DATABASE);
  };
  const kill = async () => {
    for (const [n, write] of WRITES.entries()) {
      const server = rig[write.server];
      const isTrapped = async () => (await sql(server, `SELECT ${TRAPPED}`)).length > 0;
      await until(`write ${n}`, isTrapped, 120_000);
      await rig.restart(async () => {
        if (write.isLost) await sql(server, `SELECT pg_terminate_backend(pid, 5000) ${TRAPPED}`);
        await sql(server, "DELETE FROM traps", RECORD_DATABASE);
        await until("the write ends", async () => !await isTrapped());
        await setTrap(WRITES[n + 1]);
      });
    }
    await sql(rig.to, "CREATE ROLE hold");
    await until("the next copy waits", () => isSleeping(rig.to), 120_000);
    await rig.restart(() => sql(rig.to, "DROP ROLE hold"));
  };
  const drain = async () => {
    const command = `${drainCommand(rig)} --yes`;
    // Three kills end a local Job after the logins were stopped. Each fails a move, and so the drain.
    for (let failure = 0; failure < 3; failure++) assertEquals((await rig.shell(command)).code, 1);
    await succeeds(rig.shell(command));
  };
  await setTrap(WRITES[0]);
  {
    await using writers = new AsyncDisposableStack();
    for (const app of all) writers.use(await app.keepWriting());
    await Promise.all([kill(), drain()]);
  }
  for (const app of all) await app.assertOn(rig.to);
  assertEquals(
    await sql(rig.from, "SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolname ^@ 'db_'"),
    [],
  );
  assertEquals((await leftovers(rig.to)).filter((name) => /db_(copy|tmp)_/.test(name)), []);
  assertEquals(rig.jobs.list(), []);
});

Deno.test("a move that is requested before the operator's first poll waits for it", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const app = await App.create(rig);
  const proxy = stack.use(new FaultProxy(rig.to.port, postgresProtocol));
  proxy.delayMs = (statement) => statement.includes("ORDER BY key LIMIT") ? 2_000 : 0;
  const servers = `${rig.from.urlOf(OPERATOR)}\n${rig.to.urlOf({ ...OPERATOR, port: proxy.port })}`;
  await rig.restart(() =>
    request(rig.kube, "PATCH", "/api/v1/namespaces/default/secrets/servers", { stringData: { servers } })
  );
  await app.move(MOVE, { ...rig.to, port: proxy.port });
});

Deno.test("a move goes on if the spec is edited while the new server is prepared", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const app = await App.create(rig);
  await sql(rig.to, `${TRAP}; INSERT INTO public.traps VALUES ('"outcome":"open"')`, RECORD_DATABASE);
  const edit = async () => {
    await until("the new record", async () => (await sql(rig.to, `SELECT ${TRAPPED}`)).length > 0);
    await app.ns.apply("db", { ...app.spec, recoveryWindow: "3d" });
    await sql(rig.to, "DELETE FROM traps", RECORD_DATABASE);
  };
  await Promise.all([app.move(), edit()]);
});
