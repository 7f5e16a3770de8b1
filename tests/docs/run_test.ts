/** Tests `runDocument`, which runs the shell commands of a documentation page. @module */
import { assertEquals, assertRejects } from "@std/assert";
import { runDocument, shellEnv } from "./run.ts";
import { ROOT } from "./support.ts";

const block = (language: string, text: string) => `\`\`\`${language}\n${text}\n\`\`\`\n`;

Deno.test("a guide fails if a command fails or prints unexpected output", async () => {
  const run = (...blocks: string[]) =>
    runDocument("guide.md", blocks.join(""), { directory: ROOT, env: shellEnv() });
  await run(block("sh", "name=db"), block("sh", "echo $name-1 ready"), block("text", "db-…   ready"));
  await assertRejects(() => run(block("sh", "echo not ready"), block("text", "ready")), Error, "guide.md:1");
  await assertRejects(() => run(block("sh", "true"), block("sh", "false\ntrue")), Error, "guide.md:4");
  await assertRejects(() => run(block("sh", "false && true"), block("sh", "true")), Error, "guide.md:1");
});

Deno.test("a guide's YAML sets, appends and removes fields, and keeps the rest of the manifest", async () => {
  await using stack = new AsyncDisposableStack();
  const directory = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const path = `${directory}/a.yaml`;
  await Deno.writeTextFile(path, "spec:\n  # Comment\n  kept: 1\n  size: 1\n  old: 1\n  list: [a]\n");
  const fragment = '# In a.yaml\nspec:\n  # Remove `old`.\n  size: "2"\n  list: [b]\n  new: $HOME\n';
  await runDocument("guide", "```yaml\n" + fragment + "```\n", { directory, env: shellEnv() });
  assertEquals(
    await Deno.readTextFile(path),
    'spec:\n  # Comment\n  kept: 1\n  size: "2"\n  list: [ a, b ]\n  new: $HOME\n',
  );
});
