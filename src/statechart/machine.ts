/**
 * The statechart of one `ExternalDatabase`. The operator runs it, and the diagrams are generated from it.
 *
 * @module
 */
import { chart, IGNORE, RESYNC } from "./setup.ts";
import { Available } from "./states/available.ts";
import { Creating } from "./states/creating.ts";
import { Deleting } from "./states/deleting.ts";
import { Drifted } from "./states/drifted.ts";
import { Finalized } from "./states/finalized.ts";
import { Pending } from "./states/pending.ts";
import { transferMachine } from "./transfer/machine.ts";

/**
 * The statechart of one resource. Every actor starts in `Pending.initializing`, because its state is never
 * persisted.
 */
export const databaseMachine = chart.createMachine({
  id: "database",
  context: ({ input }) => input.context(),
  initial: "Pending",
  on: {
    "resync": { actions: RESYNC },
    "read.due": { actions: RESYNC },
    "resource.specChanged": { actions: RESYNC },
    "backup.due": IGNORE,
    // If the resource vanished during its first create, the new database would leak without a cleanup.
    "resource.removed": [{ guard: "leftUnrecordedCreate", target: ".Deleting" }, { target: ".Finalized" }],
  },
  states: { Pending, Creating, Available, Drifted, Deleting, Finalized },
  // Limit the iterations, so that an endless cycle of transitions crashes the actor instead of hanging the
  // process.
  options: { maxIterations: 100 },
}).provide({ actors: { transfer: transferMachine } });

/** The machine's type. */
export type DatabaseMachine = typeof databaseMachine;
