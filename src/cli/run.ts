/**
 * Runs a command and converts its outcome to an exit code.
 *
 * @module
 */
import project from "../../deno.json" with { type: "json" };
import { systemClock } from "../util/clock.ts";
import { systemRandom } from "../util/random.ts";
import { noTracing, type Tracing } from "../telemetry/tracing.ts";
import { createLogger, stdoutWriter } from "../telemetry/logger.ts";
import { loadTracing } from "../telemetry/opentelemetry.ts";
import { DEMO_DIRECTORY, runDemoTool } from "./demo_tools.ts";
import { type Output, PROCESS_OUTPUT } from "./output.ts";
import { describeFailure } from "./failure.ts";
import type { Invocation } from "./flags/parse.ts";
import { EXIT_USAGE, parseCommandLine } from "./flags/parse.ts";
import type { LogOptions } from "./flags/start.ts";
import { INTERACTIVE_SIGNALS, untilSignal } from "./signals.ts";

const EXIT_FAILED = 1;

/** Runs a command and returns its exit code: 0 for success, 1 for failure and 2 for an invalid command line. */
export async function run(
  args: readonly string[],
  { stdout, stderr }: Output = PROCESS_OUTPUT,
): Promise<number> {
  try {
    const inPod = Deno.env.get("KUBERNETES_SERVICE_HOST") !== undefined;
    const onTerminal = Deno.stdout.isTerminal();
    const invocation = await parseCommandLine(args, { inPod, onTerminal, version: project.version });
    if (invocation.command === "usage") {
      await stderr(invocation.text);
      return EXIT_USAGE;
    }
    return await dispatch(invocation, stdout) ?? 0;
  } catch (error) {
    await stderr(`error: ${describeFailure(error)}\n`);
    return EXIT_FAILED;
  }
}

/** Imports each command on demand, because loading the Kubernetes client is slow. */
async function dispatch(
  invocation: Exclude<Invocation, { command: "usage" }>,
  print: Output["stdout"],
): Promise<number | void> {
  switch (invocation.command) {
    case "help":
      return await print(invocation.text);
    case "statechart": {
      const { drawStatechart } = await import("./commands/statechart.ts");
      return await print(drawStatechart(invocation.options));
    }
    case "start": {
      const { runStart } = await import("./commands/start.ts");
      const tracing = await loadTracing(project.version);
      const log = logger(invocation.options, tracing);
      const work = (signal: AbortSignal) => runStart(invocation.options, { ...SYSTEM, log, signal, tracing });
      return await untilSignal(SYSTEM.clock, work);
    }
    case "demo": {
      const { runDemo } = await import("./commands/demo.ts");
      const tracing = await loadTracing(project.version);
      const log = logger(invocation.options, tracing);
      const environment = { ...SYSTEM, log, print, tracing, directory: DEMO_DIRECTORY };
      const work = (signal: AbortSignal) => runDemo(invocation.options, { ...environment, signal });
      return await untilSignal(SYSTEM.clock, work, INTERACTIVE_SIGNALS);
    }
    case "demo-tool":
      return await runDemoTool(invocation, print);
    case "cloud": {
      const { runCloud } = await import("./commands/cloud.ts");
      const log = logger({ logFormat: "text", logLevel: "info" });
      const work = (signal: AbortSignal) => runCloud(invocation.options, { ...SYSTEM, log, signal });
      return await untilSignal(SYSTEM.clock, work, INTERACTIVE_SIGNALS);
    }
  }
}

const SYSTEM = { clock: systemClock, random: systemRandom } as const;

function logger(options: LogOptions, tracing: Tracing = noTracing) {
  return createLogger({
    format: options.logFormat,
    level: options.logLevel,
    clock: systemClock,
    context: tracing.enabled ? tracing.ids : undefined,
    write: stdoutWriter(),
  });
}
