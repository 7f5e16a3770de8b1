/** An interactive shell in a pseudo-terminal, in a fresh copy of the repository and with empty caches. */
import { stripVTControlCharacters } from "node:util";
import { ROOT } from "../../docs/support.ts";
import { eventually } from "../../support/eventually.ts";
import { readText } from "../../support/subprocess.ts";
import { run } from "../support/process.ts";

const TO_FIRST_COLUMN = "\x1b[1G";
const PROMPT = /\[exit (\d+)\] /;
/** Long enough to download Deno, the dependencies and PostgreSQL on a busy machine. */
const LIMIT_MS = 300_000;

/** The terminal of a new user. Disposal hangs up, and removes the user's files. */
export class Terminal implements AsyncDisposable {
  readonly #home: string;
  readonly #process: Deno.ChildProcess;
  readonly #keyboard: WritableStreamDefaultWriter<Uint8Array>;
  readonly #reading: Promise<void>;
  #output = "";

  private constructor(private readonly uid: number, private readonly first?: Terminal) {
    // Deno's cache must be outside /tmp, as it is for a real user, because the tasks may write there.
    this.#home = first
      ? first.#home
      : Deno.makeTempDirSync({ dir: "/var/tmp", prefix: "externaldatabase-terminal-" });
    this.#process = new Deno.Command(`${ROOT}tests/support/terminal.sh`, {
      args: [this.#home, "PS1='[exit $?] ' exec bash --norc", `${uid}`],
      env: { KUBECONFIG: "/nonexistent" },
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#keyboard = this.#process.stdin.getWriter();
    this.#reading = readText(this.#process.stdout, (text) => this.#output += text);
  }

  /** Starts a shell as the user `uid`, and waits for its prompt. */
  static async open(uid = Deno.uid()!): Promise<Terminal> {
    const terminal = new Terminal(uid);
    await terminal.exitCode();
    return terminal;
  }

  /** Opens another terminal in the same clone. Dispose of it before this one. */
  async openSecond(): Promise<Terminal> {
    const terminal = new Terminal(this.uid, this);
    await terminal.exitCode();
    return terminal;
  }

  /** What was printed since the last command was entered, as plain text. Each drawing of a live row is a line. */
  get screen(): string {
    return stripVTControlCharacters(this.#output.replaceAll(TO_FIRST_COLUMN, "\n")).replaceAll("\r", "");
  }

  /** Types a command, without waiting for it to end. */
  enter(command: string): Promise<void> {
    this.#output = "";
    return this.#keyboard.write(new TextEncoder().encode(`${command}\n`));
  }

  /** Waits for a match on the screen. Throws if the command ends first, or if Deno asks for a permission. */
  async shows(pattern: RegExp): Promise<RegExpExecArray> {
    const endings = [pattern, PROMPT, /Deno requests/];
    await eventually(`${pattern}`, () => endings.some((each) => each.test(this.screen)), LIMIT_MS, 200)
      .catch((cause) => Promise.reject(new Error(this.screen.slice(-3_000), { cause })));
    const match = pattern.exec(this.screen);
    if (match === null) throw new Error(`Expected ${pattern}, but found:\n${this.screen.slice(-3_000)}`);
    return match;
  }

  /** Waits for the shell's prompt, and returns the exit code of the last command. */
  async exitCode(): Promise<number> {
    return Number((await this.shows(PROMPT))[1]);
  }

  /** Presses Ctrl-C once, and waits until the prompt is back and no process of the downloaded Deno is left. */
  async interrupt(): Promise<void> {
    await this.#keyboard.write(Uint8Array.of(3));
    await this.exitCode();
    await eventually(
      "all processes end",
      async () => (await this.#denoProcesses()).length === 0,
      30_000,
      200,
    );
  }

  async #denoProcesses(): Promise<number[]> {
    const { stdout } = await run("pgrep", ["-f", `^${this.#home}/`]);
    return stdout.split("\n").filter(Boolean).map(Number);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill("SIGKILL");
    await Promise.all([this.#process.status, this.#reading, this.#keyboard.close()]);
    if (this.first !== undefined) return;
    const left = await this.#denoProcesses();
    if (left.length > 0) await run("bash", ["-c", `kill -KILL ${left.join(" ")}`]);
    await Deno.remove(this.#home, { recursive: true });
  }
}
