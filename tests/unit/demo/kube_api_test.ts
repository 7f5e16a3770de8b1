import { assertEquals, assertObjectMatch, assertRejects, assertThrows } from "@std/assert";
import { createEmbeddedApi, type EmbeddedApiOptions } from "../../../src/demo/kube_api/api.ts";
import { ApiError } from "../../../src/demo/kube_api/errors.ts";
import { decodeProtobuf } from "../../../src/demo/kube_api/protobuf.ts";
import { serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { Store } from "../../../src/demo/kube_api/store.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { type Fetch, kubeContract } from "../../contract/kube/suite.ts";
import { ManualClock } from "../../support/manual_clock.ts";

const NAMESPACES = "/api/v1/namespaces";

function start(options: Partial<EmbeddedApiOptions> = {}) {
  const api = createEmbeddedApi({ clock: systemClock, random: seededRandom(1), ...options });
  const fetch: Fetch = (path, init) => api.fetch(new Request(`http://embedded${path}`, init));
  return { fetch, [Symbol.dispose]: api.close };
}

async function eventTypes(watch: Response): Promise<string[]> {
  return (await watch.text()).trim().split("\n").map((line) => JSON.parse(line).type);
}

Deno.test("The embedded API satisfies the Kubernetes contract", async (t) => {
  using api = start();
  await kubeContract(t, api.fetch);
});

Deno.test("A page or watch that is older than the change log returns 410", async () => {
  using api = start({ store: new Store(1) });
  const { metadata } = await (await api.fetch(`${NAMESPACES}?limit=1`)).json();
  for (const name of ["a", "b"]) {
    await api.fetch(NAMESPACES, { method: "POST", body: JSON.stringify({ metadata: { name } }) });
  }
  assertEquals((await api.fetch(`${NAMESPACES}?continue=${metadata.continue}`)).status, 410);
  const watch = await api.fetch(`${NAMESPACES}?watch=1&resourceVersion=${metadata.resourceVersion}`);
  assertObjectMatch(await watch.json(), { type: "ERROR", object: { code: 410 } });
});

Deno.test("A watch sends bookmarks and times out according to the injected clock", async () => {
  const clock = new ManualClock();
  using api = start({ clock });
  const query = "watch=1&timeoutSeconds=90&allowWatchBookmarks=true&sendInitialEvents=true";
  const watch = await api.fetch(`${NAMESPACES}?${query}`);
  await clock.advance(90_000);
  assertEquals(await eventTypes(watch), ["ADDED", "ADDED", "BOOKMARK", "BOOKMARK"]);
  assertEquals(clock.pending, 0);
});

Deno.test("The server requires its secret path, and closing it ends open watches", async () => {
  const served = await serveEmbeddedApi({ secretPath: "secret" });
  for (const prefix of ["", "/secretx", "/openapi", "/openapi/v3"]) {
    const response = await fetch(new URL(prefix + NAMESPACES, served.url));
    assertEquals(response.status, 404, await response.text());
  }
  const events = eventTypes(await fetch(`${served.url}${NAMESPACES}?watch=true`));
  await served.close();
  assertEquals(await events, ["ADDED", "ADDED"]);
  await assertRejects(() => served.api.fetch(new Request(served.url)), TypeError);
});

Deno.test("The protobuf bodies of kubectl create are decoded", () => {
  const field = (number: number, value: string) => String.fromCharCode(number * 8 + 2, value.length) + value;
  const decode = (kind: string, object: string) =>
    decodeProtobuf(new TextEncoder().encode(`k8s\0${field(1, field(2, kind))}${field(2, object)}`));
  const entry = field(1, "key") + field(2, "hi");
  const object = field(1, field(1, "a") + field(11, entry)) + field(2, entry);
  assertObjectMatch(decode("Namespace", object), { metadata: { name: "a", labels: { key: "hi" } } });
  assertEquals(decode("Secret", object).data, { key: "aGk=" });
  assertEquals(decode("ConfigMap", object).data, { key: "hi" });
  assertThrows(() => decode("Event", object), ApiError, "Event");
  assertThrows(() => decode("Secret", "\n"), ApiError, "protobuf");
});
