/**
 * The definition of the `simulated` provider.
 *
 * @module
 */
import * as z from "zod";
import type { ProviderDefinition } from "../definition.ts";
import { SimulatedCloud } from "./cloud.ts";
import { createSimulatedProvider } from "./provider.ts";

/** A cloud in the operator's memory. Each class has its own. */
export const simulated: ProviderDefinition = {
  name: "simulated",
  parameters: z.strictObject({}),
  open: (_, { clock, random, timeoutMs, caller }) =>
    createSimulatedProvider(new SimulatedCloud({ clock, random }), { clock, timeoutMs, caller }),
};
