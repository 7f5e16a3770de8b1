import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { fileURLToPath } from "node:url";
import { ClassError } from "../../../src/providers/definition.ts";
import { createLazyProvider } from "../../../src/providers/lazy.ts";
import { type DatabaseProvider, ProviderError } from "../../../src/providers/provider.ts";
import { createProvider } from "../../../src/providers/index.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { CALL } from "../../support/provider_calls.ts";
import { mapFlags } from "../../support/subprocess.ts";

const options = { clock: systemClock, random: seededRandom(1) };
const { signal } = new AbortController();

for (
  const [provider, parameters, field] of [
    ["http", {}, "parameters.url"],
    ["http", { url: "db.example" }, "parameters.url"],
    ["http", { url: "ftp://db.example" }, "parameters.url"],
    ["http", { url: "https://user:word@db.example" }, "parameters.url"],
    ["http", { url: "https://db.example", token: "x" }, "parameters.token"],
    ["simulated", { size: "1" }, "parameters.size"],
    ["postgres", { url: "postgres://db" }, "parameters.url"],
    ["postgres", { connectionLimit: "1; DROP" }, "parameters.connectionLimit"],
    ["postgres", { template: "" }, "parameters.template"],
    ["mysql", { template: "golden" }, "parameters.template"],
    ["mysql", { prefix: "db%" }, "parameters.prefix"],
    ["postgres", {}, "credentialsSecretRef"],
    ["aws-rds", { region: "Nowhere" }, "region"],
    ["aws-rds", { color: "blue" }, "color"],
    ["azure", {}, "azure"],
  ] as const
) {
  Deno.test(`${provider} class with parameters ${JSON.stringify(parameters)}: the error names ${field}`, () => {
    const request = { provider, parameters, credentials: undefined };
    const error = assertThrows(() => createProvider(request, options), ClassError);
    assertStringIncludes(error.message, field);
    assert(!error.message.includes("user:word"), "the error includes credentials");
  });
}

Deno.test("an http class sends the current token of its Secret and fails without one", async () => {
  const sent: (string | null)[] = [];
  let data: Readonly<Record<string, string>> = { token: "first\n" };
  const provider = createProvider({
    provider: "http",
    parameters: { url: "https://db.example/api/" },
    credentials: () => Promise.resolve(data),
  }, {
    ...options,
    fetch: (url, init) => {
      assertEquals(String(url), "https://db.example/api/v1");
      sent.push(new Headers(init?.headers).get("authorization"));
      const body = { account: "a", clientTokens: true, readLagSeconds: 0, effectBoundSeconds: 1 };
      return Promise.resolve(Response.json(body));
    },
  });
  await provider.info({ signal });
  data = { token: "second" };
  await provider.info({ signal });
  assertEquals(sent, ["Bearer first", "Bearer second"]);
  data = { Token: "third" };
  const error = await assertRejects(() => provider.info({ signal }), ProviderError);
  assertEquals([error.errorClass, sent.length], ["unauthorized", 2]);
  assertStringIncludes(error.message, '"token"');
});

Deno.test("a lazy provider loads on first use, and again after a failure or close", async () => {
  const events: string[] = [];
  let broken = true;
  const lazy = createLazyProvider("lazy", () => {
    if (broken) return Promise.reject(new Error("no library"));
    events.push("loaded");
    return Promise.resolve(
      {
        info: () => Promise.resolve({ account: `a${events.length}` }),
        close: () => Promise.resolve(void events.push("closed")),
      } as unknown as DatabaseProvider,
    );
  });
  await lazy.close?.();
  await assertRejects(() => lazy.info(CALL), Error, "no library");
  await lazy.close?.();
  broken = false;
  const first = await lazy.info(CALL);
  assertEquals(await lazy.info(CALL), first);
  await lazy.close?.();
  await lazy.info(CALL);
  assertEquals(events, ["loaded", "closed", "loaded"]);
});

interface Dependency {
  readonly code?: { readonly specifier?: string };
  readonly isDynamic?: boolean;
}

interface Graph {
  readonly roots: readonly [string];
  modules: readonly { readonly specifier: string; readonly dependencies?: readonly Dependency[] }[];
}

/** Specifier prefixes of the provider SDKs. */
const LIBRARIES = ["npm:pg@", "npm:mysql2@", "npm:@aws-sdk/"];

/**
 * Returns the modules that `main.ts` imports, directly or indirectly. A module's dynamic imports are included
 * only if `follows` returns true for that module.
 */
function reached({ roots, modules }: Graph, follows: (specifier: string) => boolean): Set<string> {
  const byName = new Map(modules.map((each) => [each.specifier, each.dependencies ?? []]));
  const found = new Set<string>(roots);
  for (const name of found) { // Iteration includes entries added during the loop.
    for (const { code, isDynamic } of byName.get(name) ?? []) {
      if (code?.specifier === undefined || isDynamic === true && !follows(name)) continue;
      found.add(code.specifier);
    }
  }
  return found;
}

Deno.test("pg, mysql2 and the AWS SDK are loaded only on demand, by the providers and the backups", async () => {
  const main = fileURLToPath(new URL("../../../main.ts", import.meta.url));
  const { stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["info", "--json", ...mapFlags(), main],
    stderr: "null",
  }).output();
  const graph = JSON.parse(new TextDecoder().decode(stdout)) as Graph;
  const libraries = (names: Iterable<string>) =>
    LIBRARIES.map((library) => [...names].some((name) => name.startsWith(library)));
  const all = reached(graph, () => true);
  assertEquals(libraries(all), [true, true, true], "the module graph should include them all");
  // The demo also needs pg, and loads it on demand.
  graph.modules = graph.modules.filter(({ specifier }) =>
    !/demo\/(tools\/psql|postgres\/server)\.ts$/.test(specifier)
  );
  const eager = reached(graph, (name) => !/\/src\/(providers|backups)\//.test(name));
  assert([...eager].some((name) => name.endsWith("/src/providers/index.ts")));
  assertEquals(libraries(eager), [false, false, false]);
});
