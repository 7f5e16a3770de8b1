/**
 * An account that does not say what it is and promises, or in whose place somebody else answers, in virtual time.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { MINUTE, PERIOD } from "../support/fleet.ts";
import type { FreeCloud } from "../support/free_cloud.ts";
import { onFreeCloud } from "../support/free_world.ts";
import type { World } from "../support/world.ts";

const html = (status: number) =>
  new Response("<html><h1>Not Found</h1>", { status, headers: { "content-type": "text/html" } });

/** What may be answered to `GET /v1`. */
const ANSWERS: Readonly<Record<string, () => Response>> = {
  "a proxy's 404 page": () => html(404),
  "a proxy's 404 in JSON": () => Response.json({ message: "no Route matched" }, { status: 404 }),
  "the contract's 404": () => Response.json({ error: { code: "NotFound" } }, { status: 404 }),
  "an HTML page": () => html(200),
  "an empty object": () => Response.json({}),
  "an object of something else": () => Response.json({ status: "ok", passwords: 1 }),
  "a list": () => Response.json([]),
};

/** Answers `GET /v1` by `answer`, until it is called with nothing. */
function say(cloud: FreeCloud, answer?: () => Response | undefined): void {
  cloud.knobs.intercept = ({ url }) => new URL(url).pathname === "/v1" ? answer?.() : undefined;
}

/** The passwords that the Secrets hold and those that the databases take. */
function passwords(world: World, cloud: FreeCloud, names: readonly string[]) {
  return [
    names.map((name) => world.secrets.read(`${name}-connection`)?.["password"]),
    [...cloud.rows.values()].map((row) => row.password),
  ];
}

for (const [words, answer] of Object.entries(ANSWERS)) {
  // Who comes next knows nothing of what was said before: the cloud's own word counts then.
  const own = words === "the contract's 404" || /object/.test(words);
  for (const restarted of own ? [false] : [false, true]) {
    const when = restarted ? "after a start" : "while it runs";
    Deno.test(`rule 25: ${words} at GET /v1 ${when} removes no Secret and changes no password`, () =>
      onFreeCloud({ passwords: "always" }, async (world, cloud, start) => {
        const first = start();
        const names = ["a", "b"];
        for (const name of names) world.cluster.create("default", name);
        await world.available(...names);
        await world.run(MINUTE);
        const before = passwords(world, cloud, names);
        assert(before.flat().every((password) => password), "each has one");
        assertEquals(before[0], before[1]);
        if (restarted) first.crash();
        say(cloud, answer);
        if (restarted) start();
        await world.run(1.5 * PERIOD);
        assertEquals(passwords(world, cloud, names), before);
        say(cloud);
        await world.run(2 * MINUTE);
        await world.available(...names);
        assertEquals([passwords(world, cloud, names), cloud.patches()], [before, []]);
      }));
  }

  Deno.test(`S1, rule 5: ${words} at GET /v1 does not shorten the settle window of a create under way`, () =>
    onFreeCloud(
      { clientTokens: false, account: null, effectBoundSeconds: 600 },
      async (world, cloud, start) => {
        start();
        await world.run(1_000);
        let late: (() => void) | undefined;
        cloud.knobs.intercept = async (request) => {
          if (new URL(request.url).pathname === "/v1") return late && answer();
          if (request.method !== "POST" || late !== undefined) return undefined;
          const { name, tags } = await request.json();
          late = () => void cloud.put({ name, tags });
          return new Response(null, { status: 504 });
        };
        world.cluster.create("default", "orders");
        await world.run(5 * MINUTE);
        assertEquals(cloud.rows.size, 0, "it waits");
        late?.(); // within the bound
        await world.run(PERIOD);
        assertEquals(cloud.rows.size, 1);
        assertEquals(world.condition("orders", "Synced"), "True/Available");
      },
    ));
}

Deno.test("rule 25: a Secret of an account that now says nothing is kept up, and one that is not there is not made", () =>
  onFreeCloud({ passwords: "always" }, async (world, cloud, start) => {
    const first = start();
    world.cluster.create("default", "old");
    await world.available("old");
    await world.run(MINUTE);
    first.crash();
    say(cloud, ANSWERS["a proxy's 404 page"]);
    start();
    await world.run(MINUTE);
    for (const row of cloud.rows.values()) row.endpoint = "elsewhere.example:5432";
    world.cluster.create("default", "new");
    await world.available("new");
    await world.run(PERIOD + MINUTE);
    assertEquals(world.secrets.read("old-connection")?.["host"], "elsewhere.example");
    assertEquals(world.secrets.read("new-connection"), undefined);
    await world.available("old", "new");
  }));

for (const words of ["a proxy's 404 page", "a proxy's 404 in JSON", "the contract's 404"]) {
  Deno.test(`L1: a cloud that only ever gives ${words} at GET /v1 is used by what the contract assumes`, () =>
    onFreeCloud({ clientTokens: false, account: null }, async (world, cloud, start) => {
      say(cloud, ANSWERS[words]);
      start();
      world.cluster.create("default", "orders");
      await world.until("a create", () => cloud.mutations() > 0, 20_000);
      await world.available("orders");
      world.cluster.delete("default", "orders");
      await world.until("gone", () => world.get("orders") === undefined, 2 * PERIOD);
      assertEquals(cloud.rows.size, 0);
    }));
}

Deno.test("K2: where the cloud says for long that it does not describe itself, a Secret that is asked for no more goes", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    say(cloud, ANSWERS["a proxy's 404 page"]);
    start();
    world.cluster.create("default", "orders", { connectionSecretRef: {} });
    await world.available("orders");
    assertEquals(typeof world.secrets.read("orders-connection")?.["password"], "string");
    world.cluster.replaceSpec("default", "orders", {
      ...world.get("orders")!.spec,
      connectionSecretRef: undefined,
    });
    await world.until("removed", () => world.secrets.read("orders-connection") === undefined, 4 * PERIOD);
    await world.available("orders");
  }));

Deno.test("S1: a proxy's page that is given once or twice as the operator starts is not the cloud's word", () =>
  onFreeCloud({ clientTokens: false }, async (world, cloud, start) => {
    let pages = 0;
    say(cloud, () => ++pages > 2 ? undefined : html(404));
    start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    assertEquals(
      world.lines.some((l) => l.message === "Provider answered" && l.fields["account"] === undefined),
      false,
    );
  }));
