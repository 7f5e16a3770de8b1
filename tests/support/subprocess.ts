/** Runs `main.ts` in a subprocess with explicit Deno permissions. @module */
import { fileURLToPath } from "node:url";
import { eventually } from "./eventually.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
/** `--quiet` keeps download messages out of stderr. */
const RUN = ["run", "--quiet", "--no-prompt", "--no-check"];

/** Returns the flags that give a subprocess the same import map as this test. */
export function mapFlags(): string[] {
  return import.meta.resolve("@std/assert").startsWith("file:")
    ? [`--import-map=${ROOT}npm.import_map.json`]
    : [];
}

/** Returns the arguments for `deno run`. */
export function denoFlags(permissions: readonly string[]): string[] {
  return [...RUN, ...permissions, ...mapFlags()];
}

/** Returns the `deno` arguments that run `main.ts`. */
export function denoArgs(args: readonly string[], permissions: readonly string[]): string[] {
  return [...denoFlags(permissions), `${ROOT}main.ts`, ...args];
}

/**
 * Returns a minimal environment. KUBECONFIG is set so that a test can never reach the developer's own
 * cluster.
 */
export function cleanEnv(extra: Readonly<Record<string, string>> = {}): Record<string, string> {
  const kept = ["PATH", "HOME", "DENO_DIR", "TMPDIR", "GOGC", "GOMAXPROCS"].flatMap((name) => {
    const value = Deno.env.get(name);
    return value === undefined ? [] : [[name, value] as const];
  });
  return { ...Object.fromEntries(kept), NO_COLOR: "1", KUBECONFIG: "/nonexistent", ...extra };
}

/** A generous timeout, so that a busy machine does not fail tests. */
const CHILD_LIMIT_MS = 90_000;

interface ChildOptions {
  readonly env?: Record<string, string>;
  readonly cwd?: string;
  /** A folder that `tools/release/bundle.ts` has filled. It is run instead of the sources. */
  readonly bundle?: string | undefined;
}

/** A running `main.ts` process. Always call {@linkcode Child.end}, or declare it with `await using`. */
export class Child {
  readonly #process: Deno.ChildProcess;
  readonly #reading: Promise<unknown>;
  #ended = false;
  /** The output so far. */
  out = "";
  err = "";

  constructor(
    args: readonly string[],
    permissions: readonly string[],
    options: ChildOptions = {},
  ) {
    this.#process = new Deno.Command(Deno.execPath(), {
      args: options.bundle
        ? [...RUN, ...permissions, `${options.bundle}/main.ts`, ...args]
        : denoArgs(args, permissions),
      env: cleanEnv(options.env),
      clearEnv: true,
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#reading = Promise.all([
      readText(this.#process.stdout, (text) => this.out += text),
      readText(this.#process.stderr, (text) => this.err += text),
    ]).finally(() => this.#ended = true);
  }

  /** Waits for a matching line on stdout. Rejects if the process exits or times out first. */
  async line(wanted: (line: string) => boolean): Promise<string> {
    const find = () => this.out.split("\n").slice(0, -1).find(wanted);
    const end = performance.now() + CHILD_LIMIT_MS;
    const isOver = () => this.#ended || performance.now() > end || find() !== undefined;
    await eventually("the line is printed", isOver, Infinity, 25);
    const found = find();
    if (found !== undefined) return found;
    throw new Error(`The expected line was not printed. Output:\n${this.out}\n${this.err}`);
  }

  /** False once the process has exited and all its output was read. */
  get running(): boolean {
    return !this.#ended;
  }

  /** Sends a signal. */
  kill(signal: Deno.Signal): void {
    this.#process.kill(signal);
  }

  /** Waits for the process to exit and returns its exit code. */
  async code(): Promise<number> {
    const timer = setTimeout(() => this.#process.kill("SIGKILL"), CHILD_LIMIT_MS);
    const { code } = await this.#process.status;
    clearTimeout(timer);
    await this.#reading;
    return code;
  }

  /** Kills the process if it is still running. */
  async end(): Promise<void> {
    try {
      this.#process.kill("SIGKILL");
    } catch (error) {
      if (!(error instanceof TypeError)) throw error; // A TypeError means that the process already exited.
    }
    await this.#process.status;
    await this.#reading;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }
}

/** Passes each chunk of a stream's text to `add`, until the stream ends. */
export async function readText(stream: ReadableStream<BufferSource>, add: (text: string) => void) {
  for await (const text of stream.pipeThrough(new TextDecoderStream())) add(text);
}

/** Creates a temporary directory for `await using`. */
export async function tempDirectory(): Promise<AsyncDisposable & { readonly path: string }> {
  const path = await Deno.makeTempDir();
  return { path, [Symbol.asyncDispose]: () => Deno.remove(path, { recursive: true }) };
}

/** Returns the sorted names in a directory. */
export const filesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();
