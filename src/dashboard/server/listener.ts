/**
 * Keeps `Deno.serve` listening on one address.
 *
 * A running server cannot change its certificate, and stops for good if it fails to accept a connection, for
 * example when file descriptors run out. In both cases, a new server takes over the address.
 *
 * @module
 */
import { isPermitted, type ListenAddress } from "../../util/address.ts";
import type { Clock } from "../../util/clock.ts";
import { pause } from "../../util/wait.ts";
import type { KeyPair } from "./certificate.ts";

/** The pause before a failed server is replaced, in milliseconds. */
export const RELISTEN_MS = 1_000;

/** Options for {@linkcode openListener}. */
export interface ListenerOptions {
  readonly listen: ListenAddress;
  readonly clock: Clock;
  /** Enables TLS. */
  readonly keyPair?: KeyPair | undefined;
  /** Handles a request from the IP address `peer`. */
  readonly handle: (request: Request, peer: string) => Response | Promise<Response>;
  /** Receives the error of a server that stopped or could not be replaced. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** A listening socket. */
export interface Listener {
  readonly address: ListenAddress;
  /** Closes every connection, and serves new ones with a key pair that `readKeyPair` has validated. */
  setCertificate(keyPair: KeyPair): void;
  /** Stops listening and closes every connection. Requests only read, so none needs to finish. */
  close(): Promise<void>;
}

/** Starts listening. Throws if the address is unavailable. */
export function openListener({ listen, clock, keyPair, handle, onError }: ListenerOptions): Listener {
  const closed = new AbortController();
  // Stops the current server. `shutdown()` is not used, because it waits forever for a client that does not read.
  let stop: AbortController | undefined;

  function serve(address: ListenAddress): Deno.HttpServer<Deno.NetAddr> {
    const controller = new AbortController();
    const server = Deno.serve(
      { ...address, ...keyPair, signal: controller.signal, onListen() {} },
      (request, { remoteAddr }) => handle(request, remoteAddr.hostname),
    );
    stop = controller;
    return server;
  }

  async function keepServing(first: Deno.HttpServer): Promise<void> {
    for (let server: Deno.HttpServer | undefined = first; !closed.signal.aborted; server = undefined) {
      try {
        await (server ?? serve(address)).finished;
      } catch (error) {
        stop = undefined; // Aborting a server that has failed raises an uncatchable error.
        onError?.(error);
        await pause(clock, RELISTEN_MS, closed.signal);
      }
    }
  }

  const first = onBothFamilies(listen, serve);
  const address = { hostname: first.addr.hostname, port: first.addr.port };
  const serving = keepServing(first);
  return {
    address,
    setCertificate(next) {
      keyPair = next;
      stop?.abort();
    },
    async close() {
      closed.abort();
      stop?.abort();
      await serving;
    },
  };
}

/**
 * Like Go, treats 0.0.0.0 as every address of both families. Keeps to IPv4 if the kernel has no IPv6, or
 * `--allow-net` does not permit it.
 */
function onBothFamilies<T>({ hostname, port }: ListenAddress, serve: (address: ListenAddress) => T): T {
  if (hostname === "0.0.0.0" && isPermitted(`[::]:${port}`)) {
    try {
      return serve({ hostname: "::", port });
    } catch (error) {
      if (error instanceof Deno.errors.AddrInUse) throw error;
    }
  }
  return serve({ hostname, port });
}
