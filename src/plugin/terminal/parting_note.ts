/**
 * Tells a user who interrupts a command what the operator goes on to do.
 *
 * @module
 */
import { escapeUnsafe } from "../../util/text.ts";

/** The signals that end a command, and the exit codes that a shell would report for them. */
const SIGNALS = [["SIGINT", 130], ["SIGTERM", 143]] as const;

/** The last words of a command that is stopped. Signals keep their default effect until there is a note. */
export class PartingNote {
  #text: string | undefined;

  /** Replaces the note. */
  set(text: string): void {
    if (this.#text === undefined) this.#listen();
    this.#text = text;
  }

  /** Prints the note, if there is one, on the standard error. It starts a new line, after any `^C` or question. */
  print(): void {
    if (this.#text !== undefined) console.error(`\n${escapeUnsafe(this.#text)}`);
  }

  #listen(): void {
    for (const [signal, code] of SIGNALS) {
      Deno.addSignalListener(signal, () => {
        this.print();
        Deno.exit(code);
      });
    }
  }
}
