/**
 * Shared code for the demo's subcommands, which connect to a demo that runs in another terminal.
 *
 * @module
 */
import { lines } from "../../kube/transport/watch_stream.ts";
import { DEMO_COMMAND } from "../command.ts";
import { ApiError } from "../kube_api/errors.ts";

/** Dependencies of a subcommand. */
export interface ToolEnvironment {
  /** The path of the `.demo` directory. */
  readonly directory: string;
  readonly print: (text: string) => Promise<void>;
  /** Takes the place of the standard input. */
  readonly input?: string | undefined;
  /** Stops a watch. */
  readonly signal?: AbortSignal;
}

/** Reads a file that the running demo wrote. */
export async function readDemoFile(directory: string, name: string): Promise<string> {
  try {
    // A killed demo leaves its files behind, but not its lock.
    using lock = await Deno.open(`${directory}/lock`);
    if (!await lock.tryLock(false)) return (await Deno.readTextFile(`${directory}/${name}`)).trim();
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  throw new Error(`The demo is not running. Start it in another terminal with "${DEMO_COMMAND}".`);
}

/** Sends a request to the server of `../control.ts`, and returns its answer. */
export async function askDemo(directory: string, action: string, name = ""): Promise<string> {
  return await new DemoClient(await readDemoFile(directory, "control-url")).request(
    "POST",
    `/${action}`,
    name,
  );
}

/** A minimal client for the demo's Kubernetes API. */
export class DemoClient {
  constructor(readonly url: string) {}

  /** Creates a client from the kubeconfig of the running demo. */
  static async connect(directory: string): Promise<DemoClient> {
    const url = /server: "?([^"\s]+)/.exec(await readDemoFile(directory, "kubeconfig"))?.[1];
    if (url === undefined) throw new Error(`${directory}/kubeconfig has no server. Restart the demo.`);
    return new DemoClient(url);
  }

  /**
   * Sends a request and returns the response body.
   *
   * @throws {ApiError} If the server rejects the request.
   */
  async request<T>(
    method: string,
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<T> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await fetch(this.url + path, {
      method,
      headers: { "content-type": type, ...headers },
      body: JSON.stringify(body),
    });
    const json = await response.json();
    if (!response.ok) throw new ApiError(response.status, json.reason, json.message);
    return json;
  }

  /** Yields an event for each object of a collection and then for each change, as a line of JSON. */
  async *watch(path: string, signal: AbortSignal | null = null): AsyncIterable<string> {
    const url = new URL(this.url + path);
    url.searchParams.set("watch", "true");
    const response = await fetch(url, { signal });
    if (!response.ok) throw new Error((await response.json()).message);
    yield* lines(response.body!, "watch");
  }
}
