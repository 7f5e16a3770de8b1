import { assertEquals } from "@std/assert";
import { createPostgresProvider } from "../../../src/providers/postgres/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { leftovers, newServer, OPERATOR, providerOn, sharedServer, sql } from "../postgres/support.ts";
import { olderBuild } from "../support/postgres.ts";
import { runOrThrow } from "../support/process.ts";
import { logsInBy } from "./logins.ts";
import type { Backend } from "./in_process.ts";
import { runScenarios } from "./suite.ts";

async function setUp(): Promise<Backend> {
  const [server, another] = [await newServer(16, { build: olderBuild() }), await sharedServer(18)];
  const options = { timeoutMs: 8_000 };
  let proxy: FaultProxy<string> | undefined;
  const provider = createPostgresProvider({
    ...options,
    clock: systemClock,
    readServers: () => Promise.resolve(server.urlOf({ ...OPERATOR, port: proxy?.port ?? server.port })),
  });
  const other = providerOn(another.urlOf(OPERATOR), options);

  /** Runs a shell script while the server is stopped. `$0` is the data folder. */
  const whileDown = async (script: string) => {
    await server.halt();
    await runOrThrow("sh", ["-c", `set -e; ${script}`, `${server.dir}/data`]);
    await server.start();
  };
  return {
    provider,
    other,
    version: server.version,
    spec: { recoveryWindow: "0s", onMissing: "Recreate" },
    snapshots: false,
    logsIn: logsInBy,
    async drop({ access }) {
      await sql(server, `DROP DATABASE "${access!.database}" WITH (FORCE)`);
      await sql(server, `DROP ROLE "${access!.username}"`);
    },
    /** Changes the database's endpoint by putting a proxy on another port in front of the server. */
    async move() {
      await Promise.resolve(proxy = new FaultProxy(server.port, postgresProtocol));
    },
    // Copying the data folder keeps PostgreSQL's system identifier, so the operator sees the same server.
    backUp: () => whileDown('cp -a "$0" "$0.backup"'),
    async restore() {
      await whileDown('mv "$0" "$0.newer"; mv "$0.backup" "$0"');
      return () => whileDown('mv "$0" "$0.older"; mv "$0.newer" "$0"');
    },
    upgrade: () => server.upgrade(),
    async close() {
      await provider.close();
      await other.close();
      await proxy?.close();
      try {
        assertEquals([await leftovers(server), await leftovers(another)], [[], []]);
      } finally {
        await server.stop();
      }
    },
  };
}

Deno.test("operator scenarios on the postgres provider", (t) => runScenarios(t, setUp));
