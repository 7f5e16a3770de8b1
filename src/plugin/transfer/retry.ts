/**
 * Formats the command that repeats a failed or canceled request.
 *
 * @module
 */
import { pointNameOf } from "../../api/restore_points.ts";
import type { TransferRequest } from "../../api/transfer_request.ts";
import { shellWord } from "../../util/text.ts";
import type { Invocation } from "../invocation.ts";
import { kubectlCommand } from "../terminal/shell.ts";

/** Returns a line with the command. It names the exact point, because `backup/latest` can soon mean a backup of the damage. */
export function howToRetry(invocation: Invocation, request: TransferRequest): string {
  const words = argumentsFor(invocation.name, request);
  if ("version" in request && request.version !== undefined) words.push(`--version=${request.version}`);
  if (request.kind === "Recovery") {
    for (const role of request.withoutRoles ?? []) words.push(`--without-role=${role}`);
  }
  if (request.allowOwnerChange) words.push("--allow-owner-change");
  if (invocation.restart) words.push("--restart");
  const command = kubectlCommand(invocation, `edb ${words.map(shellWord).join(" ")}`);
  return `To try again, run: ${command}`;
}

function argumentsFor(name: string, request: TransferRequest): string[] {
  if (request.kind === "Backup") return ["backup", name];
  if (request.kind === "Move") return ["move", name];
  return ["restore", name, `--from=${pointNameOf(request)}`];
}
