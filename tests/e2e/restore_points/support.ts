/** Reads restore points as a user does, and makes servers lose data or go back in time. @module */
import { assert } from "@std/assert";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { leftovers, RECORD_DATABASE, sql } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { INSTALLATIONS } from "../support/local_jobs.ts";
import { Namespace, request, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import type { App, Rig } from "../move/rig.ts";

/** Returns the restore points that `kubectl edb status` lists, newest first, and what it says about a deletion. */
export async function statusOf(app: App, name = "db") {
  const text = await succeeds(app.shell(`kubectl edb status ${name} --verbose`));
  const rows = text.matchAll(/^(\S+) +(Copy|Replaced|Moved) +\d{4}-\S+ +(\S+)$/gm);
  const points = Array.from(
    rows,
    ([, name, kind, expires]) => ({ name: name!, kind: kind!, expires: expires! }),
  );
  return { points, deletion: /^Deletion: +(.*(?:\n .*)*)/m.exec(text)![1]!.replace(/\n +/g, " ") };
}

/** Runs the first restore that a message advises. */
export async function follow({ rig }: App, message: string): Promise<void> {
  const [, command] = /"(kubectl edb restore .*?)"/.exec(message) ?? [];
  assert(command, `No command in: ${message}`);
  await succeeds(rig.shell(`${command} --yes`));
}

/** Waits until the resource is not Ready for this reason, and returns the condition's message. */
export async function unreadyBecause({ ns }: App, reason: string): Promise<string> {
  return messageOf(await ns.reaches("db", "Ready", `False/${reason}`), "Ready");
}

/** Returns the names of a server's databases that have data of the resource. */
export async function dataOn(server: PostgresServer, { spec, status }: ExternalDatabase): Promise<string[]> {
  const owner = spec.username ?? keyOf(status!.providerId!);
  const owned = `SELECT datname FROM pg_database WHERE pg_get_userbyid(datdba) = '${owner}'`;
  return (await sql<{ datname: string }>(server, owned)).map(({ datname }) => datname);
}

/** Returns when a locked database is due, in milliseconds since the epoch. */
export async function purgeTimeOf(server: PostgresServer, { status }: ExternalDatabase): Promise<number> {
  const [row] = await sql<{ time: string }>(
    server,
    `SELECT record::json #>> '{lock,purgeAt}' AS time FROM externaldatabase.records
    WHERE key = '${keyOf(status!.providerId!)}'`,
    RECORD_DATABASE,
  );
  return Date.parse(row!.time);
}

function keyOf(providerId: string): string {
  return providerId.split("/").at(-1)!;
}

/** Ends the recovery window of a locked database, and those of its replaced data. */
export async function endWindow(server: PostgresServer, { status }: ExternalDatabase): Promise<void> {
  const changed = await sql(
    server,
    `UPDATE externaldatabase.records SET record = regexp_replace(regexp_replace(record,
      '(?<="purgeAt":)"[^"]*"', '${JSON.stringify(new Date())}'), '(?<="windowSeconds":)[0-9]+', '0', 'g')
    WHERE key = '${keyOf(status!.providerId!)}' AND record ~ '"purgeAt"' RETURNING key`,
    RECORD_DATABASE,
  );
  assert(changed.length === 1, "the database is not locked");
}

/** Waits until the operator has considered every purge that is due, by giving it one that is due later. */
export async function purgesConsidered({ kube, from }: Rig): Promise<void> {
  const ns = await Namespace.create(kube);
  await ns.apply("later", { className: "shared", version: `${from.major}` });
  const later = await ns.ready("later");
  const { database } = (await ns.secret("later-connection"))!;
  await ns.deleteAll();
  await endWindow(from, later);
  await until("a later purge", async () => !(await leftovers(from)).includes(`database ${database}`));
}

/** Waits for a Warning on the class about a database. */
export async function classWarns({ kube }: Rig, reason: string, { status }: ExternalDatabase): Promise<void> {
  await until(`the class has the Event ${reason}`, async () => {
    const { body } = await request(kube, "GET", `/api/v1/events?fieldSelector=type=Warning,reason=${reason}`);
    return JSON.stringify(body.items).includes(status!.providerId!);
  });
}

/** Takes a physical backup of a running server. Returns a function that puts the server back to it. */
export async function backUp(server: PostgresServer): Promise<() => Promise<void>> {
  const run = (script: string) => runOrThrow("sh", ["-ec", script, server.url], { cwd: server.dir });
  await run(`${INSTALLATIONS}/${server.major}/bin/pg_basebackup \\
    -d "$0" -D backup --checkpoint=fast --no-sync --no-manifest; chown -R --reference=data backup`);
  return async () => {
    await server.halt("SIGQUIT");
    await run("rm -r data; mv backup data");
    await server.start();
  };
}
