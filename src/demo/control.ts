/**
 * Serves the requests that subcommands make to the demo's own process. The operator has no such endpoint.
 *
 * @module
 */
import { messageOf } from "../util/text.ts";
import { requirePostgres } from "./cloud.ts";
import { crashActor, type FaultTarget, loseServer } from "./faults.ts";
import { badRequest } from "./kube_api/errors.ts";

/** Starts a server on loopback. Its URL has a secret path, which keeps out other users and web pages. */
export function serveControl(demo: FaultTarget): { readonly url: string; close(): Promise<void> } {
  const prefix = `/${crypto.randomUUID()}`;
  const actions = new Map<string, (name: string) => string | Promise<string>>([
    [`${prefix}/crash`, (name) => crashActor(demo, name)],
    [`${prefix}/lose-server`, (name) => loseServer(demo, name)],
    [`${prefix}/client-path`, () => requirePostgres(demo.cloud).clients.path],
  ]);
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const action = actions.get(new URL(request.url).pathname);
    if (action === undefined) return new Response(null, { status: 404 });
    try {
      return Response.json(await action(await request.json()));
    } catch (error) {
      return Response.json(badRequest(messageOf(error)), { status: 400 });
    }
  });
  return { url: `http://127.0.0.1:${server.addr.port}${prefix}`, close: () => server.shutdown() };
}
