/** Applications that have only their Secret, on real servers and with the real operator. */
import { assertMatch } from "@std/assert";
import { LONG } from "../../support/long.ts";
import { PRINTABLE } from "../providers/operator_users.ts";
import { assertRefused } from "../support/refusals.ts";
import { rotateUnderDjango } from "./django.ts";
import { documentedLine, driversFor } from "./drivers.ts";
import { certifyOtherHost, defaultServer, operatorFor } from "./servers.ts";

for (const engine of ["postgres", "mysql", "mariadb"] as const) {
  Deno.test({
    name: `${engine}: Django migrates as Owner and serves as ReadWrite across two rotations`,
    ignore: !LONG,
    fn: () => rotateUnderDjango(engine),
  });

  Deno.test(`${engine}: drivers connect with only the Secret and their documented line`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const server = await defaultServer(engine, stack);
    const cluster = stack.use(await operatorFor(engine, server));
    await cluster.choosePassword(engine === "mariadb" ? PRINTABLE.replace("&", "") : PRINTABLE);
    await cluster.create("orders", { passwordSecretRef: { name: "vault" } });

    /** Waits until the Secret has this `sslmode`, and returns a function that tries each driver with it. */
    async function secretWith(mode: string) {
      await cluster.until(mode, async () => ((await cluster.secret("orders"))["sslmode"] ?? "none") === mode);
      const secret = await cluster.secret("orders");
      const { dir } = cluster;
      const inputs = { uri: secret["uri"]!, jdbcUri: secret["jdbc-uri"]!, dir, ca: `${dir}/ca.crt` };
      return async (title: string, { ca = secret["ca.crt"] ?? "", refused = false, except = "" } = {}) => {
        await Deno.writeTextFile(inputs.ca, ca);
        for (const { heading, run } of driversFor(engine, mode)) {
          if (except && heading.endsWith(except)) continue;
          const line = documentedLine(heading, mode);
          const connect = () => run(line, inputs);
          await t.step(
            `${heading}, ${mode}: ${title}`,
            async () =>
              void await (refused ? assertRefused(connect(), /certificate|hostname|host name/i) : connect()),
          );
        }
      };
    }
    const read = (file: string) => Deno.readTextFile(`${server.dir}/${file}`);
    async function verifying(mode: string) {
      await cluster.setCredentials({
        servers: `${server.url}?sslmode=${mode}`,
        "ca.crt": await read("ca.crt"),
      });
      return await secretWith(mode);
    }

    // Debian's MariaDB driver, unlike version 3, also accepts jdbc:mysql.
    assertMatch((await cluster.secret("orders"))["jdbc-uri"]!, new RegExp(`^jdbc:${engine}`));
    const optional = await secretWith("none");
    await optional("a default server");

    if (engine === "mariadb") {
      await t.step("a password with an ampersand is passed separately", async () => {
        await cluster.choosePassword("a&b=c");
        await cluster.until(
          "the password",
          async () => (await cluster.secret("orders"))["password"] === "a&b=c",
        );
        const { username, "jdbc-uri": jdbcUri = "" } = await cluster.secret("orders");
        const line = `var connection = DriverManager.getConnection(jdbcUri, "${username}", "a&b=c");`;
        const { run } = driversFor(engine, "none").find(({ heading }) => heading.endsWith("/J"))!;
        await run(line, { uri: "", jdbcUri, dir: cluster.dir, ca: "" });
        await cluster.choosePassword("a%26b");
        await cluster.until(
          "the password",
          async () => (await cluster.secret("orders"))["password"] === "a%26b",
        );
      });
    }

    await server.requireTls();
    await cluster.restart(); // It would otherwise notice only at its next probe.
    const required = await secretWith("require");
    if (LONG) await required("a TLS-only server");

    const verifyFull = await verifying("verify-full");
    await verifyFull("a TLS-only server");
    if (!LONG) return;

    const verifyCa = await verifying("verify-ca");
    await verifyCa("a TLS-only server");
    for (const each of [verifyCa, verifyFull]) {
      await each("another CA is refused", { ca: await read("admin.crt"), refused: true });
    }
    await certifyOtherHost(server);
    await verifyFull("another host is refused", { refused: true });
    // MariaDB's client library always checks the host, as the guide says.
    await verifyCa("another host is accepted", { except: "mysqlclient" });
  });
}
