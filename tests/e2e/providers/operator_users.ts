/** Takes the users of a resource through their whole life, with the operator and a real database server. */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { assertRefused } from "../support/refusals.ts";
import { SECRETS } from "./cluster.ts";
import { CHANGE_PASSWORD, type Credentials, type SqlFixture, startOperator, works } from "./rotation.ts";
import { assertDenied } from "./users.ts";

const APP = { name: "app", access: "ReadWrite" };
const MIGRATOR = { name: "migrator", access: "Owner" };
const REPORTS = { name: "reports", access: "ReadOnly" };

/** Every printable ASCII character, with a space at each end. */
export const PRINTABLE = `${String.fromCharCode(...Array.from({ length: 95 }, (_, n) => 32 + n))} `;

/** Takes passwords from a Secret that arrives late, changes and breaks, and then undeletes their database. */
export async function takesChosenPasswords(f: SqlFixture): Promise<void> {
  await using cluster = await startOperator(f);
  const passwordSecretRef = { name: "vault" };
  const spec = {
    ...f.spec,
    passwordSecretRef,
    users: [{ ...REPORTS, passwordSecretRef }],
    recoveryWindow: "1h",
  };
  const readAll = () =>
    Promise.all(
      ["connection", "reports"].map((user) => cluster.secret("shop", `-${user}`) as Promise<Credentials>),
    );
  const published = async (password: string) => {
    await cluster.until(
      "the password",
      async () => (await readAll()).every((each) => each.password === password),
    );
    await cluster.ready("shop");
    return await readAll();
  };
  const working = (all: Credentials[]) => Promise.all(all.map((each) => works(f, each)));

  await cluster.apply("shop", spec);
  await cluster.reports("shop", "PasswordUnavailable");
  await cluster.choosePassword(PRINTABLE);
  const first = await published(PRINTABLE);
  using owner = (await f.connect(first[0]!))!;
  await owner.sql("CREATE TABLE t (n INT)");
  assertEquals(await working(first), [true, true]);

  await cluster.choosePassword("with a newline\n");
  await cluster.reports("shop", "PasswordUnavailable", "newline");
  assertEquals([await readAll(), await working(first)], [first, [true, true]]);

  await cluster.allow({ minPasswordLength: 12 });
  await cluster.choosePassword("");
  // This shows that the operator has seen the class's change.
  await cluster.reports("shop", "PasswordUnavailable", "12 to 255");
  await cluster.choosePassword("eleven-long");
  await cluster.reports("shop", "PasswordUnavailable", "minPasswordLength");
  assertEquals([await readAll(), await working(first)], [first, [true, true]]);
  await cluster.allow({ minPasswordLength: 11 });
  await published("eleven-long");
  await cluster.allow({ minPasswordLength: null });

  // PostgreSQL would take this text as a hash, if it were sent as it is.
  const longest = PRINTABLE.repeat(3).slice(0, 255);
  for (const password of [`md5${"0".repeat(32)}`, "x", longest]) {
    const before = await readAll();
    await cluster.choosePassword(password);
    assertEquals(await working([...await published(password), ...before]), [true, true, false, false]);
  }

  await cluster.delete("shop");
  await cluster.create("shop", { ...spec, recoveryWindow: "0s" });
  assertEquals(await working(await published(longest)), [true, true]);
  await cluster.delete("shop");

  // Another controller merges its password into a connection Secret, until the tenant follows the advice.
  await cluster.until("the conflict", async () => {
    const data = { password: btoa(longest) };
    await cluster.request("PATCH", `${SECRETS}/orders-connection`, { data });
    const ready = (await cluster.get("orders"))!.status!.conditions!.find(({ type }) => type === "Ready")!;
    return ready.status === "False" && ready.message.includes("spec.passwordSecretRef");
  });
  await cluster.edit("orders", { passwordSecretRef });
  await cluster.ready("orders");
  const secret = await cluster.secret("orders") as Credentials;
  using application = await f.connect(secret);
  assertEquals([secret.password, application !== undefined], [longest, true]);
  await cluster.delete("orders");
  await cluster.stop([PRINTABLE, "with a newline"]);
}

