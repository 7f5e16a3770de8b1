import {
  assert,
  assertEquals,
  assertObjectMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { createHttpProvider } from "../../../src/providers/http/provider.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { CALL, classOf, createRequest, failure } from "../../support/provider_calls.ts";
import { stall } from "../kube/support.ts";
import { DATABASE } from "./raw_server.ts";

interface Sent {
  url: string;
  init: RequestInit;
}

/** Creates a provider with scripted responses and records its requests. */
function setUp(respond: (sent: Sent) => Response | Promise<Response>, options: Record<string, unknown> = {}) {
  const sent: Sent[] = [];
  const clock = new ManualClock();
  const fetch = (url: string, init: RequestInit) => {
    sent.push({ url, init });
    return Promise.resolve(respond({ url, init }));
  };
  const provider = createHttpProvider({ url: "http://cloud.test/base/", clock, fetch, ...options });
  return { provider, sent, clock };
}

function authorization(sent: Sent | undefined): string | null {
  return new Headers(sent?.init.headers).get("authorization");
}

Deno.test("a create that returns an id with invalid Unicode has an unknown outcome", async () => {
  const { provider } = setUp(() => Response.json({ ...DATABASE, id: "db-\ud83d" }));
  assertEquals(await classOf(provider.create(createRequest(), CALL)), "unknown");
});

Deno.test("the token is reloaded after a 401, trimmed and redacted from errors", async () => {
  let content = "old-secret-token\n";
  let reads = 0;
  const { provider, sent } = setUp(
    ({ init }) =>
      new Headers(init.headers).get("authorization") === "Bearer new-secret-token"
        ? Response.json(DATABASE)
        : Response.json({ error: { code: "Unauthenticated", message: "old-secret-token is\nexpired" } }, {
          status: 401,
        }),
    {
      tokenFile: "/token",
      readFile: () => {
        reads++;
        return Promise.resolve(content);
      },
    },
  );
  const error = await assertRejects(() => provider.get("db-1", CALL), ProviderError);
  assertEquals(error.errorClass, "unauthorized");
  assertStringIncludes(error.message, "[token] is\\u000aexpired");
  content = "  new-secret-token\r\n";
  await provider.get("db-1", CALL);
  await provider.get("db-1", CALL);
  assertEquals(reads, 2);
  assertEquals(sent.map(authorization), [
    "Bearer old-secret-token",
    "Bearer new-secret-token",
    "Bearer new-secret-token",
  ]);
});

Deno.test("the token file is reread every minute, and nothing is sent if it is invalid", async () => {
  let content = "";
  const readFile = () => Promise.resolve(content);
  const { provider, sent, clock } = setUp(() => Response.json(DATABASE), { tokenFile: "/t", readFile });
  const outcomes: string[] = [];
  for (content of ["one", "two", "two words"]) {
    const beforeSend = () => outcomes.push("sent");
    outcomes.push(await classOf(provider.delete("db-1", { ...CALL, beforeSend })));
    await clock.advance(60_000);
  }
  assertEquals(outcomes, ["sent", "ok", "sent", "ok", "unauthorized"]);
  assertEquals(sent.map(authorization), ["Bearer one", "Bearer two"]);
});

Deno.test("reading the token file times out", async () => {
  const { provider, sent, clock } = setUp(() => Response.json(DATABASE), {
    tokenFile: "/net/t",
    readFile: () => new Promise(() => {}),
  });
  const error = await assertRejects(() => clock.resolve(provider.get("db-1", CALL)), ProviderError);
  assertEquals([error.errorClass, sent.length], ["unauthorized", 0]);
  assertStringIncludes(error.message, "/net/t");
});

Deno.test("invalid account fields get safe defaults, and a response without a valid field is refused", async () => {
  const info = (body: unknown) => setUp(() => Response.json(body)).provider.info(CALL);
  const valid = { account: "a", clientTokens: true, readLagSeconds: 1.5, effectBoundSeconds: 0 };
  const wrong = { account: "", clientTokens: "yes", readLagSeconds: -1, effectBoundSeconds: "10" };
  assertObjectMatch(await info(valid), valid);
  assertEquals((await info({ account: 123456789012 })).account, "123456789012");
  for (const body of [{}, wrong]) {
    const { account, ...rest } = await info({ ...body, snapshots: true });
    assertEquals(account, undefined);
    assertObjectMatch(rest, { clientTokens: false, readLagSeconds: 15, effectBoundSeconds: 30 });
  }
  for (const body of [null, [], "x", {}, wrong]) {
    assertEquals(await classOf(info(body)), "retryable", JSON.stringify(body));
  }
});

Deno.test("an omitted account field keeps its value until the account changes", async () => {
  let body = {};
  const { provider } = setUp(() => Response.json(body));
  const bounds = async (next: object) => {
    body = next;
    const { readLagSeconds, effectBoundSeconds } = await provider.info(CALL);
    return [readLagSeconds, effectBoundSeconds];
  };
  assertEquals(await bounds({ account: "a", readLagSeconds: 60, effectBoundSeconds: 600 }), [60, 600]);
  assertEquals(await bounds({ account: "a", readLagSeconds: "x" }), [60, 600]);
  assertEquals(await bounds({ account: "a", effectBoundSeconds: 5 }), [60, 5]);
  assertEquals(await bounds({ account: "b" }), [15, 30]);
});

Deno.test("a Retry-After date is relative to the response's Date header", async () => {
  const ahead = Date.UTC(2040, 0, 1);
  const { provider } = setUp(() =>
    new Response("slow down", {
      status: 429,
      headers: {
        "date": new Date(ahead).toUTCString(),
        "retry-after": new Date(ahead + 7_000).toUTCString(),
      },
    })
  );
  const error = await assertRejects(() => provider.get("db-1", CALL), ProviderError);
  assertEquals(error.retryAfterMs, 7_000);
});

Deno.test("a timeout aborts the request", async () => {
  const { provider, sent, clock } = setUp(({ url, init }) => stall(new Request(url, init)), {
    timeoutMs: 2_000,
  });
  const { errorClass, code } = await failure(clock.resolve(provider.delete("db-1", CALL), 2_000));
  assertEquals([errorClass, code, sent[0]!.init.signal!.aborted, clock.pending], [
    "unknown",
    "Timeout",
    true,
    0,
  ]);
});

Deno.test("beforeSend and fetch share one tick even where the token comes from a file", async () => {
  const events: string[] = [];
  const { provider } = setUp(() => {
    events.push("fetch");
    return Response.json(DATABASE);
  }, { tokenFile: "/t", readFile: () => Promise.resolve("t") });
  const beforeSend = () => {
    events.push("before");
    queueMicrotask(() => events.push("microtask"));
  };
  await provider.update("db-1", { sizeGb: 2 }, { ...CALL, beforeSend });
  assertEquals(events.slice(0, 3), ["before", "fetch", "microtask"]);
});

Deno.test("network errors omit URLs and secrets and are truncated", async () => {
  const thrown = new TypeError("fetch failed for http://user:secret@10.0.0.1/" + "x".repeat(2_000));
  const { provider } = setUp(() => Promise.reject(thrown), { token: "secret-token" });
  const error = await failure(provider.create(createRequest(), CALL));
  assertEquals(error.errorClass, "unknown");
  assert(!/secret|10\.0\.0\.1/.test(error.message) && error.message.length <= 512, error.message);
});

Deno.test("an invalid URL or token is rejected without being revealed", () => {
  const clock = new ManualClock();
  const urls = ["", "cloud", "ftp://x", "http://u:hunter2@x", "http://x/?key=hunter2", "http://x/#f"];
  for (const options of [...urls.map((url) => ({ url })), { url: "http://x", token: "hunter2\nx" }]) {
    const { message } = assertThrows(() => createHttpProvider({ ...options, clock }), Error);
    assert(!message.includes("hunter2"), message);
  }
});

Deno.test("a password is sent only in the body and is redacted from errors", async () => {
  const password = 'se"cret-\\0123456789';
  const request = createRequest();
  const bodies: unknown[] = [];
  const responses = [
    () =>
      Response.json({ error: { code: "InvalidParameter", message: `bad: ${password}` } }, { status: 400 }),
    () => new Response(`<p>${password}</p>`, { status: 200 }),
    () => new Response(JSON.stringify({ password }), { status: 200 }),
    () => Response.json({ id: "a", name: "a", engine: password, version: password, sizeGb: password }),
    () => new Response(password, { status: 500 }),
    () => Response.json({ error: { code: password, message: password } }, { status: 409 }),
  ];
  for (const respond of responses) {
    const { provider, sent } = setUp(respond);

    for (
      const call of [
        () => provider.create({ ...request, password }, CALL),
        () => provider.logins!.setPassword("db-1", { password }, CALL),
      ]
    ) {
      let error: unknown = await assertRejects(call, ProviderError);
      for (; error instanceof Error; error = error.cause) {
        const text = `${error.stack} ${JSON.stringify(error)}`;
        assert(!text.includes(password) && !text.includes(JSON.stringify(password).slice(1, -1)), text);
      }
    }
    assert(sent.every(({ url }) => !url.includes("cret")));
    bodies.push(...sent.map(({ init }) => JSON.parse(String(init.body))));
  }
  assertEquals(bodies.slice(0, 2), [
    { ...request, masterUsername: "dbadmin", masterPassword: password },
    { masterPassword: password },
  ]);
});

Deno.test("password support, snapshot support and connection details have defaults", async () => {
  const info = async (body: unknown) => {
    const { passwords, snapshots } = await setUp(() => Response.json(body)).provider.info(CALL);
    return [passwords, snapshots];
  };
  assertEquals(await info({ account: "a" }), ["asked", true]);
  assertEquals(await info({ passwords: "always", snapshots: false }), ["always", false]);
  assertEquals(await info({ passwords: "never", snapshots: "yes" }), [undefined, true]);
  const access = async (engine: string, given?: unknown) => {
    const body = { ...DATABASE, name: "orders", engine, access: given };
    return (await setUp(() => Response.json(body)).provider.get("db-1", CALL)).access;
  };
  const own = { type: "postgresql", database: "x", username: "y" };
  assertEquals(await access("postgres"), { type: "postgresql", database: "orders", username: "dbadmin" });
  assertEquals((await access("MariaDB"))?.type, "mysql");
  assertEquals((await access("oracle"))?.type, "oracle");
  assertEquals(await access("postgres", own), own);
  assertEquals(
    (await access("postgres", { type: "no scheme", database: "x", username: "y" }))?.database,
    "orders",
  );
});
