/**
 * The flags that configure the operator's HTTP server.
 *
 * @module
 */
import type { ListenAddress } from "../../util/address.ts";
import type { KeyPairFiles } from "../../dashboard/server/certificate.ts";
import type { Flag } from "./flag.ts";
import { listenAddress } from "./values.ts";

/** Options of the operator's HTTP server. */
export interface HttpOptions {
  readonly listen: ListenAddress;
  /** Whether local clients can read the dashboard and its API. */
  readonly dashboard: boolean;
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
    description:
      "how to authenticate requests for /metrics: none admits everyone, and kubernetes requires a bearer token that RBAC allows to get that path",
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

/** Combines `--tls-cert-file` and `--tls-key-file`. Throws if only one of them is set. */
export function toKeyPairFiles(certFile?: string, keyFile?: string): KeyPairFiles | undefined {
  if (certFile !== undefined && keyFile !== undefined) return { certFile, keyFile };
  if (certFile !== undefined) throw new Error("--tls-cert-file requires --tls-key-file");
  if (keyFile !== undefined) throw new Error("--tls-key-file requires --tls-cert-file");
  return undefined;
}
