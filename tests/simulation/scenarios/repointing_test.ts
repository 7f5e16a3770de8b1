/**
 * Repointing that is refused, interrupted or rolled back.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { MINUTE, play, SECOND } from "./support.ts";

Deno.test("A resource with a short poll interval stays Ready while its repointing is refused", () =>
  play({ minutes: 20, plan: { adoption: "none", pollMs: 5 * MINUTE } }, async (stage) => {
    stage.create("a", { pollInterval: "10s" });
    await stage.available("a");
    stage.edit("a", { providerId: stage.cloud.insert().id });
    await stage.always("Ready", () => stage.condition("a", "Ready") === "True/Available", 15 * MINUTE);
  }));

for (const late of ["current", "target"] as const) {
  for (const restart of [false, true]) {
    const title = `A rollback undoes a late tag write on the ${late} database${
      restart ? " after a restart" : ""
    }`;
    Deno.test(title, () =>
      play({}, async (stage) => {
        stage.create("a");
        await stage.available("a");
        await stage.pause(MINUTE);
        const ids = { current: stage.id("a"), target: stage.cloud.insert().id };
        const fault = { answer: "lost", effect: "late", delayMs: 2_900 } as const;
        stage.cloud.faults.add({ verbs: ["modify"], id: ids[late], times: 1, fault });
        stage.edit("a", { providerId: ids.target });
        await stage.until("sent", () => stage.calls("modify").some((call) => call.id === ids[late]));
        stage.edit("a", { providerId: undefined });
        if (restart) stage.do({ do: "crash", nth: 0 });
        await stage.pause(10 * SECOND);
        await stage.available("a");
        const unretained = stage.cloud.databases().filter(({ tags }) => tags[TAG.uid] !== tags[TAG.retained]);
        assertEquals(unretained.map((d) => d.id), [ids.current]);
      }));
  }
}
