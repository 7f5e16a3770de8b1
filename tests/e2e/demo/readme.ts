/** Types the README's commands into a terminal. @module */
import { assertEquals } from "@std/assert";
import { read } from "../../docs/support.ts";
import { folderOf, remainsOf } from "./support.ts";
import type { Terminal } from "./terminal.ts";

/** Returns the README's command for a task. */
export async function commandOf(task: string): Promise<string> {
  return new RegExp(`^npx .* task ${task}\\b`, "m").exec(await read("README.md"))![0];
}

export async function runDemo(
  terminal: Terminal,
  meanwhile?: (terminal: Terminal) => Promise<void>,
): Promise<void> {
  await terminal.enter(`${await commandOf("demo")} --listen 127.0.0.1:0`);
  await terminal.shows(/All 3 are Ready/);
  const [, endpoint] = await terminal.shows(/inventory +postgres .*(127\.0\.0\.1:\d+)\s/);
  await meanwhile?.(terminal);
  const folder = await folderOf(endpoint!);
  await terminal.interrupt();
  assertEquals(await remainsOf(endpoint!, folder), []);
}
