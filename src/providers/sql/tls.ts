/**
 * TLS settings for database servers. On every engine, `sslmode` has the meaning that libpq gives it.
 *
 * @module
 */
import { checkServerIdentity, type ConnectionOptions, type DetailedPeerCertificate } from "node:tls";
import type { ServerAddress, SslMode } from "../../api/server_list.ts";
import { hostOf, isLoopback } from "../../util/address.ts";

/** The DER encoding of the version field of an X.509 version 3 certificate. */
const VERSION_3 = [0xa0, 3, 2, 1, 2];

/** Returns the mode in effect. As in libpq, `require` verifies the certificate chain if a CA is given. */
export function effectiveMode({ sslmode, caCert }: ServerAddress): SslMode {
  return sslmode === "require" && caCert !== undefined ? "verify-ca" : sslmode;
}

/** Returns true if a client in this mode refuses to connect without TLS. */
export function requiresTls(mode: SslMode | undefined): boolean {
  return mode === "require" || mode === "verify-ca" || mode === "verify-full";
}

/** Returns true if connections fail unless the server has a trusted certificate. */
export function isVerified(address: ServerAddress): boolean {
  return effectiveMode(address).startsWith("verify-");
}

/** Returns the options for an encrypted connection. */
export function tlsOptions(address: ServerAddress): ConnectionOptions {
  const { host, sslmode, caCert } = address;
  return {
    rejectUnauthorized: isVerified(address),
    ...(caCert === undefined ? {} : { ca: caCert }),
    checkServerIdentity: (_name, certificate) => {
      if (isVerified(address) && hasVersion1(certificate as DetailedPeerCertificate)) {
        return new Error("cannot verify an X.509 version 1 certificate. Reissue it with a subjectAltName");
      }
      // Check the configured host, because some drivers pass "localhost" when they connect to an IP address.
      return sslmode === "verify-full" ? checkServerIdentity(host, certificate) : undefined;
    },
  };
}

/**
 * Returns true if the chain has a certificate older than X.509 version 3. With a version 1 certificate, Deno
 * 2.9 checks only issuer names and not signatures, so anyone could forge the chain.
 */
function hasVersion1(leaf: DetailedPeerCertificate): boolean {
  const chain = new Set([leaf]);
  for (const { raw, issuerCertificate } of chain) {
    // In DER, the version field follows two SEQUENCE headers.
    const afterHeader = (at: number) => at + 2 + Math.max(0, raw[at + 1]! - 0x80);
    const start = afterHeader(afterHeader(0));
    if (!VERSION_3.every((byte, n) => raw[start + n] === byte)) return true;
    if (issuerCertificate) chain.add(issuerCertificate);
  }
  return false;
}

/** Returns true if connections need a warning. Turning TLS off is a safe choice if they never leave the machine. */
export function isInsecure(address: ServerAddress): boolean {
  const { host: hostname, port, sslmode } = address;
  if (sslmode === "disable") return !isLoopback(hostOf({ hostname, port }));
  return !isVerified(address);
}
