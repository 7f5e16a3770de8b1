import { assertEquals, assertRejects } from "@std/assert";
import { openDemoDirectory } from "../../../src/demo/directory.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { systemRandom } from "../../../src/util/random.ts";
import { tempDirectory } from "../cli/support.ts";

const TOOLS = { clock: systemClock, random: systemRandom };
const filesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();

Deno.test("Symbolic links cannot redirect the demo's credentials", async () => {
  await using cwd = await tempDirectory();
  await using target = await tempDirectory();
  await Deno.symlink(target.path, `${cwd.path}/link`);
  await assertRejects(() => openDemoDirectory(`${cwd.path}/link`, systemClock));

  const directory = await openDemoDirectory(cwd.path, systemClock);
  await Deno.symlink(`${target.path}/stolen`, `${cwd.path}/token`);
  await directory.write("token", "secret");
  await directory.remove();
  assertEquals([filesIn(target.path), filesIn(cwd.path)], [[], ["link"]]);
});

Deno.test("The demo removes the data of a killed demo, but never an unrelated folder", async () => {
  await using cwd = await tempDirectory();
  await Deno.chmod(cwd.path, 0o711);
  const directory = await openDemoDirectory(`${cwd.path}/.demo`, systemClock);
  try {
    const earlier = `${cwd.path}/earlier`;
    await Deno.mkdir(`${earlier}/records`, { recursive: true });
    await Deno.writeTextFile(`${earlier}/notes.txt`, "");
    await directory.write("databases.path", `${earlier}\n`);
    await assertRejects(() => directory.folder("databases", TOOLS));
    assertEquals(filesIn(earlier), ["notes.txt", "records"]);

    await Deno.remove(`${earlier}/notes.txt`);
    const folder = await directory.folder("databases", TOOLS);
    await Deno.mkdir(`${folder}/records`);
    assertEquals(filesIn(cwd.path), [".demo"]);
    assertEquals(filesIn(await directory.folder("databases", TOOLS)), []);
  } finally {
    await directory.remove();
  }
});
