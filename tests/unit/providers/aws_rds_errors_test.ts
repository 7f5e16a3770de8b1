import fc from "fast-check";
import { assert, assertEquals } from "@std/assert";
import type { CallVerb } from "../../../src/providers/classify.ts";
import { type DatabaseProvider, ProviderError } from "../../../src/providers/provider.ts";
import { LONG } from "../../support/long.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { CALL, classOf, createRequest, failure } from "../../support/provider_calls.ts";
import { awsError, described, instance, KEYS, ok, stubRds, tagList } from "./aws_rds_stub.ts";
import { withKeyList } from "../../../src/providers/aws-rds/tags.ts";

const PASSWORD = "never-to-be-seen-0123456789";

function call(provider: DatabaseProvider, verb: CallVerb, options = CALL): Promise<unknown> {
  switch (verb) {
    case "info":
      return provider.info(options);
    case "get":
      return provider.get("db-AAAA", options);
    case "list":
      return provider.list({ ...options, tags: {} });
    case "create":
      return provider.create(createRequest({ password: PASSWORD }), options);
    case "modify":
      return provider.logins!.setPassword("db-AAAA", { password: PASSWORD }, options);
    case "delete":
      return provider.delete("db-AAAA", options);
  }
}

/** Returns a function that makes a call and returns its error. The read before a mutation always succeeds. */
function failingWith(
  respond: () => Response | string | Promise<Response>,
  options: Parameters<typeof stubRds>[1] = {},
) {
  let verb: CallVerb = "info";
  const { provider } = stubRds((request) => {
    const before = request.action === "DescribeDBInstances" && (verb === "modify" || verb === "delete");
    return before ? described(instance()) : respond();
  }, options);
  return (of: CallVerb, how = CALL) => {
    verb = of;
    return failure(call(provider, of, how));
  };
}

const MUTATIONS: readonly CallVerb[] = ["create", "modify", "delete"];
const READS: readonly CallVerb[] = ["info", "get", "list"];
const ALL = [...READS, ...MUTATIONS];

Deno.test("AWS errors are classified by code, then by HTTP status", async () => {
  const table: readonly [status: number, code: string, verbs: readonly CallVerb[], expected: string][] = [
    [404, "DBInstanceNotFound", ["get", "modify", "delete"], "absent"],
    [404, "DBInstanceNotFoundFault", ["get"], "absent"],
    [404, "DBInstanceNotFound", ["list", "info", "create"], "retryable"],
    [400, "InvalidDBInstanceState", ["modify"], "busy"],
    [400, "Throttling", ALL, "throttled"],
    [503, "Throttling", ALL, "throttled"],
    [400, "RequestLimitExceeded", ALL, "throttled"],
    [429, "Whatever", ALL, "throttled"],
    [403, "AccessDenied", ALL, "unauthorized"],
    [403, "ExpiredToken", ALL, "unauthorized"],
    [400, "ExpiredTokenException", ALL, "unauthorized"],
    [403, "InvalidClientTokenId", ALL, "unauthorized"],
    [403, "SignatureDoesNotMatch", ALL, "unauthorized"],
    [403, "RequestTimeTooSkewed", ALL, "retryable"],
    [400, "InsufficientDBInstanceCapacity", ["create", "modify"], "retryable"],
    [400, "InstanceQuotaExceeded", ["create"], "rejected"],
    [404, "DBSubnetGroupNotFoundFault", ["create"], "rejected"],
    [400, "InvalidParameterValue", MUTATIONS, "rejected"],
    [400, "KMSKeyNotAccessibleFault", ["create"], "rejected"],
    [500, "InternalFailure", READS, "retryable"],
    [500, "InternalFailure", MUTATIONS, "unknown"],
    [503, "ServiceUnavailable", READS, "retryable"],
    [503, "ServiceUnavailable", MUTATIONS, "unknown"],
  ];
  for (const [status, code, verbs, expected] of table) {
    const errorOf = failingWith(() => awsError(status, code));
    for (const verb of verbs) {
      const error = await errorOf(verb);
      assertEquals(error.errorClass, expected, `${verb} ${status} ${code}: ${error.message}`);
      assertEquals(error.code, code.replace(/(Fault|Exception)$/, ""));
    }
  }
});

