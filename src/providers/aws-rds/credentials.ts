/**
 * Selects and caches AWS credentials.
 *
 * Only the first configured source is used: the class's Secret, environment variables,
 * web identity (IRSA) or EKS Pod Identity. The SDK's default credential chain is avoided because it tries the
 * next source after an error. A class with invalid keys could then act with the IAM role of the pod or node.
 *
 * @module
 */
import { getDefaultRoleAssumerWithWebIdentity, type STSClientConfig } from "@aws-sdk/client-sts";
import { fromHttp, fromTemporaryCredentials, fromWebToken } from "@aws-sdk/credential-providers";
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { printable } from "../classify.ts";
import { readConfigFile } from "../files.ts";
import { noCredentials, ProviderError } from "../provider.ts";
import { type AwsKeys, Call } from "../aws/call.ts";
import { asProviderError } from "../aws/errors.ts";
import type { RdsParameters } from "./parameters.ts";

/** How long credentials without an expiration are cached. */
const CACHE_MS = 60_000;
/** How long before their expiration temporary credentials are renewed. */
const RENEW_MS = 300_000;
const SESSION_NAME = "externaldatabase-operator";

/** Options for {@linkcode CredentialCache}. */
export interface CredentialOptions {
  readonly clock: Clock;
  readonly parameters: RdsParameters;
  /** Returns the current data of the class's Secret. No other source is used, unless its only key is `ca.crt`. */
  readonly credentials?: (() => Promise<Readonly<Record<string, string>>>) | undefined;
  readonly env: (name: string) => string | undefined;
}

/** Supplies the credentials for each call. */
export class CredentialCache {
  /** The `ca.crt` of the class's Secret at the last {@linkcode get}. */
  caCert: string | undefined;
  #cached: { keys: AwsKeys; secret: AwsKeys | undefined; at: number } | undefined;

  constructor(
    private readonly options: CredentialOptions,
    private readonly stsConfig: (call: Call) => STSClientConfig,
  ) {}

