/**
 * Compares the operator with a minimal controller: `deno task bench [RESOURCES] [operator|baseline]`.
 *
 * @module
 */
import { printLine } from "../tools/output.ts";
import { phaseTable, summaryTable } from "./report.ts";
import { SUBJECTS } from "./rig.ts";
import { type Run, runWorkload } from "./workload.ts";

const [countText = "1000", only] = Deno.args;
const count = Number(countText);
const subjects = SUBJECTS.filter((subject) => only === undefined || subject === only);
if (!Number.isInteger(count) || count < 1 || subjects.length === 0) {
  printLine(`Usage: deno task bench [RESOURCES] [${SUBJECTS.join("|")}]`);
  Deno.exit(2);
}

const runs: Run[] = [];
for (const subject of subjects) {
  printLine(`Running the ${subject} on a new API server...\n`);
  const run = await runWorkload(subject, count);
  printLine(phaseTable(run, count));
  runs.push(run);
}
printLine(summaryTable(runs, count));
