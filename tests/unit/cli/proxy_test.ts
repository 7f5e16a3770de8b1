/** The tasks work behind a company's proxy. @module */
import { assertEquals } from "@std/assert";
import project from "../../../deno.json" with { type: "json" };

const serve = (text: string) =>
  Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => new Response(text));

const CLIENT =
  `for (const url of Deno.args) console.log(await fetch(url).then((r) => r.text(), () => "direct"))`;

for (const task of ["start", "tour", "demo", "test", "test:e2e", "tool"] as const) {
  Deno.test(`the task ${task} exempts loopback from the proxy, and keeps the user's exemptions`, async () => {
    await using proxy = serve("proxy");
    await using local = serve("direct");
    const [assignment = ""] = /NO_PROXY=\S+/.exec(project.tasks[task].command) ?? [];
    // Nothing leaves this machine: 0.0.0.0 leads to it without being a loopback address, and .invalid goes to the proxy.
    const urls = ["127.0.0.1", "localhost", "0.0.0.0", "other.invalid"].map((host) =>
      `http://${host}:${local.addr.port}`
    );
    for (const variable of ["NO_PROXY", "no_proxy"]) {
      const { stdout } = await new Deno.Command(Deno.execPath(), {
        args: ["task", "--eval", `${assignment} deno eval --no-config '${CLIENT}' ${urls.join(" ")}`],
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
}
