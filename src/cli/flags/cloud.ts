/**
 * The flags of the `cloud` command. Its admin API changes all other settings.
 *
 * @module
 */
import type { ListenAddress } from "../../util/address.ts";
import type { Flag } from "./flag.ts";
import { durationBetween, integerBetween, listenAddress } from "./values.ts";

/** Options of the `cloud` command. */
export interface CloudOptions {
  readonly listen: ListenAddress;
  /** Overrides the default, and the setting in the state file. */
  readonly provisionMs?: number | undefined;
  /** Makes the simulation repeatable. */
  readonly seed?: number | undefined;
  readonly state?: string | undefined;
  /** A file with one accepted bearer token per line. Without it, requests are not authenticated. */
  readonly tokenFile?: string | undefined;
  /** Whether to serve the `/admin/` API, which injects faults and edits databases directly. */
  readonly admin: boolean;
}

/** The flags of `cloud`. */
export const CLOUD_FLAGS: readonly Flag[] = [
  {
    name: "listen",
    value: "host:port",
    default: "127.0.0.1:8081",
    parse: listenAddress,
    description: "address to listen on; port 0 selects a free port",
  },
  {
    name: "provision-time",
    key: "provisionMs",
    value: "duration",
    parse: durationBetween("0s", "24h"),
    description: "time to create a database (default: 5s, or the setting in --state)",
  },
  {
    name: "seed",
    value: "number",
    parse: integerBetween(0, 2 ** 32 - 1),
    description: "random seed, for repeatable runs",
  },
  {
    name: "state",
    value: "file",
    description: "file that keeps the databases and settings across restarts (default: nothing is kept)",
  },
  {
    name: "token-file",
    value: "file",
    description: "file with the accepted bearer tokens, one per line; read on every request",
  },
  {
    name: "admin",
    default: "true",
    description: "serve the /admin/ API for settings, request logs, fault injection and manual changes",
  },
];
