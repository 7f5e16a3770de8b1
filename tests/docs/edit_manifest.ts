/**
 * Adds the YAML fragment on standard input to the manifest that the argument names, as the reader of a guide would.
 * The manifest keeps its comments. docs/contributing/testing.md#yaml-in-guides has the rules.
 *
 * @module
 */
import { isMap, isScalar, isSeq, parseDocument, type YAMLMap } from "yaml";

function addFields(manifest: YAMLMap, fragment: YAMLMap): void {
  for (const { key, value } of fragment.items) {
    const existing = manifest.get(key, true);
    if (isScalar(value) && value.value === null) manifest.delete(key);
    else if (isMap(existing) && isMap(value)) addFields(existing, value);
    else if (isSeq(existing) && isSeq(value)) existing.items.push(...value.items);
    else manifest.set(key, value);
  }
}

function parse(text: string) {
  const document = parseDocument<YAMLMap, false>(text);
  if (document.errors.length > 0) throw document.errors[0];
  return document;
}

const path = Deno.args[0]!;
const manifest = parse(await Deno.readTextFile(path));
const fragment = await new Response(Deno.stdin.readable).text();
addFields(manifest.contents, parse(fragment.replace(/^( *)# Remove `(\w+)`.*/gm, "$1$2: null")).contents);
await Deno.writeTextFile(path, manifest.toString({ lineWidth: 0 }));