/** Adds, rotates, repairs, downgrades and removes users, and then deletes and undeletes their database. */
export async function managesUsers(f: SqlFixture): Promise<void> {
  await using cluster = await startOperator(f);
  const read = async (user: string) => await cluster.secret("orders", `-${user}`) as Credentials;
  const names = ["connection", "app", "migrator", "reports"];
  const readAll = () => Promise.all(names.map(read));
  const working = (all: Credentials[]) => Promise.all(all.map((each) => works(f, each)));
  const secretNames = async () =>
    (await cluster.request<{ items: { metadata: { name: string } }[] }>("GET", SECRETS))!.items
      .map(({ metadata }) => metadata.name).filter((name) => name !== "account").sort();

  await cluster.edit("orders", {
    users: [APP, MIGRATOR, REPORTS],
    rotation: { interval: "1d", overlap: "1h" },
  });
  await cluster.ready("orders");
  const first = await readAll();
  using migrator = (await f.connect(await read("migrator")))!;
  using app = (await f.connect(await read("app")))!;
  using reports = (await f.connect(await read("reports")))!;
  await migrator.sql("CREATE TABLE t (n INT)");
  await app.sql("INSERT INTO t VALUES (1)");
  await assertDenied(app, "DROP TABLE t");
  await assertRefused(reports.sql("DELETE FROM t"), "read-only user");

  // Both logins of each user work during the overlap, and open sessions outlast it.
  await cluster.rotatePassword("orders", "1");
  const hasRotated = ({ binding, userBindings = [] }: ExternalDatabaseStatus) =>
    [binding, ...userBindings].every((each) => each?.rotation === "1");
  await cluster.ready("orders", hasRotated);
  const second = await readAll();
  assertEquals(await working([...first, ...second]), Array(8).fill(true));
  await cluster.edit("orders", { rotation: { overlap: "1s" } });
  await cluster.until("the end of the overlap", async () => !(await working(first)).includes(true));
  await app.sql("INSERT INTO t VALUES (2)");

  using careless = (await f.connect(await read("app")))!;
  await careless.sql(CHANGE_PASSWORD[f.spec.engine]!);
  await cluster.until("the repair of the password", async () => await works(f, await read("app")));

  // Each Secret appeared complete, and only the rotation changed it.
  for (const [n, name] of names.entries()) {
    assertEquals(await cluster.secretHistory(`orders-${name}`, second[n]!), [first[n]!, second[n]!]);
  }

  const users = [APP, { ...MIGRATOR, access: "ReadOnly" }];
  await cluster.edit("orders", { users });
  await cluster.ready("orders", ({ userBindings }) => userBindings?.length === 2);
  for (const session of [migrator, reports]) await assertRefused(session.sql("SELECT 1"), "session ended");
  assertEquals(await working(second), [true, true, false, false]);
  using downgraded = (await f.connect(await read("migrator")))!;
  assertEquals((await downgraded.sql("SELECT * FROM t")).length, 2);
  await assertRefused(downgraded.sql("DELETE FROM t"), "read-only user");
  assertEquals(await secretNames(), ["orders-app", "orders-connection", "orders-migrator"]);

  await cluster.edit("orders", { recoveryWindow: "1h" });
  await cluster.delete("orders");
  await assertRefused(app.sql("SELECT 1"), "session ended");
  assertEquals([await working(second), await secretNames()], [Array(4).fill(false), []]);
  await cluster.create("orders", { ...f.spec, users, recoveryWindow: "0s" });
  assertNotEquals((await read("app")).password, second[1]!.password);
  using undeleted = (await f.connect(await read("app")))!;
  await undeleted.sql("INSERT INTO t VALUES (3)");
  assertEquals((await undeleted.sql("SELECT * FROM t")).length, 3);
  assert(await works(f, await read("migrator")));
  assertEquals(await working(second), Array(4).fill(false));

  await cluster.delete("orders");
  assertEquals(await f.leftovers(), []);
  await cluster.stop([...first, ...second].map(({ password }) => password));
}
