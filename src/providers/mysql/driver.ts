/**
 * Loads mysql2 and makes its pools honor the TLS option `checkServerIdentity`.
 *
 * mysql2 has no hook between the TLS handshake and the login. Its own check compares the certificate of an IP
 * address with "localhost", and lacks the protection against forged certificates in `sql/tls.ts`.
 *
 * @module
 */
import type { ConnectionOptions, TLSSocket } from "node:tls";
import mysql from "mysql2";

export { createPool } from "mysql2/promise";

/** The private parts of a mysql2 connection. The tests of `sslmode` fail if they change. */
interface Internals {
  config: { host: string; ssl: ConnectionOptions };
  stream: TLSSocket;
  startTLS(onSecure: (error?: unknown) => void): void;
}

const { prototype } = (mysql as unknown as { PoolConnection: { prototype: Internals } }).PoolConnection;
const { startTLS } = prototype;

prototype.startTLS = function (onSecure) {
  // A resumed TLS session has no certificate to check. mysql2 uses the `ssl` object as the key of its session
  // cache, so copying the object forces a full handshake.
  const ssl = this.config.ssl = { ...this.config.ssl };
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
