/**
 * How messages spell the demo's command.
 *
 * @module
 */

/** It uses npx, so it works even if Deno is not installed. */
export const DEMO_COMMAND = `npx --yes deno@${Deno.version.deno} task -q demo`;
