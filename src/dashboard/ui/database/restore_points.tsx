/** The data that the operator can put back into a database. @module */
import type { JSX } from "preact";
import type { DatabaseDetail, RestorePointView } from "../../server/api/types.ts";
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
  Backup: "Backup",
};

/** Lists the restore points, if there are any. */
export function RestorePoints({ row, restorePoints }: Props): JSX.Element | null {
  if (!restorePoints?.total) return null;
  const { total, items } = restorePoints;
  return (
    <section class="panel restore-points" aria-labelledby="restore-points-heading">
      <h2 id="restore-points-heading">Restore points</h2>
      <ul class="long-list">
        {items.map(({ name, kind, dataTime, purgeAt, unready, command }) => (
          <li key={name}>
            {kind === "Copy"
              ? <Link href={databasePath(row.namespace, name)}>{displayText(name)}</Link>
              : <code>{displayText(name)}</code>}
            {command && <CopyButton text={() => displayText(command)} label="Copy restore command" />}
            <p class="muted">
              {KINDS[kind]}
              {unready && ` (${displayText(unready)})`} · data from{" "}
              <RelativeTime at={displayText(dataTime)} /> · {purgeAt === undefined ? "no expiry" : (
                <>
                  expires <RelativeTime at={purgeAt} />
                </>
              )}
              {purgeAt !== undefined && row.ready !== "True" && ", but not while the database is not ready"}
            </p>
          </li>
        ))}
        {total > items.length && <li class="muted">and {total - items.length} more</li>}
      </ul>
    </section>
  );
}

/** Shows the command that restores the newest data, if there is a restore point. */
export function BestRestore({ restorePoints }: Pick<Props, "restorePoints">): JSX.Element | null {
  const command = restorePoints?.items.find((each) => each.command !== undefined)?.command;
  return command === undefined ? null : <Command text={displayText(command)} />;
}
