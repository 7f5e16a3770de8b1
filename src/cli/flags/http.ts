/**
 * The flags that configure the operator's HTTP server.
 *
 * @module
 */
import type { ListenAddress } from "../../util/address.ts";
import type { KeyPairFiles } from "../../dashboard/server/certificate.ts";
import type { Flag, FlagValues } from "./flag.ts";
import { listenAddress } from "./values.ts";

/** Options of the operator's HTTP server. */
export interface HttpOptions {
  readonly listen: ListenAddress;
  /** Whether local clients can read the dashboard and its API. */
  readonly dashboard: boolean;
  /** How requests for metrics are authenticated. */
  readonly httpAuth: "none" | "kubernetes";
  /** The certificate and key files. Without them, the server uses plain HTTP. */
  readonly tls?: KeyPairFiles | undefined;
}

/** The `--listen` flag, shared by `start` and `demo`. */
export const LISTEN_FLAG: Flag = {
  name: "listen",
  value: "host:port",
  default: "127.0.0.1:8080",
  parse: listenAddress,
  description: "address for health probes, metrics and the dashboard; 0.0.0.0 includes IPv6",
};

/** All HTTP server flags. */
export const HTTP_FLAGS: readonly Flag[] = [
  LISTEN_FLAG,
  {
    name: "dashboard",
    default: "true",
    description: "serve the dashboard and its API to loopback clients; turn it off behind a proxy sidecar",
  },
  {
    name: "http-auth",
    value: "name",
    choices: ["none", "kubernetes"],
    default: "none",
    description: "none: /metrics is open; kubernetes: it needs a token",
  },
  {
    name: "tls-cert-file",
    value: "file",
    description: "PEM certificate chain for HTTPS; reloaded when it changes",
  },
  {
    name: "tls-key-file",
    value: "file",
    description: "PEM private key for --tls-cert-file",
  },
];

/** Converts flag values to options. Throws if only one of the two TLS files is set. */
export function toHttpOptions(values: FlagValues): HttpOptions {
  const certFile = values["tls-cert-file"] as string | undefined;
  const keyFile = values["tls-key-file"] as string | undefined;
  const missing = certFile === undefined ? "tls-cert-file" : "tls-key-file";
  if ((certFile === undefined) !== (keyFile === undefined)) {
    const given = missing === "tls-cert-file" ? "tls-key-file" : "tls-cert-file";
    throw new Error(`--${given} requires --${missing}`);
  }
  return {
    listen: values["listen"] as ListenAddress,
    dashboard: values["dashboard"] === true,
    httpAuth: values["http-auth"] as HttpOptions["httpAuth"],
    tls: certFile === undefined || keyFile === undefined ? undefined : { certFile, keyFile },
  };
}
