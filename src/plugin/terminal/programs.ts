/**
 * Starts other programs, and uses the terminal.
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

/** Asks a question on the standard error. Any answer but "y" or "yes", and the end of the input, means no. */
export async function confirm(question: string): Promise<boolean> {
  await Deno.stderr.write(new TextEncoder().encode(`${question} [y/N] `));
  const answer = new Uint8Array(64);
  const length = await Deno.stdin.read(answer) ?? 0;
  return /^y(es)?$/i.test(new TextDecoder().decode(answer.subarray(0, length)).trim());
}

/** Reads all of the standard input or, in a terminal, one line that is not shown. */
export async function readHidden(question: string): Promise<string> {
  if (!Deno.stdin.isTerminal()) return await new Response(Deno.stdin.readable).text();
  const [interrupt, endOfInput, eraseLine, backspace] = ["\x03", "\x04", "\x15", "\x7f"];
  const [buffer, decoder] = [new Uint8Array(16_384), new TextDecoder()];
  let line = "";
  Deno.stdin.setRaw(true);
  try {
    await Deno.stderr.write(new TextEncoder().encode(question));
    while (true) {
      const length = await Deno.stdin.read(buffer);
      for (
        const key of length === null
          ? endOfInput
          : decoder.decode(buffer.subarray(0, length), { stream: true })
      ) {
        if (key === interrupt || key === endOfInput) throw new Error("Nothing was changed.");
        if (key === "\r" || key === "\n") return line;
        if (key === eraseLine) line = "";
        else line = key === backspace || key === "\b" ? line.slice(0, -1) : line + key;
      }
    }
  } finally {
    Deno.stdin.setRaw(false);
    console.error();
  }
}
