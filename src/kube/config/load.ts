/**
 * Loads the cluster connection settings from a kubeconfig or the pod's service account.
 *
 * @module
 */
import { type Cluster, KubeConfig, type User } from "@kubernetes/client-node";
import { hostOf, isPermitted } from "../../util/address.ts";
import type { Clock } from "../../util/clock.ts";
import { ConfigError, readText, type TlsMaterial } from "./files.ts";
import { type Credentials, fileToken, pluginCredentials, staticCredentials } from "./credentials.ts";
import { readKubeconfig } from "./kubeconfig.ts";

export { ConfigError, type TlsMaterial } from "./files.ts";

/**
 * Mount path of a pod's service account
 * (https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/).
 */
export const SERVICE_ACCOUNT_DIR = "/var/run/secrets/kubernetes.io/serviceaccount";

/** The name under which the Helm chart makes the operator reach the API server. */
export const API_SERVICE_HOST = "kubernetes.default.svc";
const API_SERVICE = `${API_SERVICE_HOST}:443`;

/** The connection settings for one cluster. */
export interface ClusterConfig {
  /** Origin of the settings, for logs: `service account` or `kubeconfig FILE, context NAME`. */
  readonly source: string;
  /** Base URL of the API server, without a trailing slash. */
  readonly server: string;
  /** Namespace of the service account or context. */
  readonly namespace: string | undefined;
  readonly inCluster: boolean;
  readonly proxyUrl: string | undefined;
  /**
   * Whether the kubeconfig sets `insecure-skip-tls-verify`. The operator cannot apply the setting, because
   * Deno disables verification only through its `--unsafely-ignore-certificate-errors` flag. The operator
   * logs a warning at startup, and names that flag in TLS errors.
   */
  readonly skipTlsVerify: boolean;
  /** Reads the CA and client certificate. The result is not cached, because the files can rotate. */
  readTls(): Promise<TlsMaterial>;
  readonly credentials: Credentials;
}

/** Options for {@linkcode loadClusterConfig}. */
export interface LoadConfigOptions {
  readonly clock: Clock;
  /** Value of `--kubeconfig`: one or more paths separated by `:`. */
  readonly kubeconfig?: string | undefined;
  /** `--context`: a context of the kubeconfig. @default its `current-context` */
  readonly context?: string | undefined;
  /** Reads an environment variable. @default Deno.env.get */
  readonly env?: (name: string) => string | undefined;
  /** Directory of the service account files. @default "/var/run/secrets/kubernetes.io/serviceaccount" */
  readonly serviceAccountDir?: string;
}

/**
 * Loads the first of: `--kubeconfig`, `KUBECONFIG`, the pod's service account and `~/.kube/config`.
 * @throws {ConfigError} If there is no configuration or it is invalid.
 */
export async function loadClusterConfig(options: LoadConfigOptions): Promise<ClusterConfig> {
  const env = options.env ?? ((name: string) => Deno.env.get(name));
  const explicit = options.kubeconfig?.trim();
  if (explicit) return await fromKubeconfig(explicit, "--kubeconfig", options);
  const variable = env("KUBECONFIG")?.trim();
  if (variable) return await fromKubeconfig(variable, "KUBECONFIG", options);
  const host = env("KUBERNETES_SERVICE_HOST");
  if (host && options.context) {
    throw new ConfigError(
      "--context cannot be used with the pod's service account. Remove it, or set --kubeconfig or KUBECONFIG",
    );
  }
  if (host) return await fromServiceAccount(host, env("KUBERNETES_SERVICE_PORT") ?? "443", options);
  const home = env("HOME");
  const defaultFile = `${home}/.kube/config`;
  if (home && await exists(defaultFile)) {
    return await fromKubeconfig(defaultFile, "the home directory", options);
  }
  throw new ConfigError(
    "No Kubernetes configuration found. Create ~/.kube/config, or set --kubeconfig or KUBECONFIG. " +
      "To try the operator without a cluster, run: deno task demo",
  );
}

/**
 * Returns whether a file exists. An inaccessible file counts as existing, so that reading it reports the real
 * problem.
 */
function exists(file: string): Promise<boolean> {
  return Deno.stat(file).then(() => true, (error) => !(error instanceof Deno.errors.NotFound));
}

async function fromServiceAccount(
  host: string,
  port: string,
  options: LoadConfigOptions,
): Promise<ClusterConfig> {
  const dir = options.serviceAccountDir ?? SERVICE_ACCOUNT_DIR;
  const tokenFile = `${dir}/token`, caFile = `${dir}/ca.crt`;
  const what = "Cannot read the pod's service account";
  await readText(what, tokenFile);
  const namespace = await readText(what, `${dir}/namespace`).then((text) => text.trim(), () => undefined);
  const readTls = async () => ({ caCerts: [certificates(await readText(what, caFile), caFile)] });
  await readTls();
  // The chart cannot list the cluster's IP address in --allow-net, so it lists the Service's name.
  const address = hostOf({ hostname: host, port: Number(port) });
  return {
    source: "service account",
    server: `https://${[address, API_SERVICE].find(isPermitted) ?? address}`,
    namespace: namespace || undefined,
    inCluster: true,
    proxyUrl: undefined,
    skipTlsVerify: false,
    readTls,
    credentials: fileToken(tokenFile, options.clock),
  };
}

