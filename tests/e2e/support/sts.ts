/**
 * Runs MinIO with a role that trusts a real API server's tokens.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { FILES } from "../../../src/backups/layout.ts";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { NAME, SYSTEM } from "./installed.ts";
import type { Kube } from "./kube.ts";
import { request } from "./namespace.ts";
import { runOrThrow } from "./process.ts";
import { type S3Bucket, startS3 } from "./s3.ts";

export const AUDIENCE = "sts.amazonaws.com";
/** MinIO derives it from the client ID. */
export const ROLE_ARN = `arn:minio:iam:::role/${createHash("sha1").update(AUDIENCE).digest("base64url")}`;
export const ROLE_GUIDE = [
  "docs/tasks/administrator/set-up-backups.md",
  "Use a role instead of keys",
] as const;
const POLICY = "backups";
/** It spares the dump, because MinIO, unlike AWS, would also demand the header on each part of an upload. */
const DENY_UNENCRYPTED = {
  Effect: "Deny",
  Action: "s3:PutObject",
  Resource: ["_probe.age", ...Object.values(FILES)].filter((file) => file !== FILES.dump)
    .map((file) => `arn:aws:s3:::*/${file}`),
  Condition: { Null: { "s3:x-amz-server-side-encryption": "true" } },
};

/** Returns the guide's command that contains `words`. */
export async function roleCommand(words: string): Promise<string> {
  return codeBlocks(await readSection(...ROLE_GUIDE)).find(({ text }) => text.includes(words))!.text;
}

/** Starts a server, as `startS3` does. Its role can do nothing until `allow` is called. */
export async function startS3WithRole(
  stack: AsyncDisposableStack,
  kube: Kube,
  hostname?: string,
  port?: number,
) {
  // The API server publishes both documents only to clients that log in.
  const { body: keys } = await request(kube, "GET", "/openid/v1/jwks");
  const { body: discovery } = await request(kube, "GET", "/.well-known/openid-configuration");
  const issuer = stack.use(Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    ({ url }) =>
      Response.json(url.endsWith("/keys") ? keys : { ...discovery, jwks_uri: new URL("/keys", url) }),
  ));
  const s3 = stack.use(
    await startS3(hostname, port, {
      MINIO_IDENTITY_OPENID_CONFIG_URL: `http://127.0.0.1:${issuer.addr.port}/discovery`,
      MINIO_IDENTITY_OPENID_CLIENT_ID: AUDIENCE,
      MINIO_IDENTITY_OPENID_ROLE_POLICY: POLICY,
    }),
  );
  return {
    ...s3,
    /** Gives the role only these of the guide's policies, with its condition for MinIO. `onlyEncrypted` is a company's own. */
    async allow(
      { name, secret }: S3Bucket,
      ...policies: ("read" | "write" | "onlyEncrypted")[]
    ): Promise<void> {
      const condition = JSON.parse(`{${/`("Condition".*)`/.exec(await readSection(...ROLE_GUIDE))![1]}}`);
      const Statement: object[] = policies.includes("onlyEncrypted") ? [DENY_UNENCRYPTED] : [];
      for (const policy of policies.filter((each) => each !== "onlyEncrypted")) {
        const [document] = /\{"Version".*\}/s.exec(await roleCommand(`--policy-name ${policy}`))!;
        const text = document.replace(/'\$\{?BUCKET.*?'/g, name).replace(/'\$\{?PARTITION.*?'/g, "aws");
        const statements: object[] = JSON.parse(text).Statement;
        Statement.push(...statements.map((each) => ({ ...each, ...condition })));
      }
      const body = JSON.stringify({ Version: "2012-10-17", Statement });
      await runOrThrow("curl", [
        ...["--fail-with-body", "--noproxy", "*", "-X", "PUT", "--data-binary", body],
        ...[
          "--aws-sigv4",
          "aws:amz:us-east-1:s3",
          "-u",
          `${secret.AWS_ACCESS_KEY_ID}:${secret.AWS_SECRET_ACCESS_KEY}`,
        ],
        ...["-H", `x-amz-content-sha256: ${createHash("sha256").update(body).digest("hex")}`],
        `${s3.directEndpoint}/minio/admin/v3/add-canned-policy?name=${POLICY}`,
      ]);
    },
  };
}

/** Returns a new token of a ServiceAccount, by default the operator's. It creates the account if necessary. */
export async function tokenOf(
  kube: Kube,
  { namespace = SYSTEM, name = NAME, audience = AUDIENCE } = {},
): Promise<string> {
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  await request(kube, "POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  await request(kube, "POST", accounts, { metadata: { name } });
  return (await request(kube, "POST", `${accounts}/${name}/token`, { spec: { audiences: [audience] } })).body
    .status.token;
}

/** Starts a proxy for MinIO's STS, which records the requests, and adds the faults and limits that MinIO lacks. */
export function startStsProxy(stack: AsyncDisposableStack, target: string) {
  const sts = {
    url: "",
    requests: [] as URLSearchParams[],
    isDown: false,
    /** The error codes with which the next requests are answered. */
    errors: [] as string[],
    /** The role's maximum session duration, which is enforced as on AWS. */
    maxSeconds: 43_200,
    /** If set, the operator's own keys seem to expire after this time. MinIO's shortest session has 15 minutes. */
    ownLifetimeMs: undefined as number | undefined,
  };
  const server = stack.use(Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (incoming) => {
    const body = new URLSearchParams(await incoming.text());
    sts.requests.push(body);
    if (sts.isDown) return new Response("no healthy upstream", { status: 503 });
    const code = Number(body.get("DurationSeconds")) > sts.maxSeconds
      ? "ValidationError"
      : sts.errors.shift();
    if (code !== undefined) {
      return new Response(`<ErrorResponse><Error><Code>${code}</Code></Error></ErrorResponse>`, {
        status: 400,
      });
    }
    const response = await fetch(target, { method: "POST", body });
    let text = await response.text();
    if (sts.ownLifetimeMs !== undefined && !body.has("Policy")) {
      text = text.replace(/(?<=<Expiration>)[^<]*/, new Date(Date.now() + sts.ownLifetimeMs).toISOString());
    }
    return new Response(text, { status: response.status });
  }));
  sts.url = `http://127.0.0.1:${server.addr.port}`;
  return sts;
}
