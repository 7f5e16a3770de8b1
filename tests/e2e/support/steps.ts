/** Runs test steps in sequence or concurrently. */

/** Returns a function that runs a step, unless `ignore` is set, and aborts the test if the step fails. */
export function inOrder(t: Deno.TestContext) {
  return async (name: string, fn: () => Promise<void>, { ignore = false } = {}): Promise<void> => {
    if (!await t.step({ name, fn, ignore }) && !ignore) {
      throw new Error(`Skipping the remaining steps because this step failed: ${name}`);
    }
  };
}

/** Runs independent scenarios as concurrent steps, so that their waits overlap. */
export async function concurrently(
  t: Deno.TestContext,
  scenarios: Record<string, (t: Deno.TestContext) => Promise<void>>,
): Promise<void> {
  const options = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };
  await Promise.all(Object.entries(scenarios).map(([name, fn]) => t.step({ name, fn, ...options })));
}
