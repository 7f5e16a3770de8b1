/** The data that the operator can put back into a database. @module */
import type { JSX } from "preact";
import { formatQuantity } from "../../../api/quantity.ts";
import type { DatabaseDetail, RestorePointView } from "../../model/responses.ts";
import { CopyButton } from "../copy.tsx";
import { Link } from "../link.tsx";
import { Command } from "../reasons/help.tsx";
import { databasePath } from "../route.ts";
import { displayText } from "../text/safe.ts";
import { RelativeTime } from "../timestamps.tsx";

type Props = Pick<DatabaseDetail, "row" | "restorePoints">;

const KINDS: Readonly<Record<RestorePointView["kind"], string>> = {
  Copy: "Copy",
  Replaced: "Replaced by a restore",
  Moved: "Left behind by a move",
  Returned: "On a lost server that has returned",
  Backup: "Backup",
};

/** Lists the restore points, if there are any. */
export function RestorePoints({ row, restorePoints }: Props): JSX.Element | null {
  const { total = 0, items = [] } = restorePoints ?? {};
  if (total === 0) return null;
  return (
    <section class="panel restore-points" aria-labelledby="restore-points-heading">
      <h2 id="restore-points-heading">Restore points</h2>
      <ul class="long-list">
        {items.map((
          { name, kind, dataTime, expiresAt, unready, command, isOfEarlierDatabase, ...backup },
        ) => (
          <li key={name}>
            {kind === "Copy"
              ? <Link href={databasePath(row.namespace, name)}>{displayText(name)}</Link>
              : <code>{displayText(name)}</code>}
            {command && <CopyButton text={() => displayText(command)} label="Copy restore command" />}
            <p class="muted">
              {KINDS[kind]}
              {backup.requested && " on request"}
              {isOfEarlierDatabase && " of an earlier database"}
              {backup.monthly && " (monthly)"}
              {unready && ` (${displayText(unready)})`} · {kind === "Returned" ? "replaced" : "data from"}
              {" "}
              <RelativeTime at={displayText(dataTime)} /> · {expiresAt === undefined ? "kept for now" : (
                <>
                  expires <RelativeTime at={displayText(expiresAt)} />
                </>
              )}
              {expiresAt !== undefined && kind !== "Backup" && row.ready !== "True" &&
                ", but not while the database is not ready"}
              {backup.bytes !== undefined && ` · ${formatQuantity(backup.bytes)} · `}
              {kind === "Backup" && <Verification {...backup} />}
            </p>
          </li>
        ))}
        {total > items.length && <li class="muted">and {total - items.length} more</li>}
      </ul>
    </section>
  );
}

function Verification(
  { empty, trial, verifiedAt, trialFailedAt }: Partial<RestorePointView>,
): JSX.Element {
  if (empty) return <span>empty</span>;
  if (trialFailedAt !== undefined) {
    return (
      <span class="danger">
        trial failed <RelativeTime at={displayText(trialFailedAt)} />
      </span>
    );
  }
  if (verifiedAt === undefined) return <span>not verified</span>;
  return (
    <span>
      verified <RelativeTime at={displayText(verifiedAt)} />{" "}
      ({trial === "Full" ? "with rows" : "schema only"})
    </span>
  );
}

/** Shows the command that restores the recommended point, if there is one. */
export function BestRestore({ restorePoints }: Pick<Props, "restorePoints">): JSX.Element | null {
  const command = restorePoints?.items.find((each) => each.isAdvised)?.command;
  return command === undefined ? null : <Command text={displayText(command)} />;
}
