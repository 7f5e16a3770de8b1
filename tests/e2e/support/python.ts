/** Installs pinned Python packages into virtual environments in the user's cache folder. */
import { checksum } from "../../../src/util/checksum.ts";
import { CACHE } from "./prepared.ts";
import { run, runOrThrow } from "./process.ts";

const INSTALL_MS = 600_000;

/** Lets Python cache bytecode even if the machine turns that off. Otherwise, every start compiles every module. */
export const PYTHON_ENV = { PYTHONDONTWRITEBYTECODE: "" };

/** Returns the path of an interpreter that has the packages, each given as `name==version`. Installs them on first use. */
export async function pythonWith(...packages: string[]): Promise<string> {
  const name = /^\w+/.exec(packages[0]!)![0];
  const target = `${CACHE}/${name}-${checksum(packages.join())}`;
  const python = `${target}/bin/python`;
  const works = () =>
    run(python, ["-c", `import ${name}`], { env: PYTHON_ENV }).then(({ code }) => code === 0, () => false);
  if (await works()) return python;
  await Deno.mkdir(CACHE, { recursive: true });
  // Install into a temporary folder, so that concurrent tests never see a partial installation.
  const temporary = await Deno.makeTempDir({ dir: CACHE, prefix: `${name}-` });
  try {
    await runOrThrow("python3", ["-m", "venv", temporary], { timeoutMs: INSTALL_MS });
    const pip = [
      "-m",
      "pip",
      "install",
      "--quiet",
      "--no-compile",
      "--disable-pip-version-check",
      ...packages,
    ];
    await runOrThrow(`${temporary}/bin/python`, pip, { timeoutMs: INSTALL_MS });
    await Deno.rename(temporary, target).catch(async (error: unknown) => {
      if (!await works()) throw error; // Another process may have finished first.
    });
  } finally {
    await Deno.remove(temporary, { recursive: true }).catch((error: unknown) => {
      if (!(error instanceof Deno.errors.NotFound)) throw error; // A successful install has renamed the folder.
    });
  }
  return python;
}
