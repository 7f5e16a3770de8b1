/**
 * Adds advice to a class's status when a server still has its databases, but has lost the operator's records of them.
 *
 * Without a backup, the operator can rebuild a record only from the resource that owns the database. A provider reports
 * the loss but cannot see the resources, so the advice is chosen here.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { isObserveOnly } from "../../resource/model/spec.ts";
import type { ServerView } from "../../resource/view.ts";
import { quote } from "../../util/text.ts";

/** Adds the next step to the fault of a server that has lost records. `resources` returns those of all classes. */
export function withRebuildAdvice(
  server: ServerView,
  className: string,
  resources: () => ExternalDatabase[],
): ServerView {
  const { fault, rebuildsRecords = false } = server;
  if (fault?.reason !== "RecordsLost") return server;
  const lost = new Set(fault.lostIds.map(nameIn));
  // An ObserveOnly resource can record the database too, but never writes to it.
  const owner = resources().find((each) => !isObserveOnly(each) && lost.has(nameIn(each.status?.providerId)));
  const advice = owner === undefined ? WITHOUT_RESOURCE : rebuildAdvice(owner, className, rebuildsRecords);
  return { ...server, fault: { ...fault, message: `${fault.message}. ${advice}` } };
}

const WITHOUT_RESOURCE = "The operator cannot rebuild them, because no resource owns these databases. " +
  "If there is no backup, adopt each database through spec.adoption, as described in docs/reference/database-servers.md#records";

function rebuildAdvice(
  { metadata, status }: ExternalDatabase,
  className: string,
  isRebuilding: boolean,
): string {
  // Classes can share a server. The parameter works only in the class of the resource that owns the database.
  const ownerClass = status?.className ?? className;
  if (isRebuilding && ownerClass === className) {
    return `If the operator does not rebuild them, see the conditions of ${metadata.namespace}/${metadata.name}`;
  }
  return `If there is no backup, set the parameter rebuildRecords of class ${quote(ownerClass)} to "true"`;
}

/** Returns the database's name. The other parts of an ID can be lost together with the records. */
function nameIn(id = ""): string | undefined {
  return id.split("/")[1];
}
