/**
 * `deno task demo`. A subcommand runs here, and so starts at once. Only the demo itself needs the task `demo:start`,
 * which builds the dashboard, looks for JSR and loads the operator.
 *
 * @module
 */
import { parseDemoTool, runDemoTool } from "../src/cli/demo_tools.ts";
import { describeFailure } from "../src/cli/failure.ts";
import { PROCESS_OUTPUT } from "../src/cli/output.ts";
import { INTERACTIVE_SIGNALS } from "../src/cli/signals.ts";

async function startDemo(): Promise<number> {
  const demo = new Deno.Command(Deno.execPath(), { args: ["task", "-q", "demo:start", ...Deno.args] })
    .spawn();
  for (const signal of INTERACTIVE_SIGNALS) Deno.addSignalListener(signal, () => demo.kill(signal));
  return (await demo.status).code;
}

const tool = parseDemoTool(["demo", ...Deno.args]);
try {
  Deno.exit(tool === undefined ? await startDemo() : await runDemoTool(tool, PROCESS_OUTPUT.stdout));
} catch (error) {
  await PROCESS_OUTPUT.stderr(`error: ${describeFailure(error)}\n`);
  Deno.exit(1);
}
