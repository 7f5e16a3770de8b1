/** Follows the developer's guides that need no Jobs, and checks what each does to the resource `orders`. @module */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { editCommand, runDocument, type ShellOptions, TIMEOUT_MS } from "../../docs/run.ts";
import { blockWith, codeBlocks, read, readSection } from "../../docs/support.ts";
import { parseManifests, succeeds } from "../support/helm.ts";
import { run } from "../support/process.ts";

const CREATE = "docs/tasks/developer/create-and-connect.md";
const USERS = "docs/tasks/developer/users-and-passwords.md";
const RESIZE = "docs/tasks/developer/resize-and-upgrade.md";
const TROUBLESHOOT = "docs/tasks/developer/troubleshoot.md";
const DELETE = "docs/tasks/developer/delete.md";
const GET_BACK = "docs/tasks/developer/get-data-back.md";

/** The manifest that the developer's guides edit. */
export const ORDERS = "manifests/orders.yaml";

/** The guide's Job, which creates the table `orders`. */
export const MIGRATION = parseManifests(codeBlocks(await readSection(CREATE, "Run migrations"))[0]!.text)[0]!;

/** Someone with a terminal. `fillIn` replaces what the guides ask their reader to replace. */
export class Reader {
  /** The pages that have been followed, in the order of their first use. */
  readonly pages = new Set<string>();

  constructor(private readonly shell: ShellOptions, private readonly fillIn = (text: string) => text) {}

  /** Runs the commands of a page, or only those of one section. `variables` are those that it asks to set. */
  async follow(page: string, heading?: string, variables: Record<string, string> = {}): Promise<void> {
    this.pages.add(page);
    const text = heading === undefined ? await read(page) : await readSection(page, heading);
    const env = { ...this.shell.env, ...variables };
    await runDocument(`${page} ${heading ?? ""}`, this.fillIn(text), { ...this.shell, env });
  }

  /** Returns a reader in the same folder who has other rights. */
  withKubeconfig(KUBECONFIG: string): Reader {
    return new Reader({ ...this.shell, env: { ...this.shell.env, KUBECONFIG } }, this.fillIn);
  }

  async run(script: string, variables: Record<string, string> = {}): Promise<string> {
    const options = {
      cwd: this.shell.directory,
      env: { ...this.shell.env, ...variables },
      timeoutMs: TIMEOUT_MS,
    };
    return (await succeeds(run("bash", ["-ec", this.fillIn(script)], options))).trim();
  }

  /** Adds a YAML fragment to the manifest in `file`, and applies the whole file. */
  async apply(file: string, fragment: string): Promise<void> {
    await this.run(`${editCommand(file, fragment)}kubectl apply -f ${file}`);
  }

  query(sql: string, target = "orders"): Promise<string> {
    return this.run(`kubectl edb connect ${target} -- -Atc "${sql}"`);
  }

  async secret(name = "orders-connection", key = "uri"): Promise<string> {
    return atob(await this.run(`kubectl get secret ${name} -o=jsonpath={.data.${key}}`));
  }

  async ready(name = "orders"): Promise<void> {
    await this.run(`kubectl wait --for=condition=Ready edb/${name} --timeout=60s`);
  }

  async assertHasRow(target = "orders"): Promise<void> {
    assertEquals(await this.query("TABLE orders", target), "1");
  }

  /** Asserts that no file in the reader's folder has this password, a password hash, an encryption key or a dump. */
  async assertLeftNoSecret(password: string): Promise<void> {
    const others = "SCRAM-SHA-256.4096:|AGE-SECRET-KEY-1[A-Z0-9]{58}|^PGDMP";
    const { code, stdout } = await run("grep", ["-rlE", `${password}|${others}`, this.shell.directory]);
    assertEquals([code, stdout], [1, ""]);
  }

  async assertIsEmpty(): Promise<void> {
    assertEquals(await this.query("SELECT count(*) FROM pg_tables WHERE tablename = 'orders'"), "0");
  }
}

async function logsIn(uri: string): Promise<boolean> {
  return (await run("psql", ["-Xwc", "SELECT 1", uri])).code === 0;
}

/** Creates `orders` again, and resets the deletion policy, which returns with a retained database. */
async function applyAgain(reader: Reader): Promise<void> {
  await reader.run("kubectl apply -f manifests/orders.yaml");
  await reader.ready();
  await reader.run(`kubectl patch edb orders --type=merge -p '{"spec":{"deletionPolicy":"Delete"}}'`);
  await reader.run("kubectl edb reconcile orders");
}

