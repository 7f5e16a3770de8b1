/** What `move`, `drain` and `restore` say before they ask, and which workloads they restart. No pods run here. */
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { App, MOVE, READER, startRig } from "../move/rig.ts";
import { sql } from "../postgres/support.ts";
import { applyAll, type Manifest, succeeds } from "../support/helm.ts";
import { inOrder } from "../support/steps.ts";

const MAIN = { name: "db-connection" };
const container = (fields: object = {}) => [{ name: "app", image: "app", ...fields }];
const FROM_VARIABLES = { containers: container({ envFrom: [{ secretRef: MAIN }] }) };

/** Pod specs that use a Secret of `db`, each in another way. */
const USERS = {
  "deployment/env": {
    containers: container({ env: [{ name: "URI", valueFrom: { secretKeyRef: { ...MAIN, key: "uri" } } }] }),
  },
  "deployment/init": { initContainers: container({ name: "init", envFrom: [{ secretRef: MAIN }] }) },
  "deployment/reader": { containers: container({ envFrom: [{ secretRef: { name: "db-reader" } }] }) },
  "statefulset/volume": { volumes: [{ name: "db", secret: { secretName: MAIN.name } }] },
  "daemonset/projected": { volumes: [{ name: "db", projected: { sources: [{ secret: MAIN }] } }] },
};
const BYSTANDER = {
  containers: container({ envFrom: [{ configMapRef: MAIN }, { secretRef: { name: "other" } }] }),
};
const KINDS: Record<string, string> = {
  deployment: "Deployment",
  statefulset: "StatefulSet",
  daemonset: "DaemonSet",
};

async function deploy({ rig, ns }: App, pods: Record<string, object>, spec: object = {}): Promise<void> {
  const workloads = Object.entries(pods).map(([reference, pod]) => {
    const [kind, name] = reference.split("/");
    const labels = { app: name };
    const template = { metadata: { labels }, spec: { containers: container(), ...pod } };
    return {
      apiVersion: "apps/v1",
      kind: KINDS[kind!],
      metadata: { namespace: ns.name, name },
      spec: { selector: { matchLabels: labels }, template, ...spec },
    };
  });
  await applyAll(rig.kube, workloads);
}

/** Returns the workloads that were restarted while `work` ran. */
async function restartedBy({ ns }: App, work: () => Promise<unknown>): Promise<string[]> {
  const read = async () => {
    const { items } = JSON.parse(await ns.kubectl("get deployments,statefulsets,daemonsets -o json"));
    return new Map<string, string | undefined>(items.map(({ kind, metadata, spec }: Manifest) => [
      `${kind.toLowerCase()}/${metadata.name}`,
      spec.template.metadata.annotations?.["kubectl.kubernetes.io/restartedAt"],
    ]));
  };
  const before = await read();
  await work();
  return [...await read()].filter(([name, time]) => time !== before.get(name)).map(([name]) => name).sort();
}

/** Runs a command up to its question, declines, and returns what it has printed. */
async function question(app: App, line: string): Promise<string> {
  const { code, stdout, stderr } = await app.shell(`${line} < /dev/null`);
  assertEquals([code, stderr.includes("[y/N]")], [1, true], stderr);
  return stdout;
}

function restartCommand(output: string): string {
  const [, command] = /run: (kubectl rollout restart .*)/.exec(output) ?? [];
  assert(command, `No command in: ${output}`);
  return command;
}

/** Lets the user `name` manage ExternalDatabases, and use these verbs on workloads. */
async function allow({ ns }: App, name: string, verbs?: string): Promise<void> {
  const grants = {
    "externaldatabases.crd.my.domain": "get,list,patch",
    "deployments,statefulsets,daemonsets": verbs,
  };
  for (const [n, [resources, allowed]] of Object.entries(grants).entries()) {
    if (allowed === undefined) continue;
    await ns.kubectl(`create role ${name}-${n} --verb=${allowed} --resource=${resources}`);
    await ns.kubectl(`create rolebinding ${name}-${n} --role=${name}-${n} --user=${name}`);
  }
}

