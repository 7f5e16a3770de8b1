/** Imports a server's databases by the guide and the messages, beside their applications, and then drains it. @module */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { LONG } from "../../support/long.ts";
import { startRig } from "../move/rig.ts";
import { paste } from "../postgres/paste.ts";
import { sql } from "../postgres/support.ts";
import { succeeds } from "../support/helm.ts";
import { isReady, Namespace } from "../support/namespace.ts";
import { conditionOf } from "../support/operator.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { type Handmade, makeLayouts, OLD_PASSWORD } from "./layouts.ts";

const GUIDE = await readSection("docs/tasks/administrator/import.md", "Import a whole server");

/** The applications of one server, and the rows that were acknowledged to them. */
class Applications {
  readonly rows = new Map<Handmade, number[]>();
  #migrations = 0;

  constructor(readonly server: PostgresServer, readonly all: readonly Handmade[]) {
    for (const app of all) this.rows.set(app, []);
  }

  async write(app: Handmade): Promise<void> {
    const [row] = await sql(this.server, "INSERT INTO orders DEFAULT VALUES RETURNING id", app.writer);
    this.rows.get(app)!.push(row!.id as number);
  }

  async alter(app: Handmade): Promise<void> {
    const n = this.#migrations++;
    await sql(
      this.server,
      `ALTER TABLE orders ADD note${n} text; ALTER TYPE mood ADD VALUE '${n}'`,
      app.migrator,
    );
  }

  /** Has each application add a table, use it, and replace its function. */
  async migrate(): Promise<void> {
    for (const app of this.all) {
      const table = `later${this.#migrations++}`;
      const migration =
        `CREATE TABLE ${table} (id serial); CREATE OR REPLACE FUNCTION price() RETURNS int RETURN 2`;
      await sql(this.server, migration, app.migrator);
      await sql(this.server, `INSERT INTO ${table} DEFAULT VALUES`, app.writer);
      await this.alter(app);
    }
  }

  /** Repeats `work` for each application until `during` has ended. */
  async repeat(work: (app: Handmade) => Promise<unknown>, during: () => Promise<unknown>): Promise<void> {
    let isRunning = true;
    const loop = async () => {
      for (let n = 0; isRunning; n++) await work(this.all[n % this.all.length]!).then(() => delay(150));
    };
    await Promise.all([loop(), during().finally(() => isRunning = false)]);
  }
}

for (const major of LONG ? [15, 18] as const : [15] as const) {
  Deno.test(`a used PostgreSQL ${major} server is imported unnoticed, and drains without losing a row`, async () => {
    await using stack = new AsyncDisposableStack();
    const rig = await startRig(stack, major, "1m");
    const { from, to } = rig;
    await rig.configure(undefined, {}, [from]);
    const ns = await Namespace.create(rig.kube);
    const apps = new Applications(from, await makeLayouts(from));
    const nameOf = ({ database }: Handmade) => database.toLowerCase().replaceAll("_", "-");
    const shell = (script: string) =>
      succeeds(rig.shell(`cd ${from.dir}; ADMIN_URL='${from.url}'
        kubectl() { command kubectl "$@" -n ${ns.name}; }; ${script}`));
    const [grant, create, collect, complete] = codeBlocks(GUIDE).map(({ text }) =>
      text.replace("postgres", "shared")
    );
    await Deno.writeTextFile(
      `${from.dir}/databases.txt`,
      apps.all.map((app) => `${app.database}\n`).join(""),
    );

    await apps.repeat((app) => apps.write(app).then(() => apps.alter(app)), async () => {
      await shell(grant!);
      await shell(create!);
      for (const app of apps.all) {
        await ns.waitFor(
          nameOf(app),
          (each) => isReady(each) || conditionOf(each, "Stalled").startsWith("True"),
        );
      }
      await apps.migrate();
      await shell(collect!);
      await shell(complete!);
    });

    // Only the superuser's new table needs an administrator again.
    await apps.migrate();
    assertEquals((await rig.shell(`kubectl edb reconcile superuser0 -n ${ns.name}`)).code, 1);
    await shell(collect!);
    await shell(complete!);
    await sql(from, "TABLE orders", { user: "analyst", password: OLD_PASSWORD, database: "migrated0" });
    await sql(from, "SELECT", { user: "monitor", password: OLD_PASSWORD, database: "granted0" });
    for (const user of ["granted0", "grouped0_web", "migrated0_web", "twice", "analyst"]) {
      await assertRejects(
        () => sql(from, "SELECT", { user, password: OLD_PASSWORD, database: "owned0" }),
        Error,
        "denied",
      );
    }

    const oldLogins = apps.all.flatMap(({ migrator, writer }) => [migrator, writer]);
    const useSecret = async (app: Handmade) => {
      const { username, password, port } = (await ns.secret(`${nameOf(app)}-connection`))!;
      app.migrator = app.writer = {
        user: username!,
        password: password!,
        port: Number(port),
        database: app.database,
      };
    };
    for (const app of apps.all) await useSecret(app);
    await apps.migrate();

    await rig.configure(from);
    const drain = `kubectl edb drain shared 127.0.0.1:${from.port} --version=18 --yes`;
    const refused = await rig.shell(drain);
    assertEquals(refused.code, 1);
    for (const script of refused.stdout.split(/^(?=-- Run this on)/m).slice(1)) {
      const server = [from, to].find(({ port }) => script.split("\n")[0]!.includes(`:${port}`))!;
      await paste(server, script);
    }
    // A database is down while it moves.
    const tryWriting = (app: Handmade) => useSecret(app).then(() => Promise.allSettled([apps.write(app)]));
    await apps.repeat(tryWriting, () => succeeds(rig.shell(drain)));

    await shell("kubectl apply -f databases.yaml");
    await ns.allReady();
    for (const [app, acknowledged] of apps.rows) {
      await useSecret(app);
      assertEquals(app.writer.port, to.port);
      const rows = (await sql(to, "SELECT id FROM orders", app.writer)).map(({ id }) => id);
      assert(acknowledged.length > 0 && acknowledged.every((id) => rows.includes(id)), app.database);
      assertEquals(new Set(acknowledged).size, acknowledged.length, "both servers took writes");
    }
    await apps.migrate();
    for (const login of oldLogins) await assertRejects(() => sql(from, "SELECT", login));
  });
}
