/**
 * Exchanges the operator's web identity token for a role's temporary keys, at the Security Token Service (STS).
 *
 * The token opens every role that trusts the operator. So only the operator's environment says where STS is, and which
 * certificates it may have. A class's Secret supplies nothing but the role's ARN.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { AssumeRoleWithWebIdentityCommand, STSClient } from "@aws-sdk/client-sts";
import { type AwsKeys, Call } from "../../providers/aws/call.ts";
import { asProviderError } from "../../providers/aws/errors.ts";
import { createHandler } from "../../providers/aws/handler.ts";
import { SDK_SETTINGS } from "../../providers/aws/sdk_settings.ts";
import { readConfigFile } from "../../providers/files.ts";
import { InvalidResponseError } from "../../providers/response_body.ts";
import type { ProviderError } from "../../providers/provider.ts";
import { connectionFailure, createTransport } from "../../providers/transport.ts";
import type { Clock } from "../../util/clock.ts";
import { isObject, tryParseJson } from "../../util/json.ts";
import { messageOf } from "../../util/text.ts";
import { withDeadline } from "../../util/wait.ts";
import { BucketError, type Environment } from "../bucket.ts";
import { retryBriefly } from "../store/retry.ts";
import { pathTooLong } from "./session_policy.ts";

/** It includes the retries, and leaves time for the request to the bucket that waits for the keys. */
const DEADLINE_MS = 8_000;
const GUIDE = "docs/tasks/administrator/set-up-backups.md#use-a-role-instead-of-keys";

/** The codes with which STS refuses a request's parameters. Any other error may be transient, even a refused token. */
const LASTING_CODES = ["ValidationError", "PackedPolicyTooLarge"];
const TOKEN_CODES = ["InvalidIdentityToken", "ExpiredToken", "IDPRejectedClaim"];

/** What to ask STS for. `policy` limits the keys to a part of the role's permissions. */
export interface SessionRequest {
  readonly roleArn: string;
  /** Appears in the account's audit log. */
  readonly name: string;
  readonly hours: number;
  readonly policy?: string;
}

/** Temporary keys, and how long they last from the time of the response, in milliseconds. */
export interface Session {
  readonly keys: AwsKeys;
  readonly lastsMs: number;
}

/** STS has refused the token, the role or the session's length. Repeating the request does not help. */
export class RefusedError extends BucketError {
  constructor(message: string, readonly isAboutToken: boolean) {
    super("unavailable", message);
  }
}

/** The STS that the operator's environment names. */
export class Sts {
  readonly #tokenFile: string;
  readonly #region: string;
  readonly #url: URL;

  /** Throws if the environment has no token, or an invalid address. */
  constructor(env: Environment, private readonly clock: Clock) {
    const tokenFile = env("AWS_WEB_IDENTITY_TOKEN_FILE");
    if (!tokenFile) {
      throw new Error(
        "The Secret of spec.backups has AWS_ROLE_ARN, but the operator has no token for it. " +
          "An administrator must set the Helm value webIdentity.enabled, or the variable AWS_WEB_IDENTITY_TOKEN_FILE.",
      );
    }
    this.#tokenFile = tokenFile;
    this.#region = env("AWS_REGION") || env("AWS_DEFAULT_REGION") || "us-east-1";
    const domain = this.#region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
    const url = URL.parse(env("AWS_ENDPOINT_URL_STS") || `https://sts.${this.#region}.${domain}`);
    if (url === null || !["http:", "https:"].includes(url.protocol)) {
      throw new Error(
        "The operator's AWS_ENDPOINT_URL_STS is invalid. Set it to a URL such as https://sts.example.com.",
      );
    }
    this.#url = url;
  }

