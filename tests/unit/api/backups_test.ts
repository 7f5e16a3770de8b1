import { assertEquals } from "@std/assert";
import { removalCommand } from "../../../src/api/backups.ts";
import { tempDirectory } from "../cli/support.ts";

Deno.test("the command that removes a local folder of backups removes nothing else", async () => {
  await using root = await tempDirectory();
  for (const name of ["Ann's and Bo's", "and"]) await Deno.mkdir(`${root.path}/${name}`);
  const command = removalCommand(`file://${root.path}/Ann's and Bo's/`);
  await new Deno.Command("sh", { args: ["-c", command], cwd: root.path }).output();
  assertEquals([...Deno.readDirSync(root.path)].map(({ name }) => name), ["and"]);
});
