/**
 * Loads mysql2 and patches its pools to call the TLS options `checkServerIdentity` and `isOptional`.
 *
 * The server's certificate must be checked before the password is sent, but mysql2 has no hook at that point.
 * Its built-in check is not sufficient: if the host is an IP address, it expects a certificate for
 * "localhost", and it accepts the forged certificates that `sql/tls.ts` rejects.
 *
 * @module
 */
import type { ConnectionOptions, TLSSocket } from "node:tls";
import mysql from "mysql2";
import type { PoolConnection } from "mysql2/promise";

export { createPool } from "mysql2/promise";

/** The flag in a server's greeting that offers TLS. */
const CLIENT_SSL = 0x800;

/** The option `ssl` of a pool. */
export interface TlsOptions extends ConnectionOptions {
  /** Returns whether a login may continue in plaintext. It is called only if the server offers no TLS. */
  isOptional?(): boolean;
}

/** The private parts of a mysql2 connection. The tests of `sslmode` fail if they change. */
interface Internals {
  config: { host: string; ssl: TlsOptions | false };
  stream: TLSSocket;
  startTLS(onSecure: (error?: unknown) => void): void;
}

const { prototype } = (mysql as unknown as { PoolConnection: { prototype: Internals } }).PoolConnection;
const { startTLS } = prototype;

prototype.startTLS = function (onSecure) {
  // Force a full handshake, because a resumed TLS session has no certificate to check. mysql2 looks up
  // sessions to resume by the `ssl` object, so it finds none for a copy of that object.
  const ssl = { ...this.config.ssl };
  this.config.ssl = ssl;
  startTLS.call(this, (error) => {
    try {
      error ??= ssl.checkServerIdentity?.(this.config.host, this.stream.getPeerCertificate(true));
    } catch (thrown) {
      error = thrown;
    }
    onSecure(error);
    if (error !== undefined) this.stream.destroy();
  });
};

// If a server offers no TLS, mysql2 hangs up. The server counts each such handshake, and blocks the address after
// 100 of them without a successful login, as happens while a password is wrong. So continue on the same connection,
// like MySQL's own client. mysql2 sets this property to 0 at first, and to the greeting's flags before it reads `ssl`.
Object.defineProperty(prototype, "serverCapabilityFlags", {
  set(this: Internals, flags: number) {
    if (flags === 0) return;
    Object.defineProperty(this, "serverCapabilityFlags", { value: flags });
    const { ssl } = this.config;
    const offersTls = (flags & CLIENT_SSL) !== 0;
    if (ssl && !offersTls && ssl.isOptional?.()) this.config.ssl = false;
  },
});

/** Returns whether a connection uses TLS. */
export function isEncrypted({ connection }: PoolConnection): boolean {
  return (connection as unknown as Internals).stream.encrypted === true;
}
