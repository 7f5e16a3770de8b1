/** Reads repository files for the documentation tests. @module */
import { fileURLToPath } from "node:url";

/** The repository root, with a trailing slash. */
export const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** Reads a file by its path from the repository root. */
export function read(path: string): Promise<string> {
  return Deno.readTextFile(ROOT + path);
}

/** Returns the fenced code blocks of a Markdown document, without list indentation. */
export function codeBlocks(markdown: string): { language: string; text: string; line: number }[] {
  return [...markdown.matchAll(/^( *)```(\w*)\n(.*?)^ *```$/gms)].map((match) => {
    const [, indent, language = "", body = ""] = match;
    return {
      language,
      text: body.replace(new RegExp(`^${indent}`, "gm"), ""),
      line: markdown.slice(0, match.index).split("\n").length,
    };
  });
}

/** Returns the part of a page from the heading `## heading` up to the next one of that level. */
export async function readSection(path: string, heading: string): Promise<string> {
  const section = (await read(path)).split(/^## /m).find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${path} has no section "${heading}"`);
  return section;
}

/** Returns the page's first code block that contains `words`. `names` has replacements for the example's whole words. */
export async function blockWith(
  page: string,
  words: string,
  names: Readonly<Record<string, string>> = {},
): Promise<string> {
  const { text } = codeBlocks(await read(page)).find(({ text }) => text.includes(words))!;
  return text.replace(/\w+/g, (word) => Object.hasOwn(names, word) ? names[word]! : word);
}
