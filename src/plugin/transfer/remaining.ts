/**
 * Describes the databases on a drained server that no resource uses.
 *
 * @module
 */
import type { HeldDatabase } from "../../api/class_schema.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { nameOf, unreadiness } from "../cluster/resource.ts";

/** A database that a drain cannot move. */
export interface Remaining {
  readonly name: string;
  /** Why it remains, and what to do. */
  readonly advice: string;
  /** Whether it can hold the only version of its data. */
  readonly mayBeNeeded: boolean;
}

/**
 * Returns those of a server's databases that none of the cluster's resources uses. `held` is as old as the operator's
 * last poll, so the resources take precedence.
 */
export function withoutResource(
  held: readonly HeldDatabase[],
  resources: readonly ExternalDatabase[],
): Remaining[] {
  const used = new Set(resources.map(({ status }) => status?.providerId));
  const moved = new Set(
    resources.flatMap(({ status }) => status?.transferHistory?.slice(0, 1) ?? [])
      .filter(({ kind, phase }) => kind === "Move" && phase === "Complete")
      .map(({ source }) => source.providerId),
  );
  const unready = new Set(resources.filter((each) => unreadiness(each) !== undefined).map(nameOf));
  return held.filter(({ id }) => !used.has(id)).map((database) => {
    const { id, resource } = database;
    const name = resource === undefined ? id : `${resource} (${id})`;
    const state = moved.has(id) ? "Moved" : database.state;
    if (state === "Moved" && unready.has(resource ?? "")) {
      const advice = "A move left it behind, but its resource is not ready and may need it. Fix that first.";
      return { name, advice, mayBeNeeded: true };
    }
    return { name, advice: adviceFor({ ...database, state }), mayBeNeeded: state !== "Moved" };
  });
}

function adviceFor({ state, purgeAt }: HeldDatabase): string {
  const toMove = "To move it, apply its manifest again, and repeat the drain.";
  const kept = purgeAt === undefined ? "" : ` It is kept until at least ${purgeAt}.`;
  switch (state) {
    case "Moved":
      return `A move left it behind, as a restore point.${kept}`;
    case "Returned":
      return "It has the writes that its recovery lacked, and does not expire. Its team can copy it from its restore point.";
    case "Retained":
      return `It is retained, so applications may still use it. ${toMove} If nobody needs it, drop it.`;
    case "Deleted":
      return `It was deleted, and can be undeleted until at least ${purgeAt}. ${toMove} If nobody needs it, wait until then, or drop it.`;
    case "Live":
      return `Its resource was just deleted, or is in another cluster. ${toMove} For another cluster, run the drain there.`;
    case "Unreadable":
      return "The operator cannot read its record. The operator's log has the cause. Fix that, and repeat the drain.";
  }
}
