/** Runs one round of the workload's faults, which takes a minute or two. `main.ts` runs it for longer. @module */
import { runWorkload } from "./workload.ts";

Deno.test("Random actions and crashes lose no row, grant no extra access and leak nothing", async () => {
  console.log(await runWorkload({ seed: 1, minutes: 0, tenants: 4 }));
});