/** Leaves one row in the table `orders`. */
export async function createAndConnect(reader: Reader): Promise<void> {
  await reader.follow(CREATE);
  // No pod runs here, so do what the kubelet would.
  const { command: [program, ...args], env: [{ name, valueFrom: { secretKeyRef } }] } =
    MIGRATION.spec.template.spec.containers[0];
  await succeeds(
    run(program, args, { env: { [name]: await reader.secret(secretKeyRef.name, secretKeyRef.key) } }),
  );
  await reader.query("INSERT INTO orders VALUES (1)");
}

/** Checks that adding a user keeps the others, and which old passwords still work. */
export async function manageUsers(reader: Reader): Promise<void> {
  await reader.apply(ORDERS, "spec:\n  users: [{name: app, access: Owner}]");
  await reader.follow(USERS, "Add a user");
  assertEquals(await reader.run("kubectl get edb orders -o=jsonpath='{.spec.users[*].name}'"), "app reports");
  await reader.assertHasRow("orders --db-user reports");

  const first = await reader.secret();
  await reader.follow(USERS, "Rotate the passwords");
  const second = await reader.secret();
  assertEquals(await logsIn(first), false);

  await reader.follow(USERS, "Rotate on a schedule, without downtime");
  await reader.run("kubectl edb rotate orders");
  const third = await reader.secret();
  assertNotEquals(third, second);
  assertEquals(await logsIn(second), true);

  await reader.follow(USERS, "If a password has leaked");
  await reader.assertHasRow();
  assertEquals([await logsIn(second), await logsIn(third)], [false, false]);

  const PASSWORD = `from the 'vault' $HOME "%s"`;
  await reader.follow(USERS, "Use your own password", { PASSWORD });
  assertEquals(await reader.secret("orders-connection", "password"), PASSWORD);
  await reader.assertHasRow();
  // The plugin rotates the other users, unless their overlaps still last.
  await reader.run("kubectl delete secret orders-app orders-reports && kubectl edb reconcile orders");
  const others = await reader.secret("orders-reports");
  assertStringIncludes(await reader.run("kubectl edb rotate orders 2>&1"), "secret/orders-password");
  assertEquals([await logsIn(await reader.secret()), await logsIn(others)], [true, false]);
  await reader.apply(ORDERS, "spec: {passwordSecretRef: null}");
  await reader.run("kubectl delete secret orders-password");
}

/** Checks that the provider has the new size as soon as the guide's commands end. */
export async function resize(reader: Reader): Promise<void> {
  await reader.follow(RESIZE, "Resize a database");
  assertEquals(await reader.run("kubectl get edb orders -o=jsonpath={.status.observed.sizeGb}"), "50");
}

/** Pauses and abandons the database, and takes it back. */
export async function troubleshoot(reader: Reader): Promise<void> {
  await reader.follow(TROUBLESHOOT);
  await reader.run("kubectl apply -f manifests/");
  await reader.ready();
  await reader.assertHasRow();
}

/** Checks that a deleted database refuses its login, that a retained one does not, and that both come back. */
export async function deleteAndUndo(reader: Reader): Promise<void> {
  await reader.follow(DELETE, "Check what a deletion will do");
  for (
    const [heading, staysOpen] of [["Delete with time to undo", false], ["Keep the database", true]] as const
  ) {
    const uri = await reader.secret();
    await reader.follow(DELETE, heading);
    assertEquals(await logsIn(uri), staysOpen);
    await applyAgain(reader);
    await reader.assertHasRow();
  }
}

/** Checks that erased data does not come back. */
export async function erase(reader: Reader): Promise<void> {
  await reader.follow(DELETE, "Erase the data now");
  await applyAgain(reader);
  await reader.assertIsEmpty();
}

/** Checks that the new database is empty, and then gives it the row. */
export async function startEmpty(reader: Reader): Promise<void> {
  const oldId = await reader.run("kubectl get edb orders -o jsonpath='{.status.providerId}'");
  await reader.follow(GET_BACK, "Start empty on purpose");
  await reader.apply(ORDERS, (await blockWith(GET_BACK, "OLD_ID")).replace("OLD_ID", oldId));
  await reader.ready();
  await reader.assertIsEmpty();
  await reader.query("CREATE TABLE orders AS SELECT 1 AS id");
}
