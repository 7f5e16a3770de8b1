/**
 * The two PostgreSQL servers of the demo's default class.
 *
 * @module
 */
import { type PostgresServer, type ServerEnvironment, startPostgres } from "./server.ts";

/** Two servers of one major version, so that a database has somewhere to move. */
export class ServerPair {
  /** The running servers, by `host:port`. */
  readonly #servers = new Map<string, PostgresServer>();

  private constructor(readonly version: string, private readonly environment: ServerEnvironment) {}

  /** Starts one server after the other, so that they share the download. */
  static async start(version: string, environment: ServerEnvironment): Promise<ServerPair> {
    const pair = new ServerPair(version, environment);
    try {
      await pair.#add();
      await pair.#add();
      return pair;
    } catch (error) {
      await pair.stop();
      throw error;
    }
  }

  /** The URLs of the operator's logins. */
  get urls(): string[] {
    return [...this.#servers.values()].map(({ url }) => url);
  }

  /** Returns whether one of the servers runs at this `host:port`. */
  has(address: string): boolean {
    return this.#servers.has(address);
  }

  /** Destroys a server with its data, and starts an empty one that has the same URL. */
  async replace(address: string): Promise<void> {
    const server = this.#servers.get(address);
    if (server === undefined) throw new Error(`The demo runs no server at ${address}.`);
    this.#servers.delete(address);
    await server.stop();
    await this.#add(new URL(server.url));
  }

  /** Stops the servers and deletes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.#servers.values().map((server) => server.stop()));
  }

  async #add(predecessor?: URL): Promise<void> {
    const server = await startPostgres(this.version, this.environment, predecessor);
    this.#servers.set(new URL(server.url).host, server);
  }
}