  /** Returns the current credentials. The same object is returned until they change. */
  async get(signal: AbortSignal): Promise<AwsKeys> {
    try {
      const data = await this.options.credentials?.();
      this.caCert = data?.["ca.crt"]?.trim() ? data["ca.crt"] : undefined;
      const secret = data === undefined || Object.keys(data).join() === "ca.crt"
        ? undefined
        : staticKeys("the class's Secret", (name) => data[name] ?? data[name.toLowerCase()]);
      const cached = this.#cached;
      if (cached && sameKeys(cached.secret, secret) && this.#isFresh(cached)) return cached.keys;

      const loaded = await this.#assumeRole(secret ?? await this.#operatorKeys(signal), signal);
      const keys = cached && sameKeys(cached.keys, loaded) ? cached.keys : loaded;
      this.#cached = { keys, secret, at: this.options.clock.monotonic() };
      return keys;
    } catch (cause) {
      if (cause instanceof ProviderError || signal.aborted) throw cause;
      throw noCredentials(cause);
    }
  }

  /** Discards credentials that AWS rejected, so that the next call reloads them. */
  invalidate(keys: AwsKeys | undefined): void {
    if (this.#cached?.keys === keys) this.#cached = undefined;
  }

  #isFresh({ keys, at }: { keys: AwsKeys; at: number }): boolean {
    const { clock } = this.options;
    return clock.monotonic() - at < CACHE_MS || clock.now() < (keys.expiration?.getTime() ?? 0) - RENEW_MS;
  }

  async #operatorKeys(signal: AbortSignal): Promise<AwsKeys> {
    const { env } = this.options;
    if (env("AWS_ACCESS_KEY_ID")) return staticKeys("the environment", env);

    const [tokenFile, roleArn] = [env("AWS_WEB_IDENTITY_TOKEN_FILE"), env("AWS_ROLE_ARN")];
    if (tokenFile && roleArn) {
      // Read the token here instead of using `fromTokenFile`, so that it can be redacted from errors.
      const subject = `the token file "${tokenFile}"`;
      const webIdentityToken = (await readConfigFile(tokenFile, subject, this.options, signal)).trim();
      const call = new Call("info", signal, undefined, [webIdentityToken]);
      const roleSessionName = env("AWS_ROLE_SESSION_NAME") || SESSION_NAME;
      // Supply the function that calls STS. Otherwise the AWS SDK loads it with a dynamic import, which does not
      // work in the bundled code of the container image.
      const roleAssumerWithWebIdentity = getDefaultRoleAssumerWithWebIdentity(this.stsConfig(call));
      const load = fromWebToken({ roleArn, roleSessionName, webIdentityToken, roleAssumerWithWebIdentity });
      return await load().catch((error: unknown) => this.#stsFailed(call, roleArn, error));
    }

    const agent = env("AWS_CONTAINER_CREDENTIALS_FULL_URI");
    if (!agent) {
      throw new Error(
        "No AWS credentials are configured. Give the pod an IAM role or set the class's credentialsSecretRef",
      );
    }
    return await fromHttp({
      awsContainerCredentialsFullUri: agent,
      awsContainerAuthorizationTokenFile: env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") ?? "",
      maxRetries: 0,
      timeout: 5_000,
    })().catch((error: unknown) => {
      // Omit the text of JSON syntax errors. It quotes the response, which may contain a secret key.
      const why = error instanceof SyntaxError ? "invalid JSON" : messageOf(error);
      throw new Error(`EKS Pod Identity returned no credentials (${why})`);
    });
  }

  async #assumeRole(keys: AwsKeys, signal: AbortSignal): Promise<AwsKeys> {
    const { assumeRoleArn: RoleArn, assumeRoleExternalId: ExternalId } = this.options.parameters;
    if (RoleArn === undefined) return keys;
    const call = new Call("info", signal);
    call.keys = keys;
    return await fromTemporaryCredentials({
      masterCredentials: keys,
      params: { RoleArn, ExternalId, RoleSessionName: SESSION_NAME },
      clientConfig: this.stsConfig(call),
    })().catch((error: unknown) => this.#stsFailed(call, RoleArn, error));
  }

  /**
   * Throws a {@linkcode ProviderError} for a failure to assume an IAM role. If STS rejected the request, the
   * error is classified as `unauthorized`, because the operator has no usable credentials.
   */
  #stsFailed(call: Call, role: string, error: unknown): never {
    const cause = asProviderError(call, error, this.options.clock.now());
    if (!(cause instanceof ProviderError)) throw cause;
    const { errorClass, message, code, retryAfterMs } = cause;
    throw new ProviderError(
      errorClass === "rejected" ? "unauthorized" : errorClass,
      `The operator cannot assume the role ${printable(role, 200)} (${message})`,
      { code, retryAfterMs, cause },
    );
  }
}

/** Reads `AWS_ACCESS_KEY_ID` and the related variables through `get`. Errors never include their values. */
function staticKeys(source: string, get: (name: string) => string | undefined): AwsKeys {
  const read = (name: string, required = true) => {
    const value = get(name)?.trim() ?? "";
    if (required && value === "") throw new Error(`${name} is missing from ${source}`);
    if (!/^[\x21-\x7e]{0,16384}$/.test(value)) throw new Error(`${name} in ${source} has invalid characters`);
    return value;
  };
  const sessionToken = read("AWS_SESSION_TOKEN", false);
  return {
    accessKeyId: read("AWS_ACCESS_KEY_ID"),
    secretAccessKey: read("AWS_SECRET_ACCESS_KEY"),
    ...(sessionToken === "" ? {} : { sessionToken }),
  };
}

function sameKeys(a: AwsKeys | undefined, b: AwsKeys | undefined): boolean {
  return a?.accessKeyId === b?.accessKeyId && a?.secretAccessKey === b?.secretAccessKey &&
    a?.sessionToken === b?.sessionToken;
}
