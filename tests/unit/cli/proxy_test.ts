/** The tasks work behind a company's proxy. @module */
import { assert, assertEquals } from "@std/assert";
import project from "../../../deno.json" with { type: "json" };
import { ROOT } from "../../docs/support.ts";

const serve = (text: string) =>
  Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => new Response(text));

const CLIENT =
  `for (const url of Deno.args) console.log(await fetch(url).then((r) => r.text(), () => "direct"))`;

Deno.test("the task no-proxy exempts loopback from the proxy, and keeps the user's exemptions", async () => {
  await using proxy = serve("proxy");
  await using local = serve("direct");
  // Nothing leaves this machine: 0.0.0.0 leads to it without being a loopback address, and .invalid goes to the proxy.
  const urls = ["127.0.0.1", "localhost", "0.0.0.0", "other.invalid"].map((host) =>
    `http://${host}:${local.addr.port}`
  );
  for (const variable of ["NO_PROXY", "no_proxy"]) {
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["task", "-q", "no-proxy", "deno", "eval", "--no-config", CLIENT, ...urls],
      cwd: ROOT,
      env: {
        HTTP_PROXY: `http://127.0.0.1:${proxy.addr.port}`,
        NO_PROXY: "",
        no_proxy: "",
        [variable]: "*.example, 0.0.0.0",
      },
    }).output();
    assertEquals(new TextDecoder().decode(stdout), "direct\ndirect\ndirect\nproxy\n");
  }
});

/** Returns a task, followed by the tasks that its command runs in turn. */
function chainOf(task: string): string[] {
  const { command } = project.tasks[task as keyof typeof project.tasks];
  return [task, ...[...command.matchAll(/deno task -q ([\w:-]+)/g)].flatMap(([, next]) => chainOf(next!))];
}

Deno.test("each task that calls servers on this machine runs through no-proxy", () => {
  for (const task of ["start", "tour", "demo", "demo:start", "run:test", "test:e2e", "tool"]) {
    assert(chainOf(task).includes("no-proxy"), task);
  }
});

Deno.test("the demo's subcommands do not look for JSR", () => {
  assertEquals(chainOf("demo"), ["demo", "no-proxy"]);
});