Deno.test("a response that is not from AWS never counts as success or absence", async () => {
  const pages: readonly [status: number, body: string, reads: string, mutations: string][] = [
    [200, "", "retryable", "unknown"],
    [200, "<html></html>", "retryable", "unknown"],
    [200, "<html><b>Sign in", "retryable", "unknown"],
    [200, "{}", "retryable", "unknown"],
    [200, ok("SomethingElse"), "retryable", "unknown"],
    [302, "", "retryable", "retryable"],
    [401, "no", "unauthorized", "unauthorized"],
    [403, "<html><b>Forbidden", "unauthorized", "unauthorized"],
    [404, "<html>Not found</html>", "retryable", "retryable"],
    [502, "<html>Bad gateway</html>", "retryable", "unknown"],
    [503, "", "retryable", "unknown"],
  ];
  for (const [status, body, reads, mutations] of pages) {
    const errorOf = failingWith(() => new Response(body, { status }));
    for (const verb of ALL) {
      const { errorClass, message } = await errorOf(verb);
      assertEquals(
        errorClass,
        MUTATIONS.includes(verb) ? mutations : reads,
        `${verb} ${status} "${body}": ${message}`,
      );
    }
  }
  // A response without a DBInstances element is an error. It must not be read as "no databases".
  const errorOf = failingWith(() => ok("DescribeDBInstances"));
  for (const verb of ["get", "list"] as const) assertEquals((await errorOf(verb)).errorClass, "retryable");
});

Deno.test("truncated and malformed responses produce classified errors", async () => {
  const whole = described(instance());
  for (let size = 0; size < whole.length; size += LONG ? 11 : 37) {
    const errorOf = failingWith(() => whole.slice(0, size));
    assertEquals((await errorOf("get")).errorClass, "retryable", whole.slice(0, size));
    const created = ok("CreateDBInstance", instance());
    const errorOfCreate = failingWith(() => created.slice(0, Math.min(size, created.length - 1)));
    assertEquals((await errorOfCreate("create")).errorClass, "unknown");
  }
  const anything = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.constantFrom(
      "",
      "0",
      "-1",
      "1e999",
      "NaN",
      "<x/>",
      "&amp;",
      "&#0;",
      "&undefined;",
      "<![CDATA[x]]>",
      "<!-- -->",
      "__proto__",
    ),
  );
  const field = fc.constantFrom(
    ...[
      "DBInstanceIdentifier",
      "Engine",
      "EngineVersion",
      "DBInstanceStatus",
      "Endpoint",
      "AllocatedStorage",
    ],
    ...["InstanceCreateTime", "DbiResourceId", "DBInstanceArn", "TagList", "DBName", "PendingModifiedValues"],
  );
  await fc.assert(
    fc.asyncProperty(field, anything, async (name, value) => {
      const { provider } = stubRds(() => described(instance({ [name]: value })));
      for (const read of [() => provider.get("db-AAAA", CALL), () => provider.list({ ...CALL, tags: {} })]) {
        const error = await read().then(() => undefined, (e: unknown) => e);
        assert(error === undefined || error instanceof ProviderError, String(error));
        assert(error === undefined || error.errorClass === "retryable", error?.message);
      }
    }),
    { numRuns: LONG ? 300 : 60 },
  );
});

Deno.test("an empty list of instances means absence, but a response about another instance does not", async () => {
  const empty = stubRds(() => described()).provider;
  const other = stubRds(() => described(instance({ DbiResourceId: "db-BBBB" }))).provider;
  assertEquals(await empty.list({ ...CALL, tags: {} }), { items: [] });
  for (const verb of ["get", "modify", "delete"] as const) {
    assertEquals([await classOf(call(empty, verb)), await classOf(call(other, verb))], [
      "absent",
      "retryable",
    ]);
  }
});

