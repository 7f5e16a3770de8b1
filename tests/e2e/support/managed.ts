/** What the imitations of managed servers share. @module */
import { assert, assertNotMatch } from "@std/assert";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { blockWith, codeBlocks, read } from "../../docs/support.ts";
import { CALL } from "../../support/provider_calls.ts";

/** Returns the SQL directly under these headings of docs/tasks/administrator/managed-servers.md, which links to the vendors' pages. */
export async function documentedSql(headings: readonly string[], password: string): Promise<string> {
  const sections = (await read("docs/tasks/administrator/managed-servers.md")).split(/^#+ /m);
  return headings.map((heading) => {
    const section = sections.find((text) => text.startsWith(`${heading}\n`));
    assert(section !== undefined, heading);
    return /```sql(.*?)```/s.exec(section)?.[1] ?? "";
  }).join("").replace("…", password);
}

/** Returns what a class would report about its only server. */
export async function findings(provider: DatabaseProvider) {
  const { servers, warnings } = await provider.info(CALL);
  return { closed: servers![0]!.closed, warnings };
}

/** Returns the statements that a message asks an administrator to run. */
export function fixIn(message: string | undefined): string[] {
  const [, statements] = /to run[^:]*: (.*);/.exec(message ?? "") ?? [];
  assert(statements !== undefined, `no fix in: ${message}`);
  return statements.split("; ");
}

/** The guide for the problems whose messages have no SQL. */
export const REPAIRS = "docs/tasks/administrator/repair.md";

/** Asserts that a message has no SQL. Returns the first SQL block with these `words` in the section that it links to. */
export async function cureFor(
  message: string | undefined,
  words = "",
  names: Readonly<Record<string, string>> = {},
): Promise<string> {
  assertNotMatch(message!, /to run|\b(ALTER|CREATE|DROP|GRANT|REVOKE) [A-Z]+ /);
  const [, page, anchor] = /.*(docs\/\S+\.md)#([\w-]+)/s.exec(message!) ?? [];
  assert(page, `no link in: ${message}`);
  const section = (await read(page)).split(/^## /m).find((text) =>
    text.toLowerCase().replaceAll(" ", "-").startsWith(`${anchor}\n`)
  );
  const block = codeBlocks(section!).find(({ language, text }) => language === "sql" && text.includes(words));
  return await blockWith(page, block!.text, names);
}
