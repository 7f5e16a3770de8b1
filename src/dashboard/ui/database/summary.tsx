/** The facts at the top of a database's page. @module */
import type { JSX } from "preact";
import { isDown } from "../../model/fleet.ts";
import type { DatabaseDetail } from "../../model/responses.ts";
import { LastBackup } from "../last_backup.tsx";
import { now } from "../live/model.ts";
import { Command } from "../reasons/help.tsx";
import { Stat } from "../stat.tsx";
import { relative } from "../text/format.ts";
import { displayText } from "../text/safe.ts";
import { Usage } from "../usage.tsx";

/** Shows the last backup, the size, the server and how to connect, with the labels of `kubectl edb status`. */
export function Summary({ row, backups, secrets }: DatabaseDetail): JSX.Element {
  return (
    <dl class="panel stats summary">
      <Stat name="Last backup" note={backupNote({ row, backups })}>
        <LastBackup row={row} />
      </Stat>
      <Stat
        name={row.used === undefined ? "Size" : "Usage"}
        note={isDown(row) ? "When last seen" : undefined}
      >
        <Usage row={row} />
      </Stat>
      <Stat name="Endpoint" note={row.className && displayText(`Class ${row.className}`)}>
        {displayText(row.endpoint ?? "–")}
      </Stat>
      <div>
        <dt>Connect</dt>
        <dd>
          {secrets.length > 0 && row.ready !== "False"
            ? <Command text={displayText(`kubectl edb connect ${row.name} -n ${row.namespace}`)} />
            : (
              <p class="muted">
                {secrets.length > 0
                  ? "You can connect once the database is ready."
                  : "The database has no connection Secret."}
              </p>
            )}
          {secrets[0] && <small class="muted">Secret {displayText(secrets[0].name)}</small>}
        </dd>
      </div>
    </dl>
  );
}

function backupNote({ row, backups }: Pick<DatabaseDetail, "row" | "backups">): string | undefined {
  if (backups?.verifiedAt !== undefined) return `Last verified ${relative(backups.verifiedAt, now.value)}`;
  if (row.notBackedUp !== undefined || row.providerId === undefined) return undefined;
  return backups === undefined ? "The operator takes none in this class" : "Not verified";
}
