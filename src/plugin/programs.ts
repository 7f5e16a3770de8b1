/**
 * Starts other programs.
 *
 * @module
 */

/** Starts a program from the PATH. Returns `undefined` if it is not installed. */
export function spawn(program: string, options: Deno.CommandOptions): Deno.ChildProcess | undefined {
  // These variables can load any code into a program, so Deno refuses them unless it may run every program.
  for (const name of Object.keys(Deno.env.toObject())) if (/^(DY)?LD_/.test(name)) Deno.env.delete(name);
  try {
    return new Deno.Command(program, options).spawn();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

/** Gives a program the terminal, and returns its exit code. The plugin outlives it, so that it can clean up. */
export async function runInForeground(
  program: string,
  args: readonly string[],
  env: Record<string, string>,
): Promise<number> {
  const child = spawn(program, { args: [...args], env });
  if (child === undefined) throw new Error(`${program} is not on the PATH. Install it, and try again.`);
  // The terminal sends Ctrl-C to the program too, where it cancels only the current query.
  Deno.addSignalListener("SIGINT", () => {});
  for (const signal of ["SIGTERM", "SIGHUP"] as const) {
    Deno.addSignalListener(signal, () => child.kill(signal));
  }
  return (await child.status).code;
}
