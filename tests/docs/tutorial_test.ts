/** Runs the tutorial in the demo, without kubectl. tests/e2e runs the other guides. @module */
import { assertRejects } from "@std/assert";
import { denoArgs, tempDirectory } from "../unit/cli/support.ts";
import { runDocument, shellEnv, startDemo } from "./run.ts";
import { read, ROOT } from "./support.ts";

const block = (language: string, text: string) => `\`\`\`${language}\n${text}\n\`\`\`\n`;

Deno.test("the tutorial works in the demo", async () => {
  await using directory = await tempDirectory();
  await Deno.symlink(`${ROOT}examples`, `${directory.path}/examples`);
  // The guides run commands with `deno task -q`. Make the shell run main.ts directly instead, because each
  // task would first build the dashboard and contact the JSR registry.
  const main = denoArgs([], ["-A"]).map((arg) => `'${arg}'`).join(" ");
  const prelude = `deno() { shift 2; command deno ${main} "$@"; }`;
  const shell = { directory: directory.path, env: shellEnv(), prelude };
  await using _demo = await startDemo(shell);
  await runDocument("tutorial.md", await read("docs/tutorial.md"), shell);
});

Deno.test("a guide fails if a command fails or prints unexpected output", async () => {
  const run = (...blocks: string[]) =>
    runDocument("guide.md", blocks.join(""), { directory: ROOT, env: shellEnv() });
  await run(block("sh", "name=db"), block("sh", "echo $name-1 ready"), block("text", "db-…   ready"));
  await assertRejects(() => run(block("sh", "echo not ready"), block("text", "ready")), Error, "guide.md:1");
  await assertRejects(() => run(block("sh", "true"), block("sh", "false\ntrue")), Error, "guide.md:4");
});
