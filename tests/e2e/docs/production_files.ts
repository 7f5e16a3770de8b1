/** Edits a copy of examples/production/, as the guides ask their reader to. @module */
import { cp } from "node:fs/promises";
import { assertNotEquals } from "@std/assert";
import { ROOT } from "../../docs/support.ts";

const FOLDER = "examples/production";

type File = "values" | "class" | "database";

/** The files in a reader's folder. */
export class ProductionFiles {
  private constructor(private readonly directory: string) {}

  /** Copies the files, and replaces their placeholders. Without `bucket`, removes the class's `backups`. */
  static async copyTo(
    directory: string,
    { version, bucket, registry = "registry.example/" }: {
      version?: string;
      bucket?: string;
      registry?: string;
    } = {},
  ): Promise<ProductionFiles> {
    await cp(ROOT + FOLDER, `${directory}/${FOLDER}`, { recursive: true });
    const files = new ProductionFiles(directory);
    await files.replace("values", "REGISTRY/", registry);
    if (version !== undefined) await files.replace("database", '"16"', `"${version}"`);
    if (bucket === undefined) await files.replace("class", /^ {2}backups:.*/ms, "");
    else await files.replace("class", "s3://BUCKET", `s3://${bucket}`);
    return files;
  }

  async replace(file: File, old: string | RegExp, replacement: string): Promise<void> {
    const path = `${this.directory}/${FOLDER}/${file}.yaml`;
    const before = await Deno.readTextFile(path);
    const after = before.replace(old, replacement);
    assertNotEquals(after, before, `${path} lacks ${old}`);
    await Deno.writeTextFile(path, after);
  }

  async uncomment(file: File, ...keys: string[]): Promise<void> {
    for (const key of keys) await this.replace(file, `# ${key}:`, `${key}:`);
  }
}
