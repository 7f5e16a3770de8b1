/**
 * Reads what users have skipped, without using the operator's logic.
 *
 * @module
 */
import { ANNOTATION } from "../../../../src/api/constants.ts";
import { type ExternalDatabase, keyText } from "../../../../src/api/schema.ts";
import { isOneDatabase } from "../../../support/transfers/storage.ts";

/** Returns whether the resource's annotation has this database ID or UID. */
export function names(object: ExternalDatabase, id: string): boolean {
  return entriesOf(object).some((entry) => isOneDatabase(entry, id));
}

/** What the resources with each name have ever named. A skip can outlast its annotation. */
export class SkipHistory {
  readonly #named = new Map<string, Set<string>>();

  add(object: ExternalDatabase): void {
    const key = keyText(object.metadata);
    // A restore of an earlier database's backup settles that database as a skip does.
    const { transfer, providerId } = object.status ?? {};
    const source = transfer?.kind === "Restore" && transfer.phase === "Complete"
      ? transfer.source
      : undefined;
    const isRestored = source?.name === key && !isOneDatabase(source.providerId, providerId);
    for (const entry of [...entriesOf(object), ...isRestored ? [source.providerId] : []]) {
      this.#named.set(key, (this.#named.get(key) ?? new Set()).add(entry));
    }
  }

  has({ metadata }: ExternalDatabase, id: string): boolean {
    return [...this.#named.get(keyText(metadata)) ?? []].some((entry) => isOneDatabase(entry, id));
  }

  /** Returns whether the resource may get a new database beside this one. Its UID allows that, but no purge. */
  allowsCreate(object: ExternalDatabase, id: string): boolean {
    return this.has(object, id) || this.has(object, object.metadata.uid);
  }
}

function entriesOf({ metadata }: ExternalDatabase): string[] {
  return metadata.annotations?.[ANNOTATION.skipDatabase]?.split(",") ?? [];
}
