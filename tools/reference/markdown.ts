/**
 * Markdown helpers for the generated pages.
 *
 * @module
 */

/** Returns the comment that marks a page as generated. */
export function generatedFrom(source: string): string {
  return `<!-- Generated from ${source} by \`deno task generate\`; do not edit. -->`;
}

/** Formats a table of Markdown cells. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map((row) => `| ${row.map(cell).join(" | ")} |`).join("\n");
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|").replace(/\s*\n\s*/g, " ");
}

/** Formats inline code. Empty text stays empty. */
export function code(text: string): string {
  return text === "" ? "" : `\`${text}\``;
}

/** Formats a comma-separated list of inline code. */
export function codes(names: readonly string[]): string {
  return names.map(code).join(", ");
}

/** Joins the nonempty blocks into a document. */
export function page(...blocks: readonly string[]): string {
  return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}
