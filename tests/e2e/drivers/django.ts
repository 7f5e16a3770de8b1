/** A Django application that keeps serving while its passwords are rotated and its tables are migrated. */
import { assert, assertNotEquals, assertRejects } from "@std/assert";
import { SECRET_ANNOTATION } from "../../../src/api/constants.ts";
import { blockWith } from "../../docs/support.ts";
import { SECRETS } from "../providers/cluster.ts";
import { isRunning, runOrThrow, startBackground, stopBackground } from "../support/process.ts";
import { PYTHON_ENV } from "../support/python.ts";
import { type Engine, python } from "./drivers.ts";
import { defaultServer, operatorFor } from "./servers.ts";

const SHOP = `${import.meta.dirname}/shop.py`;

export async function rotateUnderDjango(engine: Engine): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.use(await operatorFor(engine, await defaultServer(engine, stack)));
  const { dir } = cluster;
  const interpreter = await python();
  const secrets = async () => ({
    owner: await cluster.secret("orders", "-migrate"),
    web: await cluster.secret("orders", "-web"),
  });
  const manage = async ({ uri }: Record<string, string>, command: string) => {
    await Deno.writeTextFile(`${dir}/job`, uri!);
    await runOrThrow(interpreter, [SHOP, `${dir}/job`, ...command.split(" ")], { env: PYTHON_ENV });
  };
  const mount = async ({ uri }: Record<string, string>) => {
    await Deno.writeTextFile(`${dir}/next`, uri!);
    await Deno.rename(`${dir}/next`, `${dir}/web`);
  };
  await cluster.create("orders", {
    rotation: { interval: "720h", overlap: "1h" },
    users: [{ name: "migrate", access: "Owner" }, { name: "web", access: "ReadWrite" }],
  });
  let current = await secrets();
  await manage(current.owner, "migrate sessions");
  await mount(current.web);
  const pid = await startBackground({
    name: "shop",
    dir,
    command: interpreter,
    args: [SHOP, `${dir}/web`, "serve"],
    env: PYTHON_ENV,
  });
  stack.defer(() => stopBackground(dir, "shop"));

  /** Waits for more requests that print `text`. Fails if any request has ever failed. */
  async function serves(text: string) {
    const log = () => Deno.readTextFile(`${dir}/shop.log`);
    const { length } = await log();
    await cluster.until(`requests with ${text}`, async () => {
      assert(await isRunning(pid), await log());
      return (await log()).slice(length).split(`${text}\n`).length > 2;
    });
  }
  await serves(current.web["username"]!);

  // The second migration alters tables that the other login created.
  for (const migration of ["migrate auth 0001", "migrate"]) {
    const previous = current;
    await cluster.rotatePassword("orders", crypto.randomUUID());
    await cluster.until("both new passwords", async () => {
      current = await secrets();
      return current.owner["uri"] !== previous.owner["uri"] && current.web["uri"] !== previous.web["uri"];
    });
    assertNotEquals(current.web["username"], previous.web["username"]);
    await manage(current.owner, migration);
    await serves(`group ${previous.web["username"]}`);
    await mount(current.web);
    await serves(`group ${current.web["username"]}`);

    if (engine === "postgres") {
      const statement = `ALTER TABLE auth_group OWNER TO "${current.owner["owner"]}"`;
      await runOrThrow("psql", ["-Xwc", statement, current.owner["uri"]!]);
    }

    // End the overlap without waiting for an hour.
    const annotations = { [SECRET_ANNOTATION.publishedAt]: new Date(Date.now() - 7_200_000).toISOString() };
    for (const name of ["migrate", "web"]) {
      await cluster.request("PATCH", `${SECRETS}/orders-${name}`, { metadata: { annotations } });
    }
    for (const secret of Object.values(previous)) {
      const refused = (error: Error) => error.message.includes("OperationalError");
      await cluster.until(
        "the end of the overlap",
        () => manage(secret, "clearsessions").then(() => false, refused),
      );
    }
    await serves(`group ${current.web["username"]}`);
  }
  const denied = engine === "postgres" ? "must be owner" : "command denied";
  await assertRejects(() => manage(current.web, "migrate sessions zero"), Error, denied);

  await cluster.create("scratch");
  await runDjangoTests(dir, (await cluster.secret("scratch"))["uri"]!);
}

/** Runs a test in a second database, with the guide's settings. */
async function runDjangoTests(dir: string, uri: string): Promise<void> {
  const settings = await blockWith("docs/tasks/developer/create-and-connect.md", "SCRATCH_URL");
  await Deno.writeTextFile(
    `${dir}/settings.py`,
    `import os, dj_database_url\nINSTALLED_APPS = ["django.contrib.sessions"]\n${settings}`,
  );
  await Deno.writeTextFile(
    `${dir}/checks.py`,
    `from django.contrib.sessions.models import Session
from django.test import TestCase
class Sessions(TestCase):
    def test_empty(self): self.assertEqual(Session.objects.count(), 0)`,
  );
  const args = ["-m", "django", "test", "checks", "--keepdb", "--settings=settings"];
  await runOrThrow(await python(), args, { cwd: dir, env: { ...PYTHON_ENV, SCRATCH_URL: uri } });
}
