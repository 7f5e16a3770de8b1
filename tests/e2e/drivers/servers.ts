/** One server of each engine, with an operator that manages it. */
import { newServer, OPERATOR, serveTls } from "../postgres/support.ts";
import { TestCluster } from "../providers/cluster.ts";
import { makeCertificates } from "../support/certificates.ts";
import { startMysql } from "../support/mysql.ts";
import { runOrThrow } from "../support/process.ts";
import type { Engine } from "./drivers.ts";
import { STOCK } from "../support/server_settings.ts";

export interface Server {
  readonly version: string;
  /** Holds the certificates. */
  readonly dir: string;
  /** The operator's URL, without parameters. */
  readonly url: string;
  /** Makes the server refuse connections without TLS from now on, and load its certificate again. */
  requireTls(): Promise<unknown>;
}

/** Returns a server with its package's defaults: TLS is optional on MySQL and MariaDB, and off on PostgreSQL. */
export async function defaultServer(engine: Engine, stack: AsyncDisposableStack): Promise<Server> {
  if (engine === "postgres") {
    const server = stack.use(await newServer(18, STOCK));
    await makeCertificates(server.dir);
    return { ...server, url: server.urlOf(OPERATOR), requireTls: () => serveTls(server) };
  }
  const server = stack.use(await startMysql(engine, [], STOCK));
  const reload = engine === "mysql"
    ? `SET GLOBAL ssl_ca = '${server.caFile}'; ALTER INSTANCE RELOAD TLS`
    : "FLUSH SSL";
  const requireTls = () => server.sql(`SET GLOBAL require_secure_transport = 1; ${reload}`);
  return { ...server, url: server.url().replace("?", ""), requireTls };
}

/** Replaces the server's certificate with one from the same CA for another host name. */
export async function certifyOtherHost(server: Server): Promise<void> {
  const script = `echo subjectAltName=DNS:other.example > host.ext
    openssl x509 -req -in server.csr -CA ca.crt -CAkey ca.key -out server.crt -extfile host.ext`;
  await runOrThrow("sh", ["-ec", script], { cwd: server.dir });
  await server.requireTls();
}

/** Starts an operator whose default class has this server. */
export async function operatorFor(engine: Engine, server: Server): Promise<TestCluster> {
  const provider = engine === "postgres" ? "postgres" : "mysql";
  const cluster = await TestCluster.start({ provider }, { servers: server.url });
  cluster.spec = { engine, version: server.version };
  return cluster;
}
