/**
 * Runs the commands in a guide.
 *
 * All `sh` blocks run in one shell. A `text` block after an `sh` block lists lines that the commands must print,
 * where `…` matches any text. A `console` block is an excerpt from `kubectl edb status`, whose outline must match.
 * A `yaml` block that starts with `# In FILE` is added to that manifest.
 * Other blocks, including `shell` blocks, are ignored.
 *
 * @module
 */
import { cp } from "node:fs/promises";
import { dirname } from "node:path";
import { assert, assertMatch } from "@std/assert";
import { cleanEnv } from "../support/subprocess.ts";
import { codeBlocks, ROOT } from "./support.ts";

/** The shell that runs a guide. */
export interface ShellOptions {
  readonly directory: string;
  readonly env: Readonly<Record<string, string>>;
  /** Shell code to run first, such as function definitions. */
  readonly prelude?: string;
}

/** How long a guide's commands may run. */
export const TIMEOUT_MS = 240_000;
const SEPARATOR = "--- end of block ---";

/** Runs a guide. Throws an error with the line number if a block fails or prints unexpected output. */
export async function runDocument(name: string, markdown: string, options: ShellOptions): Promise<void> {
  const steps = codeBlocks(markdown)
    .map((block) => {
      const file = block.language === "yaml" ? /^# In (\S+)\n/.exec(block.text)?.[1] : undefined;
      return file === undefined ? block : { ...block, language: "sh", text: editCommand(file, block.text) };
    })
    .map((block, index, blocks) => ({ ...block, next: blocks[index + 1] }))
    .filter(({ language }) => language === "sh");
  assert(steps.length > 0, `${name} has no commands`);
  // `bash -e` goes on after `a && b` if `a` fails, so check the status of each block too.
  const script = steps.map(({ text }) => `${text}[ $? = 0 ]\necho '${SEPARATOR}'\n`).join("");
  await using shell = startShell(script, options);
  await shell.finished;

  const outputs = shell.output().split(SEPARATOR);
  for (const [index, { line, next }] of steps.entries()) {
    assert(index < outputs.length - 1, `${name}:${line} failed or timed out:\n${outputs[index]}`);
    for (const expected of next === undefined ? [] : expectedLines(next)) {
      assertMatch(outputs[index]!, linePattern(expected), `${name}:${line} printed unexpected output`);
    }
  }
}

/** Returns the shell command that adds a YAML fragment to the manifest in `file`. */
export function editCommand(file: string, fragment: string): string {
  // Deno caches packages under HOME. Some tests give the guide an empty HOME and no network, so restore the original.
  const home = `HOME='${Deno.env.get("HOME")}'`;
  const deno = `${home} '${Deno.execPath()}' run -q -RWE --no-lock --config '${ROOT}deno.json'`;
  const fields = fragment.replace(/^# In .*\n/, "");
  return `${deno} '${ROOT}tests/docs/edit_manifest.ts' ${file} <<'FRAGMENT'\n${fields}\nFRAGMENT\n`;
}

function expectedLines({ language, text }: { language: string; text: string }): string[] {
  const lines = text.trim().split("\n");
  if (language === "text") return lines;
  if (language !== "console") return [];
  // Names, times and sizes differ in each run, and the usage and Events can arrive late.
  return lines.flatMap((line) => {
    if (/^(Ready|BackedUp):/.test(line)) return line;
    const [outline] = /^(?!Usage)\w+:|^(?!LAST SEEN)[A-Z ]+$/.exec(line) ?? [];
    return outline === undefined ? [] : `${outline}…`;
  });
}

/** Returns the pattern for one line of a `text` block. */
export function linePattern(line: string): RegExp {
  const words = line.trim().split(/ +/).map((word) => word.split("…").map(RegExp.escape).join(".*"));
  return new RegExp(`^ *${words.join(" +")} *$`, "m");
}

/** Runs a script in its own process group. Disposal or a timeout kills the whole group. */
export function startShell(script: string, { directory, env, prelude = "" }: ShellOptions) {
  const child = new Deno.Command("bash", {
    args: ["-ec", `exec 2>&1\n${prelude}\n${script}`],
    cwd: directory,
    env,
    clearEnv: true,
    detached: true,
    stdin: "null",
    stdout: "piped",
  }).spawn();
  const kill = () => {
    try {
      Deno.kill(-child.pid, "SIGKILL");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  };
  const timer = setTimeout(kill, TIMEOUT_MS);
  let output = "";
  const finished = (async () => {
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) output += text;
    await child.status;
  })();
  return {
    finished,
    output: () => output,
    async [Symbol.asyncDispose]() {
      clearTimeout(timer);
      kill();
      await finished;
    },
  };
}

let checkoutPath: string | undefined;

/**
 * Copies the sources to a temporary directory and returns its path. Remove it before the next call, which
 * uses the same path, because Deno caches compiled modules by path.
 */
export async function checkOut(): Promise<string> {
  if (checkoutPath !== undefined) await Deno.mkdir(checkoutPath, { mode: 0o700 });
  const directory = checkoutPath ??= await Deno.makeTempDir({ prefix: "docs-" });
  const files = ["main.ts", "deno.json", "deno.lock", "npm.import_map.json"];
  for (const name of [...files, "src", "tools", "crds", "deploy", "examples"]) {
    await cp(ROOT + name, `${directory}/${name}`, { recursive: true });
  }
  return directory;
}

/** Returns a minimal environment with `folders` and Deno on the PATH. */
export function shellEnv(...folders: readonly string[]): Record<string, string> {
  return cleanEnv({ PATH: [...folders, dirname(Deno.execPath()), Deno.env.get("PATH")].join(":") });
}