async function fromKubeconfig(
  paths: string,
  origin: string,
  options: LoadConfigOptions,
): Promise<ClusterConfig> {
  const { config, file } = await readKubeconfig(paths, origin);
  const where = `the kubeconfig ${file}`;
  const unusable = (why: string) => new ConfigError(`Cannot use ${where}: ${why}`);
  const name = options.context ?? config.getCurrentContext();
  const known = config.getContexts().map((c) => `"${c.name}"`).join(", ") || "none";
  if (!name) throw unusable(`it has no current-context. Set --context (available: ${known})`);
  const context = config.getContextObject(name);
  if (!context) throw unusable(`it has no context "${name}". Set --context (available: ${known})`);
  config.setCurrentContext(name);
  const dangling = (what: string) => unusable(`context "${name}" refers to ${what}, which is not defined`);
  const cluster = config.getCluster(context.cluster);
  if (!cluster) throw dangling(`cluster "${context.cluster}"`);
  const user = context.user ? config.getUser(context.user) : null;
  if (context.user && !user) throw dangling(`user "${context.user}"`);
  if (!/^https?:\/\/[^/]/.test(cluster.server)) {
    throw unusable(`server "${cluster.server}" of cluster "${cluster.name}" is not an http or https URL`);
  }
  if (cluster.tlsServerName) {
    const fix = "use a server URL that matches the certificate";
    throw unusable(`tls-server-name of cluster "${cluster.name}" is not supported; ${fix}`);
  }
  const readTls = () => kubeconfigTls(where, cluster, user);
  await readTls();
  return {
    source: `kubeconfig ${file}, context ${name}`,
    server: cluster.server.replace(/\/+$/, ""),
    namespace: context.namespace,
    inCluster: false,
    proxyUrl: cluster.proxyUrl || undefined,
    skipTlsVerify: cluster.skipTLSVerify && /^https:/i.test(cluster.server),
    readTls,
    credentials: userCredentials(config, cluster, user, options.clock),
  };
}

async function kubeconfigTls(where: string, cluster: Cluster, user: User | null): Promise<TlsMaterial> {
  const pem = async (field: string, data: string | undefined, file: string | undefined) => {
    if (file) return await readText(`Cannot read ${field} of ${where}`, file);
    return data ? decodeBase64(data, `Cannot read ${field} of ${where}`) : undefined;
  };
  const ca = await pem("certificate-authority", cluster.caData, cluster.caFile);
  const cert = await pem("client-certificate", user?.certData, user?.certFile);
  const key = await pem("client-key", user?.keyData, user?.keyFile);
  if ((cert === undefined) !== (key === undefined)) {
    throw new ConfigError(
      `Cannot use ${where}: user "${user?.name}" needs client-certificate and client-key together`,
    );
  }
  return {
    ...(ca === undefined
      ? {}
      : { caCerts: [certificates(ca, cluster.caFile ?? `certificate-authority-data of ${where}`)] }),
    ...(cert === undefined || key === undefined ? {} : {
      cert: certificates(cert, user?.certFile ?? `client-certificate-data of ${where}`),
      key,
    }),
  };
}

function userCredentials(config: KubeConfig, cluster: Cluster, user: User | null, clock: Clock): Credentials {
  if (!user) return staticCredentials({});
  const impersonate: Record<string, string> = user.impersonateUser
    ? { "Impersonate-User": user.impersonateUser }
    : {};
  const tokenFile = user.authProvider?.name === "tokenFile" ? user.authProvider.config?.tokenFile : undefined;
  if (typeof tokenFile === "string") return fileToken(tokenFile, clock, impersonate); // takes precedence over token, as in client-go
  if (user.token) return staticCredentials({ ...impersonate, Authorization: `Bearer ${user.token.trim()}` });
  if (user.exec || user.authProvider) return pluginCredentials(config, cluster, user, clock, impersonate);
  if (user.username) {
    const bytes = new TextEncoder().encode(`${user.username}:${user.password ?? ""}`);
    return staticCredentials({ ...impersonate, Authorization: `Basic ${bytes.toBase64()}` });
  }
  return staticCredentials(impersonate);
}

/** Checks for a PEM certificate. Deno silently accepts an invalid CA and then fails every handshake. */
function certificates(pem: string, from: string): string {
  if (!pem.includes("-----BEGIN CERTIFICATE-----")) {
    throw new ConfigError(
      `Cannot load a certificate for the Kubernetes API: "${from}" does not contain a PEM certificate`,
    );
  }
  return pem;
}

function decodeBase64(data: string, action: string): string {
  try {
    return atob(data.replaceAll(/\s+/g, ""));
  } catch (cause) {
    throw new ConfigError(`${action}: the data is not base64`, { cause });
  }
}
