/**
 * Chooses the demo's version of PostgreSQL. Jobs need client programs of their server's version, and npm has only servers.
 *
 * @module
 */
import { ClientsMissing, pathWithClients } from "../../kube/local_jobs/client_programs.ts";
import { buildOf } from "./binaries.ts";

/** The version that the guides ask for. The demo runs it unless only the client programs of another are installed. */
export const USUAL_VERSION = "16";

/** In order of preference. A newer server accepts the guides' manifests too. */
const VERSIONS = [USUAL_VERSION, "17", "18", "15", "14"].filter((version) => buildOf(version) !== undefined);

/** What to tell a user who has no client programs. */
export const INSTALL_CLIENTS = "Backups, copies, restores and moves need pg_dump, pg_restore and psql, " +
  `and the demo found none of PostgreSQL ${VERSIONS.toSorted()[0]} to ${VERSIONS.toSorted().at(-1)}.\n` +
  'Run "sudo apt install postgresql-client" (Debian, Ubuntu), "sudo dnf install postgresql" (Fedora) or ' +
  `"brew install postgresql@${USUAL_VERSION}" (macOS), and restart the demo.`;

/** An installation of the client programs. */
export interface Clients {
  readonly version: string;
  /** A PATH that leads to them. */
  readonly path: string;
}

/** Returns the client programs of the most preferred version that has any. */
export async function findClients(signal: AbortSignal): Promise<Clients | undefined> {
  for (const version of VERSIONS) {
    try {
      return { version, path: await pathWithClients(Number(version), Deno.env.get("PATH") ?? "", signal) };
    } catch (error) {
      if (!(error instanceof ClientsMissing)) throw error;
    }
  }
  return undefined;
}
