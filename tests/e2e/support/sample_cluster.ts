/** The test cluster for tests/samples/write.ts, and for the tests that load its samples. @module */
import { assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { changesServer, isOpen, requestIdOf, type TransferKind } from "../../../src/api/transfer.ts";
import { serveEmbeddedApi, type ServeOptions } from "../../../src/demo/kube_api/serve.ts";
import { type Clock, systemClock } from "../../../src/util/clock.ts";
import { SECRETS, TestCluster } from "../providers/cluster.ts";
import { sql } from "../postgres/support.ts";
import { connect } from "./mysql.ts";

interface Intent {
  readonly kind: TransferKind;
  readonly point?: string;
}

/** An embedded API with a class for each database engine. The caller runs the operator. */
export class SampleCluster extends TestCluster {
  clock: Clock = systemClock;

  static override async open(options: ServeOptions = {}): Promise<SampleCluster> {
    const cluster = new SampleCluster(await serveEmbeddedApi(options));
    cluster.clock = options.clock ?? systemClock;
    return await cluster.installCrds();
  }

  /** Replaces the server list of a class. */
  async setServers(className: string, urls: readonly string[]): Promise<void> {
    await this.request("PATCH", `${SECRETS}/${className}`, { data: { servers: btoa(urls.join("\n")) } });
  }

  /** Requests a transfer, or without a `generation` its check. Returns the ID of the request. */
  async ask(name: string, fields: object): Promise<string> {
    const { metadata: { uid }, status } = (await this.get(name))!;
    const time = new Date(this.clock.now());
    const text = JSON.stringify({ ...fields, uid, providerId: status?.providerId, time });
    await this.annotate(name, ANNOTATION.transfer, text);
    return requestIdOf(text);
  }

  /** Waits for the last answer to a request, which must have this phase. */
  async answer(name: string, request: string, phase: "Checked" | "Complete") {
    const read = async () => (await this.get(name))!.status?.transfer;
    await this.until(`${name}: ${phase}`, async () => {
      const transfer = await read();
      return transfer?.request === request && !isOpen(transfer);
    });
    const transfer = (await read())!;
    assertEquals(transfer.phase, phase, transfer.message);
    return transfer as { generation: number; target: string };
  }

  /** Checks a transfer, and then requests it. Returns the ID of that request. */
  async startTransfer(name: string, intent: Intent): Promise<string> {
    const { generation, target } = await this.answer(name, await this.ask(name, intent), "Checked");
    return await this.ask(name, { ...intent, generation, ...(changesServer(intent.kind) && { target }) });
  }

  async transfer(name: string, intent: Intent): Promise<void> {
    await this.answer(name, await this.startTransfer(name, intent), "Complete");
  }

  /** Runs one statement with the credentials in a connection Secret. */
  async query(secretName: string, text: string): Promise<Record<string, unknown>[]> {
    const { type, uri, host, port, database, username, password } = await this.secret(secretName, "");
    if (type === "postgresql") return await sql({ urlOf: () => uri! }, text);
    using session = await connect({
      host: host!,
      port: Number(port),
      database: database!,
      user: username!,
      password: password!,
    });
    return await session.sql(text);
  }
}
