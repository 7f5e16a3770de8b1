/**
 * `deno task tour` shows the operator's design at work, and fails if the operator does not do what it says.
 *
 * The tour injects faults, so it lives outside `src/` and is not part of the image.
 *
 * @module
 */
import { Command } from "commander";
import { describeFailure } from "../../src/cli/failure.ts";
import { DEMO_COMMAND } from "../../src/demo/command.ts";
import { heading, pauseForReading, say, waitForEnter } from "./narrator.ts";
import { SCENES, setUp, UNLUCKY_DB } from "./scenes.ts";
import { Stage } from "./stage.ts";

async function tour({ step }: { readonly step?: boolean }): Promise<void> {
  await using stage = await Stage.open();
  await setUp(stage);

  heading("A tour of the ExternalDatabase operator");
  say("The operator is real. Its Kubernetes API and its cloud are mocks in this process.");
  say("Each → is a state that an actor has just entered, and each ✓ is a fact that the tour has checked.");
  say(`The crash, the drift and the outage happen to ${UNLUCKY_DB}, which is paused until scene 3.`);
  say(`Watch its live statechart at ${stage.pageOf(UNLUCKY_DB)}`);

  for (const [index, { title, play }] of SCENES.entries()) {
    await (step ? waitForEnter() : pauseForReading());
    heading(`${index + 1}. ${title}`);
    await play(stage);
  }

  heading("Every check passed");
  say(`To try it yourself with real PostgreSQL servers, run: ${DEMO_COMMAND}`);
  say("To see how it works, read docs/concepts/architecture.md.");
  if (step || (Deno.stdin.isTerminal() && Deno.stdout.isTerminal())) {
    say(`The tour is over. Until you exit, you can step through the crash at ${stage.pageOf(UNLUCKY_DB)}`);
    await waitForEnter("exit");
  }
}

try {
  await new Command("deno task tour")
    .description("Watch the operator create, repair and delete a database while things go wrong.")
    .option("--step", "wait for Enter between scenes")
    .action(tour)
    .parseAsync(Deno.args, { from: "user" });
} catch (error) {
  console.error(`\nThe tour failed. ${describeFailure(error)}`);
  Deno.exit(1);
}
