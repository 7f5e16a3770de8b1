/** A slow checkpoint delays a move, but does not fail it. */
import { succeeds } from "../support/helm.ts";
import { messageOf } from "../support/operator.ts";
import { App, pauseCheckpoints, startRig } from "./rig.ts";

Deno.test("a move outlasts a checkpoint of the new server that makes its check time out", async () => {
  await using stack = new AsyncDisposableStack();
  const rig = await startRig(stack, 18);
  await rig.configure(rig.to);
  const app = await App.create(rig);
  await rig.configure();
  using paused = new DisposableStack();
  paused.use(await pauseCheckpoints(rig.to));
  const moving = app.shell("kubectl edb move db --yes");
  await app.ns.waitFor("db", (each) => /time(d |)out/.test(messageOf(each, "Synced")));
  paused.dispose();
  await succeeds(moving);
  await app.assertOn(rig.to);
});
