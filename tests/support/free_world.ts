/**
 * The whole operator, by the http provider, on a free cloud, in virtual time.
 *
 * @module
 */
import { createHttpProvider } from "../../src/providers/http/provider.ts";
import { FreeCloud } from "./free_cloud.ts";
import type { FreeKnobs } from "./free_knobs.ts";
import { inWorld, type World } from "./world.ts";

/** Runs `body` in a world whose operators use a free cloud by HTTP. */
export function onFreeCloud(
  knobs: Partial<FreeKnobs>,
  body: (world: World, cloud: FreeCloud, start: World["start"]) => Promise<void>,
): Promise<void> {
  return inWorld({}, async (world) => {
    const { clock } = world;
    const cloud = new FreeCloud(clock, knobs);
    const provider = () => createHttpProvider({ url: "http://free.test", clock, fetch: cloud.fetch });
    await body(world, cloud, (deps) => world.start({ provider: provider(), ...deps }));
  });
}