Deno.test("a lost connection makes a mutation unknown, but a failed connect is retryable", async () => {
  const cases = [
    ["connection reset", "ConnectionLost", "unknown"],
    ["client error (Connect): tcp connect error", "Unreachable", "retryable"],
  ];
  for (const [text, expected, ofMutation] of cases) {
    const errorOf = failingWith(() => Promise.reject(new TypeError(`error sending request: ${text}`)));
    for (const verb of ALL) {
      const { errorClass, code } = await errorOf(verb);
      assertEquals([errorClass, code], [MUTATIONS.includes(verb) ? ofMutation : "retryable", expected]);
    }
  }
});

Deno.test("every call times out if AWS does not respond", async () => {
  const clock = new ManualClock();
  let onRequest = () => {};
  const errorOf = failingWith(() => {
    onRequest();
    return new Promise<Response>(() => {});
  }, { clock, timeoutMs: 5_000 });
  for (const verb of ALL) {
    const sent = new Promise<void>((resolve) => onRequest = resolve);
    const pending = errorOf(verb);
    await sent;
    const error = await clock.resolve(pending, 6_000);
    assertEquals([error.errorClass, error.code], [
      MUTATIONS.includes(verb) ? "unknown" : "retryable",
      "Timeout",
    ]);
  }
});

Deno.test("beforeSend runs immediately before each mutating request, and its error is rethrown unchanged", async () => {
  const fence = new Error("Not the leader");
  let allowed = 0;
  let fresh = false;
  const sent: [string, boolean][] = [];
  const tags = tagList(withKeyList({ old: "1" }));
  const { provider } = stubRds(({ action }) => {
    if (action === "DescribeDBInstances") return described(instance({ TagList: tags }));
    return ok(action, action === "ModifyDBInstance" ? instance() : "");
  }, { onRequest: (_verb, action, mutates) => mutates && sent.push([action, fresh]) });
  const beforeSend = () => {
    if (allowed-- === 0) throw fence;
    fresh = true;
    queueMicrotask(() => fresh = false);
  };
  const change = { sizeGb: 30, userTags: { a: "1" } };
  const actions = ["ModifyDBInstance", "RemoveTagsFromResource", "AddTagsToResource"];
  for (let n = 0; n < actions.length; n++) {
    allowed = n;
    sent.length = 0;
    const thrown = await provider.update("db-AAAA", change, { ...CALL, beforeSend }).then(
      () => "sent",
      (e) => e,
    );
    assert(thrown === fence);
    assertEquals(Object.keys(fence), []);
    assertEquals(sent, actions.slice(0, n).map((action) => [action, true]));
  }
  allowed = 3;
  await provider.update("db-AAAA", change, { ...CALL, beforeSend });
});

Deno.test("keys, session tokens and passwords that AWS echoes are redacted", async () => {
  const session = "session-token-very-secret-0123456789";
  const secret = KEYS.AWS_SECRET_ACCESS_KEY;
  for (
    const code of ["SignatureDoesNotMatch", "InvalidParameterValue", "IncompleteSignature", "AccessDenied"]
  ) {
    const text = `x-amz-security-token:${session} ${PASSWORD} ${secret} The Canonical String`;
    const errorOf = failingWith(() => awsError(403, code, text), {
      credentials: () => Promise.resolve({ ...KEYS, AWS_SESSION_TOKEN: session }),
    });
    for (const verb of MUTATIONS) {
      for (let error: unknown = await errorOf(verb); error instanceof Error; error = error.cause) {
        const all = `${error.message} ${error.stack} ${JSON.stringify(error)} ${
          Deno.inspect(error, { depth: 9 })
        }`;
        // A delete has no password to redact.
        for (const hidden of verb === "delete" ? [session, secret] : [session, secret, PASSWORD]) {
          assert(!all.includes(hidden), `${verb} ${code}: ${all}`);
        }
      }
    }
  }
});

Deno.test("a resize during storage optimization fails as busy", async () => {
  const text =
    "You can't currently modify the storage of this DB instance because the previous storage change is being optimized.";
  const errorOf = failingWith(() => awsError(400, "InvalidParameterCombination", text));
  assertEquals((await errorOf("modify")).errorClass, "busy");
});