Deno.test("a move or a restore ends with its applications restarted", async (t) => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack);
  const step = inOrder(t);
  const app = await App.create(rig, { users: [READER] });
  await deploy(app, { ...USERS, "deployment/bystander": BYSTANDER });
  const users = Object.keys(USERS).sort();
  await allow(app, "blind");
  await allow(app, "viewer", "get,list");
  await allow(app, "editor", "get,list,patch");

  await step("the question names the workloads, and says that an upgrade is final", async () => {
    const restarted = await restartedBy(app, async () => {
      const text = await question(app, "kubectl edb move db --version=18 --restart");
      for (const user of users) assertStringIncludes(text, user);
      assertNotMatch(text, /bystander|To go back/);
      assertMatch(text, /upgrade is final/);
    });
    assertEquals(restarted, []);
  });

  await step("--restart changes nothing unless it can restart every workload", async () => {
    const restarted = await restartedBy(app, async () => {
      assertMatch(await app.failedMove(`${MOVE} --restart --as=blind`), /may not list/);
      assertMatch(await app.failedMove(`${MOVE} --restart --as=viewer`), /cannot patch/);
      await deploy(app, { "statefulset/manual": FROM_VARIABLES }, { updateStrategy: { type: "OnDelete" } });
      assertMatch(await app.failedMove(`${MOVE} --restart`), /statefulset\/manual.*OnDelete/);
      await app.ns.kubectl("delete statefulset/manual");
    });
    assertEquals([restarted, (await app.ns.ready("db")).status!.transferHistory], [[], undefined]);
  });

  await step("a move that fails restarts nothing", async () => {
    const cancel = () => succeeds(app.shell("kubectl edb cancel db"));
    assertEquals(await restartedBy(app, () => app.failedMove(`${MOVE} --restart`, cancel)), []);
  });

  await step(
    "--restart restarts the users of the Secrets, including one that came during the move",
    async () => {
      const restarted = await restartedBy(app, async () => {
        const line = `${MOVE} --restart --as=editor`;
        await succeeds(app.duringCopy(() => deploy(app, { "deployment/late": FROM_VARIABLES }), line));
      });
      assertEquals(restarted, [...users, "deployment/late"].sort());
      await app.assertOn(rig.to);
    },
  );

  await step("without --restart, a move prints the command", async () => {
    const other = await App.create(rig);
    await deploy(other, { ...USERS, "deployment/bystander": BYSTANDER });
    let output = "";
    assertEquals(await restartedBy(other, async () => output = await other.move()), []);
    const restarted = await restartedBy(other, () => succeeds(rig.shell(restartCommand(output))));
    assertEquals(restarted, users.filter((user) => user !== "deployment/reader"));
  });

  await step("a user who may not list workloads can move", async () => {
    const other = await App.create(rig);
    await allow(other, "blind");
    assertMatch(await other.move(`${MOVE} --as=blind`), /may not list/);
  });

  await step(
    "a restart that fails after the move fails the command, which prints how to finish",
    async () => {
      const other = await App.create(rig);
      await deploy(other, { "deployment/web": FROM_VARIABLES });
      await allow(other, "editor", "get,list,patch");
      const revoke = () =>
        other.ns.kubectl('patch role editor-1 --type=json -p [{"op":"remove","path":"/rules/0/verbs/2"}]');
      const { code, stderr } = await other.duringCopy(revoke, `${MOVE} --restart --as=editor`);
      assertEquals(code, 1);
      await other.assertOn(rig.to);
      assertEquals(await restartedBy(other, () => succeeds(rig.shell(restartCommand(stderr)))), [
        "deployment/web",
      ]);
    },
  );

  await step("a drain restarts the workloads of each database's namespace", async () => {
    const apps = [await App.create(rig), await App.create(rig)];
    for (const each of apps) await deploy(each, { "deployment/web": FROM_VARIABLES });
    await rig.configure(rig.from);
    const drain = `kubectl edb drain shared 127.0.0.1:${rig.from.port} --version=18 --restart --yes`;
    const first = await restartedBy(apps[0]!, async () => {
      assertEquals(await restartedBy(apps[1]!, () => succeeds(rig.shell(drain))), ["deployment/web"]);
    });
    assertEquals(first, ["deployment/web"]);
    await rig.configure();
  });

  await step("a restore recommends a restart only if types get new OIDs", async () => {
    const other = await App.create(rig, { version: "18" });
    await deploy(other, { "deployment/web": FROM_VARIABLES });
    const restore = (copy: string) => `kubectl edb restore db --from=${copy}`;
    await other.query("CREATE EXTENSION pg_trgm");
    await succeeds(other.shell("kubectl edb copy db plain"));
    assertNotMatch(await question(other, restore("plain")), /restart/i);

    await other.query("CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('fine')");
    await succeeds(other.shell("kubectl edb copy db typed"));
    const recommended = /hstore, mood.*restart[^]*deployment\/web/;
    assertMatch(await question(other, restore("typed")), recommended);
    let output = "";
    const run = async (line: string) => output = await succeeds(other.shell(`${line} --yes`));
    assertEquals(await restartedBy(other, () => run(restore("typed"))), []);
    assertEquals(await restartedBy(other, () => succeeds(rig.shell(restartCommand(output)))), [
      "deployment/web",
    ]);
    assertEquals(await restartedBy(other, () => run("kubectl edb restore db --undo --restart")), [
      "deployment/web",
    ]);
    assertMatch(output, recommended);
  });

  await step("a restore names the rows of a template's extension that its copy lacks", async () => {
    // No extension that comes with PostgreSQL has a configuration table, so the test adds `units` to one.
    // The owner may not insert into `units`, so a copy lacks its rows.
    await sql(rig.to, "CREATE DATABASE seeded IS_TEMPLATE true");
    await sql(
      rig.to,
      `CREATE EXTENSION pg_buffercache; CREATE TABLE units (name text); GRANT SELECT ON units TO PUBLIC;
      ALTER EXTENSION pg_buffercache ADD TABLE units; REVOKE CONNECT ON DATABASE seeded FROM PUBLIC;
      UPDATE pg_extension SET extconfig = ARRAY['units'::regclass::oid], extcondition = '{""}' WHERE extname = 'pg_buffercache'`,
      { database: "seeded" },
    );
    await rig.configure(undefined, { parameters: { template: "seeded" } });
    const other = await App.create(rig, { version: "18" });
    const { database } = await other.secret();
    await sql(rig.to, "INSERT INTO units VALUES ('furlong')", { database });
    await succeeds(other.shell("kubectl edb copy db saved"));
    const restore = "kubectl edb restore db --from=saved";
    const [fromCopy, fromCheck] = [
      /when saved was made.*extension pg_buffercache/,
      /will lack the rows.*pg_buffercache/,
    ];
    const text = await question(other, restore);
    for (const warning of [fromCopy, fromCheck]) assertMatch(text, warning);

    await sql(rig.to, `DROP DATABASE ${database} WITH (FORCE)`);
    assertMatch(await question(other, restore), fromCopy);
  });
});