  /** Begins a session. Rejects with a {@linkcode BucketError}. */
  async assume(request: SessionRequest): Promise<Session> {
    const { clock } = this;
    const token = await this.#readToken();
    const classify = (error: unknown) =>
      asProviderError(new Call("info", new AbortController().signal), error, clock.now()) as ProviderError;
    const isTransient = (error: unknown) => !LASTING_CODES.includes(classify(error).code ?? "");
    try {
      return await withDeadline(
        { clock, ms: DEADLINE_MS, action: "A request to STS" },
        (signal) => retryBriefly(clock)(() => this.#send(request, token, signal), isTransient),
      );
    } catch (error) {
      throw this.#explain(error, classify(error), token);
    }
  }

  /** The kubelet replaces the token before it expires, so it is never cached. */
  async #readToken(): Promise<string> {
    try {
      return (await readConfigFile(this.#tokenFile, "The operator's token", { clock: this.clock })).trim();
    } catch (cause) {
      const fix = "An administrator must check AWS_WEB_IDENTITY_TOKEN_FILE and the Helm value allowRead.";
      throw new BucketError("unavailable", `${messageOf(cause)}. ${fix}`, { cause });
    }
  }

  async #send(
    { roleArn, name, hours, policy }: SessionRequest,
    token: string,
    signal: AbortSignal,
  ): Promise<Session> {
    const client = new STSClient({
      ...SDK_SETTINGS,
      endpoint: this.#url.href,
      region: this.#region,
      requestHandler: createHandler(createTransport(fetch), undefined, new Call("info", signal)) as never,
    });
    const command = new AssumeRoleWithWebIdentityCommand({
      RoleArn: roleArn,
      RoleSessionName: name,
      WebIdentityToken: token,
      DurationSeconds: hours * 3_600,
      Policy: policy,
    });
    const { AccessKeyId, SecretAccessKey, SessionToken, Expiration } =
      (await client.send(command)).Credentials ?? {};
    if (!AccessKeyId || !SecretAccessKey || !SessionToken || !Expiration) {
      throw new InvalidResponseError("the response has no keys");
    }
    return {
      keys: { accessKeyId: AccessKeyId, secretAccessKey: SecretAccessKey, sessionToken: SessionToken },
      // Another server than AWS can grant less than it was asked for.
      lastsMs: Math.min(hours * 3_600_000, Expiration.getTime() - this.clock.now()),
    };
  }

  /** The server's own text is left out, because it can quote the token, and can differ on each attempt. */
  #explain(
    error: unknown,
    { errorClass, code }: ProviderError,
    token: string,
  ): BucketError {
    const sts = `STS at ${this.#url.host}`;
    if (error instanceof Deno.errors.NotCapable) {
      const fix = "An administrator must add its host and port to the Helm value allowNet.";
      return new BucketError("unavailable", `The operator may not connect to ${sts}. ${fix}`);
    }
    // The session policy names the backup's path, so a long path makes it too large (see `session_policy.ts`).
    if (code === "PackedPolicyTooLarge") return pathTooLong();
    // An error without a code comes from something else than STS, such as a proxy.
    if (code !== undefined && ["unauthorized", "rejected"].includes(errorClass)) {
      return new RefusedError(
        `${sts} refused the role in AWS_ROLE_ARN (${code}). ` +
          `An administrator must check that it exists and trusts ${identityIn(token)}. See ${GUIDE}`,
        TOKEN_CODES.includes(code),
      );
    }
    const why = connectionFailure(error) ?? code ?? "HTTP error";
    return new BucketError(
      "unavailable",
      `The operator got no keys for the bucket from ${sts} (${why}). ` +
        "An administrator must check that server, its certificate, any proxy or NetworkPolicy, and the operator's AWS_ENDPOINT_URL_STS.",
    );
  }
}

/** Describes a token by the claims that a trust policy names. None of them is secret. */
function identityIn(token: string): string {
  const claims = tryParseJson(Buffer.from(token.split(".")[1] ?? "", "base64url").toString());
  if (!isObject(claims)) return "the token in AWS_WEB_IDENTITY_TOKEN_FILE, which is not a JWT";
  return `the issuer ${claims.iss}, with the subject ${claims.sub} and the audience ${claims.aud}`;
}
