import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { ManualClock } from "../../support/manual_clock.ts";
import { CALL, createRequest, failure } from "../../support/provider_calls.ts";
import { cleanEnv, denoFlags } from "../../support/subprocess.ts";
import { awsError, described, KEYS, ok, stubRds, type StubRequest } from "./aws_rds_stub.ts";

const ROLE = "arn:aws:iam::123456789012:role/operator";

const keyId = ({ headers }: Pick<StubRequest, "headers">) =>
  /Credential=([^/]+)\//.exec(headers.get("authorization") ?? "")?.[1];
const envOf = (values: Record<string, string>) => (name: string) => values[name];

const sts = (action: string, id: string, expires: string) =>
  ok(
    action,
    `<Credentials><AccessKeyId>${id}</AccessKeyId><SecretAccessKey>s-${id}</SecretAccessKey>` +
      `<SessionToken>t-${id}</SessionToken><Expiration>${expires}</Expiration></Credentials>`,
  );

function tempFile(content: string) {
  const path = Deno.makeTempFileSync();
  Deno.writeTextFileSync(path, content);
  return { path, [Symbol.dispose]: () => Deno.removeSync(path) };
}

/** Creates a provider without a class Secret. STS issues the keys ROLE1, ROLE2 and so on, valid for an hour. */
function setUp(options: Parameters<typeof stubRds>[1]) {
  const clock = new ManualClock();
  // The SDK compares expirations with the real time.
  const start = Date.now() - clock.monotonic();
  clock.now = () => start + clock.monotonic();
  const errors: Response[] = [];
  let issued = 0;
  const { provider, requests } = stubRds(({ action }) => {
    if (errors.length > 0) return errors.shift()!;
    if (!action.startsWith("AssumeRole")) return described();
    return sts(action, `ROLE${++issued}`, new Date(clock.now() + 3_600_000).toISOString());
  }, { clock, credentials: undefined, ...options });

  /** Makes a call and returns the key that signed it. */
  async function signingKey() {
    await provider.list({ ...CALL, tags: {} });
    return keyId(requests.at(-1)!);
  }

  /** Makes a call that must fail as unauthorized, optionally with an AWS error, and returns the message. */
  async function unauthorized(response?: Response) {
    if (response) errors.push(response);
    const { errorClass, message } = await failure(signingKey());
    assertEquals(errorClass, "unauthorized");
    return message;
  }
  return { clock, requests, signingKey, unauthorized };
}

Deno.test("each call uses the current keys of the class's Secret", async () => {
  let id = "";
  const { signingKey } = setUp({
    credentials: () => Promise.resolve({ ...KEYS, AWS_ACCESS_KEY_ID: `${id}\n` }),
  });
  for (id of ["ONE", "TWO"]) assertEquals(await signingKey(), id);
});

Deno.test("a class with a broken Secret never falls back to the pod's identity", async () => {
  using token = tempFile("the-token");
  const env = envOf({ ...KEYS, AWS_WEB_IDENTITY_TOKEN_FILE: token.path, AWS_ROLE_ARN: ROLE });
  const secrets = {
    AWS_ACCESS_KEY_ID: () => Promise.resolve({}),
    AWS_SECRET_ACCESS_KEY: () => Promise.resolve({ ...KEYS, AWS_SECRET_ACCESS_KEY: "two words" }),
    deleted: () => Promise.reject(new Error("deleted")),
  };
  for (const [mention, credentials] of Object.entries(secrets)) {
    for (const parameters of [{}, { assumeRoleArn: ROLE }]) {
      const { requests, unauthorized } = setUp({ credentials, env, parameters });
      assertStringIncludes(await unauthorized(), mention);
      assertEquals(requests, []);
    }
  }
});

Deno.test("keys can come from the environment, and the error for no credentials names the field", async () => {
  const { requests, signingKey } = setUp({ env: envOf({ ...KEYS, AWS_SESSION_TOKEN: "token" }) });
  assertEquals([await signingKey(), requests[0]!.headers.get("x-amz-security-token")], ["AKIATEST", "token"]);
  assertStringIncludes(await setUp({}).unauthorized(), "credentialsSecretRef");
});

Deno.test("a web identity token is redacted from errors, and its keys are renewed before they expire", async () => {
  using token = tempFile("the-token\n");
  const env = envOf({ AWS_WEB_IDENTITY_TOKEN_FILE: token.path, AWS_ROLE_ARN: ROLE });
  const { clock, requests, signingKey, unauthorized } = setUp({ env });
  for (const code of ["InvalidIdentityToken", "AccessDenied", "ValidationError"]) {
    const message = await unauthorized(awsError(400, code, "Token the-token is invalid"));
    assert(message.includes(code) && !message.includes("the-token"), message);
  }
  const { parameters, headers } = requests[0]!;
  assertEquals(headers.get("authorization"), null);
  assertEquals([parameters.get("WebIdentityToken"), parameters.get("RoleArn")], ["the-token", ROLE]);
  for (const [minutes, key] of [[0, "ROLE1"], [50, "ROLE1"], [6, "ROLE2"]] as const) {
    await clock.advance(minutes * 60_000);
    assertEquals(await signingKey(), key);
  }
});

