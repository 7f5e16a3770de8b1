import { assertEquals, assertRejects } from "@std/assert";
import { openDemoDirectory } from "../../../src/demo/directory.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { filesIn, tempDirectory } from "../../support/subprocess.ts";

Deno.test("Symbolic links cannot redirect the demo's credentials", async () => {
  await using cwd = await tempDirectory();
  await using target = await tempDirectory();
  await Deno.symlink(target.path, `${cwd.path}/link`);
  await assertRejects(() => openDemoDirectory(`${cwd.path}/link`, systemClock), Error, "not a directory");

  const directory = await openDemoDirectory(cwd.path, systemClock);
  await Deno.symlink(`${target.path}/stolen`, `${cwd.path}/token`);
  await directory.write("token", "secret");
  await directory.remove();
  assertEquals([filesIn(target.path), filesIn(cwd.path)], [[], ["link"]]);
});
