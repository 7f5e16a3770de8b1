/**
 * Finds out whether the proxy in a server's `clientEndpoint` has stopped.
 *
 * A network policy or `--allow-net` may keep the operator from a proxy that applications can reach. A failure
 * therefore counts only if the proxy has answered this process before.
 *
 * @module
 */
import { type DeadlineOptions, withDeadline } from "../../util/wait.ts";

/** Resolves if something answers at the address. It must send no credentials. */
export type Knock = (address: { host: string; port: number }, signal: AbortSignal) => Promise<unknown>;

/** The result of the check for one server. */
export class EndpointCheck {
  #state: "unknown" | "up" | "down" = "unknown";
  #running: Promise<unknown> | undefined;

  /** Without an `endpoint` (`host:port`), nothing is checked. */
  constructor(private readonly endpoint: string | undefined, private readonly knock: Knock | undefined) {}

  /** Whether the proxy has answered once, and did not at the last check. */
  get down(): boolean {
    return this.#state === "down";
  }

  /** Checks again. It waits only if the proxy was up, because an unreachable proxy may hang at every check. */
  async run(deadline: Omit<DeadlineOptions, "action">): Promise<void> {
    const { endpoint, knock } = this;
    if (endpoint === undefined || knock === undefined) return;
    const { hostname, port } = new URL(`tcp://${endpoint}`);
    const address = { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) };
    this.#running ??= withDeadline({ ...deadline, action: "Connecting" }, (signal) => knock(address, signal))
      .then(() => this.#state = "up", () => {
        if (this.#state === "up") this.#state = "down";
      })
      .finally(() => this.#running = undefined);
    if (this.#state === "up") await this.#running;
  }
}
