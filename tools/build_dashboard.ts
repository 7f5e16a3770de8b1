/**
 * Builds `src/dashboard/ui/` into `dist/page/`, unless the output is up to date.
 *
 * Asset names contain a content hash so that browsers can cache them indefinitely. With `--soft`, a failed
 * build prints its error but exits with 0, so that the operator can start without the dashboard.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { fileURLToPath } from "node:url";
import { diagramCss } from "../src/dashboard/chart/style.ts";
import { messageOf } from "../src/util/text.ts";
import { write } from "./output.ts";

const ROOT = new URL("../", import.meta.url);
const SOURCE = new URL("src/dashboard/ui/", ROOT);
const TARGET = new URL("dist/page/", ROOT);
/** Style sheets, in cascade order. */
const STYLES = ["base.css", "fleet.css", "chart.css", "database.css", "transfer.css"];
/** Files and folders whose changes trigger a rebuild. */
const INPUTS = [
  "src/dashboard/",
  "src/statechart/",
  "src/resource/",
  "src/util/",
  "tools/build_dashboard.ts",
  "deno.lock",
];

/** The name and size of an output file. */
export interface BuiltFile {
  readonly name: string;
  readonly bytes: number;
  readonly gzipped: number;
}

/** Builds the dashboard, replacing the contents of `target`. `flags` are passed to `deno bundle`. */
export async function buildDashboard(
  target: URL = TARGET,
  flags: readonly string[] = [],
): Promise<BuiltFile[]> {
  const [script, styles, icon, html] = await Promise.all([
    bundle(flags),
    Promise.all(STYLES.map((name) => Deno.readTextFile(new URL(`style/${name}`, SOURCE)))),
    Deno.readTextFile(new URL("icon.svg", SOURCE)),
    Deno.readTextFile(new URL("index.html", SOURCE)),
  ]);
  // Import the diagrams here, so that the statechart is not loaded when the build is already up to date.
  const { allDiagrams } = await import("../src/dashboard/chart/layout.ts");
  styles.push(diagramCss((light, dark) => `light-dark(${light}, ${dark})`));
  const assets = [
    asset("page", "js", script),
    asset("page", "css", minifyCss(styles.join("\n"))),
    asset("icon", "svg", icon),
    { plain: "diagrams.json", name: "diagrams.json", text: JSON.stringify(allDiagrams()) },
  ];
  const index = assets.reduce(
    (text, { plain, name }) => text.replaceAll(`/assets/${plain}`, `/assets/${name}`),
    html,
  );
  await Deno.remove(target, { recursive: true }).catch(ignoreMissing);
  await Deno.mkdir(new URL("assets/", target), { recursive: true });
  for (const { name, text } of assets) await Deno.writeTextFile(new URL(`assets/${name}`, target), text);
  await Deno.writeTextFile(new URL("index.html", target), index);
  return [...assets, { name: "index.html", text: index }]
    .map(({ name, text }) => ({ name, bytes: text.length, gzipped: gzipSync(text).length }));
}

async function bundle(flags: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "bundle",
      "--quiet",
      ...flags,
      "--platform",
      "browser",
      "--minify",
      fileURLToPath(new URL("main.tsx", SOURCE)),
    ],
    cwd: ROOT,
    env: { NO_COLOR: "1" },
  }).output();
  const decoder = new TextDecoder();
  if (code !== 0) throw new Error(`Cannot bundle the dashboard: ${decoder.decode(stderr)}`);
  return decoder.decode(stdout);
}

/** Returns an asset with its source name and its content-hashed name. */
function asset(stem: string, extension: string, text: string) {
  const digest = createHash("sha256").update(text).digest("hex").slice(0, 12);
  return { plain: `${stem}.${extension}`, name: `${stem}.${digest}.${extension}`, text };
}

/** Removes comments and indentation. */
function minifyCss(css: string): string {
  return css.replace(/\/\*[\s\S]*?\*\//g, "").replace(/\s*\n\s*/g, "\n").trim();
}

/** Hashes all build inputs. */
async function digest(): Promise<string> {
  const hash = createHash("sha256");
  for (const input of INPUTS) {
    const url = new URL(input, ROOT);
    const files = input.endsWith("/") ? await filesBelow(url) : [url];
    for (const file of files) {
      hash.update(file.pathname.slice(ROOT.pathname.length)).update(await Deno.readFile(file));
    }
  }
  return hash.digest("hex");
}

async function filesBelow(folder: URL): Promise<URL[]> {
  const files: URL[] = [];
  for await (const entry of Deno.readDir(folder)) {
    if (entry.isDirectory) files.push(...await filesBelow(new URL(`${entry.name}/`, folder)));
    else files.push(new URL(entry.name, folder));
  }
  return files.sort((a, b) => a.pathname < b.pathname ? -1 : 1);
}

/** Rebuilds the dashboard if its inputs changed, and returns a message if it did. */
async function buildIfChanged(): Promise<string | undefined> {
  const stamp = new URL("built-from", TARGET);
  const inputHash = await digest();
  if (await Deno.readTextFile(stamp).catch(ignoreMissing) === inputHash) return undefined;
  const built = await buildDashboard();
  await Deno.writeTextFile(stamp, inputHash);
  const total = built.reduce((sum, { gzipped }) => sum + gzipped, 0);
  return `Built the dashboard (${Math.round(total / 1_000)} kB compressed)\n`;
}

function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof Deno.errors.NotFound)) throw error;
}

if (import.meta.main) {
  try {
    const message = await buildIfChanged();
    if (message !== undefined) write(Deno.stderr, message);
  } catch (error) {
    write(Deno.stderr, `${messageOf(error)}\n`);
    if (!Deno.args.includes("--soft")) Deno.exit(1);
  }
}
