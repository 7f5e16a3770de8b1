/**
 * Measures what a hostile tenant on PostgreSQL costs the operator and another tenant:
 * `deno task tool bench/hostile.ts`. The operator runs as it does in the image. Exits with 1 if it misses a target.
 *
 * @module
 */
// @ts-types="@types/pg"
import pg from "pg";
import { delay } from "@std/async";
import { dirname } from "node:path";
import { ANNOTATION } from "../src/api/constants.ts";
import { newServer, OPERATOR } from "../tests/e2e/postgres/support.ts";
import { installCrd } from "../tests/e2e/support/crd.ts";
import { startKube } from "../tests/e2e/support/kube.ts";
import { Namespace } from "../tests/e2e/support/namespace.ts";
import { startBackground, stopBackground } from "../tests/e2e/support/process.ts";
import { usageOf } from "./process_usage.ts";
import { eventually } from "../tests/support/eventually.ts";
import { startCommand } from "./operator.ts";
import { applyDefaultClass } from "./postgres/default_class.ts";
import { STOCK } from "../tests/e2e/support/server_settings.ts";

const LOCKED_DATABASES = 24;
const COMMENT_BYTES = 200_000_000;
const ROTATIONS = 7;
/** The pause before each rotation, which spreads them over the hostile tenant's attempts and retries. */
const GAP_MS = 1_000;
const MAX_RATIO = 2;
const MAX_MIB = 300;
const SPEC = { version: "16" };

await using stack = new AsyncDisposableStack();
const kube = stack.use(await startKube());
await installCrd(kube);
const server = stack.use(await newServer(16, STOCK));
await applyDefaultClass(kube, server.urlOf(OPERATOR));
const build = { checkout: dirname(import.meta.dirname!), unbundled: false };
const command = await startCommand(build, kube.dir);
stack.defer(() => stopBackground(kube.dir, "operator"));
const args = [...command.args, `--kubeconfig=${kube.kubeconfig}`];
const pid = await startBackground({ ...command, name: "operator", dir: kube.dir, args });

const [hostile, other] = [await Namespace.create(kube), await Namespace.create(kube)];
await hostile.applyMany(LOCKED_DATABASES, SPEC);
await other.provision("orders", SPEC);
await hostile.allReady();
const names = (await hostile.list()).map(({ metadata }) => metadata.name);

/** Connects with the credentials of one of the hostile tenant's databases. */
async function connect(name: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: (await hostile.secret(`${name}-connection`))!.uri });
  client.on("error", (error) => console.log(`The session in ${name} ended: ${error.message}`));
  await client.connect();
  return stack.adopt(client, (client) => client.end());
}

/** Returns the median time of the other tenant's rotations, in milliseconds. */
async function rotationMs(): Promise<number> {
  const times: number[] = [];
  while (times.length < ROTATIONS) {
    await delay(GAP_MS);
    const [value, startedAt] = [crypto.randomUUID(), performance.now()];
    await other.annotate("orders", ANNOTATION.rotatePassword, value);
    const isRotated = async () => (await other.get("orders"))?.status?.binding?.rotation === value;
    await eventually("the rotation", isRotated, 300_000, 10);
    times.push(performance.now() - startedAt);
  }
  return Math.round(times.toSorted((a, b) => a - b)[Math.floor(ROTATIONS / 2)]!);
}

const quietMs = await rotationMs();
const sessions = await Promise.all(names.map(connect));
for (const session of sessions) await session.query("BEGIN; ALTER ROLE current_user PASSWORD 'held'");
for (const name of names) await hostile.annotate(name, ANNOTATION.rotatePassword, "1");
const lockedMs = await rotationMs();
const ratio = lockedMs / quietMs;
console.log(
  `Another tenant's rotation: ${quietMs} ms when quiet, ${lockedMs} ms with ${LOCKED_DATABASES} held locks, ` +
    `ratio ${ratio.toFixed(2)} (target: ${MAX_RATIO})`,
);
await Promise.all(sessions.map((session) => session.end()));

await hostile.provision("commented", SPEC);
const commenter = await connect("commented");
await commenter.query(
  `DO $$ BEGIN EXECUTE format('COMMENT ON DATABASE %I IS %L', current_database(), repeat('x', ${COMMENT_BYTES})); END $$`,
);
await hostile.annotate("commented", ANNOTATION.reconcile, "1");
await hostile.waitFor("commented", ({ status }) => status?.lastHandledReconcile === "1");
const { peakMiB } = usageOf(pid);
console.log(
  `Peak RSS with a ${COMMENT_BYTES / 1e6} MB comment: ${Math.round(peakMiB)} MiB (target: ${MAX_MIB})`,
);
if (ratio > MAX_RATIO || peakMiB > MAX_MIB) Deno.exitCode = 1;
