/**
 * Finds out whether a server accepts logins without TLS. Only a superuser can read `pg_hba.conf`, so the check
 * starts a login and leaves when the server asks for a password. It sends no credentials.
 *
 * @module
 */
import { connect } from "node:net";
import type { ServerAddress } from "../../../api/server_list.ts";
import { type Clock, NOW } from "../../../util/clock.ts";
import { withDeadline } from "../../../util/wait.ts";
import type { Call } from "../../sql/call.ts";

/** A StartupMessage (length 51, protocol 3.0) for a role that, like a tenant's, no rule names. */
const STARTUP = "\0\0\0\x33\0\x03\0\0user\0edb_tls_check\0database\0edb_tls_check\0\0";
/** The server logs each refusal, so the check is repeated only after this long. */
const REFUSED_MS = 3_600_000;

/** The result of the check for one server. */
export class PlaintextCheck {
  /** Undefined until the server has given a definite answer. */
  refused: boolean | undefined;
  #due = NOW;

  constructor(private readonly address: ServerAddress, private readonly clock: Clock) {}

  /** Updates {@linkcode refused}. Without a definite answer, the previous one stays until the next check. */
  async check({ signal }: Call): Promise<void> {
    const { clock, address: { host, port } } = this;
    if (clock.monotonic() < this.#due) return;
    const deadline = { clock, ms: 2_000, action: "The TLS check", signal };
    const reply = await withDeadline(deadline, async (signal) => {
      const socket = connect({ host, port, signal });
      socket.write(STARTUP);
      return String((await socket.take(1).toArray())[0]);
    }).catch(() => "");
    // "R" is an authentication request. SQLSTATE 28000 is a refusal by pg_hba.conf.
    if (reply.startsWith("R")) this.refused = false;
    if (!reply.includes("\0C28000\0")) return;
    this.refused = true;
    this.#due = clock.monotonic() + REFUSED_MS;
  }
}
