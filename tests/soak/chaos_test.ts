/** The faults of a soak keep out of each other's way, and of the restarts between them. @module */
import { assertEquals } from "@std/assert";
import { seededRandom } from "../../src/util/random.ts";
import { Chaos, type Targets } from "./chaos.ts";
import { noFigures } from "./figures.ts";

Deno.test("A part that is being started is left alone until that has ended, and a start that fails is told", async () => {
  const happened: string[] = [];
  const tell = (what: string) => Promise.resolve(void happened.push(what));
  const chaos = new Chaos({} as Targets, seededRandom(1), noFigures(), tell, tell);
  const start = Promise.withResolvers<void>();
  chaos.occupy("operator", "restart", () => start.promise);
  chaos.occupy("operator", "kill", () => tell("killed as it started"));
  chaos.occupy("cloud", "kill", () => tell("another part is killed"));
  start.reject(new Error("no port"));
  await chaos.idle();
  chaos.occupy("operator", "kill", () => tell("killed afterwards"));
  await chaos.idle();
  assertEquals(happened, ["another part is killed", "restart: no port", "killed afterwards"]);
});
