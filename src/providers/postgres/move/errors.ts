/** The refusals of a move. @module */
import type { SqlFix } from "../../../api/transfer.ts";
import { printable } from "../../classify.ts";
import { ProviderError } from "../../provider.ts";

/** A refusal can list many roles. With a short prefix, this still fits into `status.transfer.message`. */
export const MAX_REFUSAL = 3_800;

/** Returns the error for a move that cannot work. */
export function cannotMove(why: string, fixes?: readonly SqlFix[]): ProviderError {
  return new ProviderError("rejected", printable(why, MAX_REFUSAL), {
    code: "CannotMove",
    maxLength: MAX_REFUSAL,
    fixes,
  });
}