Deno.test("the Pod Identity token is not sent to an arbitrary HTTP host", async () => {
  const { unauthorized } = setUp({
    env: envOf({ AWS_CONTAINER_CREDENTIALS_FULL_URI: "http://evil.example/" }),
  });
  assertStringIncludes(await unauthorized(), "169.254.170.23");
});

Deno.test("an assumed role is cached until AWS rejects its keys", async () => {
  const parameters = { assumeRoleArn: ROLE, assumeRoleExternalId: "shared" };
  const { requests, signingKey, unauthorized } = setUp({
    credentials: () => Promise.resolve(KEYS),
    parameters,
  });
  assertEquals([await signingKey(), await signingKey()], ["ROLE1", "ROLE1"]);
  assertEquals([keyId(requests[0]!), requests[0]!.parameters.get("ExternalId")], ["AKIATEST", "shared"]);
  await unauthorized(awsError(403, "ExpiredToken"));
  assertEquals(await signingKey(), "ROLE2");
});

Deno.test("a failure to assume a role names the role and never makes a create unknown", async () => {
  const cases: readonly [Response, string][] = [
    [awsError(403, "AccessDenied"), "unauthorized"],
    [awsError(400, "ValidationError"), "unauthorized"],
    [awsError(400, "Throttling"), "throttled"],
    [awsError(500, "InternalFailure"), "retryable"],
    [new Response("<html></html>"), "retryable"],
    [new Response(ok("AssumeRole")), "retryable"],
  ];
  for (const [response, expected] of cases) {
    const { provider } = stubRds(() => response, { parameters: { assumeRoleArn: ROLE } });
    const error = await failure(provider.create(createRequest(), CALL));
    assertEquals(error.errorClass, expected);
    assertStringIncludes(error.message, ROLE);
  }
});

Deno.test("every credential source works with the image's permissions", async () => {
  const Expiration = "2126-01-01T00:00:00Z";
  const signers: unknown[] = [];
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    if (request.headers.get("authorization") === "the-token") {
      return Response.json({ AccessKeyId: "POD", SecretAccessKey: "s", Token: "t", Expiration });
    }
    const action = new URLSearchParams(await request.text()).get("Action") ?? "";
    if (action.startsWith("AssumeRole")) return new Response(sts(action, action, Expiration));
    signers.push(keyId(request));
    return new Response(described());
  });
  const url = `http://127.0.0.1:${server.addr.port}`;
  using token = tempFile("the-token");
  // Credential sources, from lowest to highest precedence.
  const sources = {
    POD: {
      env: { AWS_CONTAINER_CREDENTIALS_FULL_URI: url, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: token.path },
    },
    AssumeRoleWithWebIdentity: { env: { AWS_WEB_IDENTITY_TOKEN_FILE: token.path, AWS_ROLE_ARN: ROLE } },
    AKIATEST: { env: KEYS },
    AssumeRole: { assumeRoleArn: ROLE },
  };
  using script = tempFile(`
    import { createProvider } from "${import.meta.resolve("../../../src/providers/index.ts")}";
    import { systemClock as clock } from "${import.meta.resolve("../../../src/util/clock.ts")}";
    for (const { env = {}, ...extra } of ${JSON.stringify(Object.values(sources))}) {
      for (const [name, value] of Object.entries(env)) Deno.env.set(name, value);
      const parameters = { endpointUrl: "${url}", ...extra };
      const provider = createProvider({ provider: "aws-rds", parameters }, { clock });
      await provider.list({ signal: new AbortController().signal, tags: {} });
    }`);
  const flags = denoFlags([
    "--allow-net=127.0.0.1",
    "--allow-env=AWS_*,HOME",
    "--ignore-env",
    `--allow-read=${token.path}`,
    `--config=${fileURLToPath(new URL("../../../deno.json", import.meta.url))}`,
  ]);
  const { stderr } = await new Deno.Command(Deno.execPath(), {
    args: [...flags, "--ext=js", script.path],
    env: cleanEnv({ AWS_REGION: "eu-west-1" }),
    clearEnv: true,
  }).output();
  assertEquals([signers, new TextDecoder().decode(stderr)], [Object.keys(sources), ""]);
});
