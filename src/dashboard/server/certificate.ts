/**
 * Loads and validates the server's TLS certificate, and reloads it when the files change.
 *
 * @module
 */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import { messageOf } from "../../util/text.ts";
import { pause } from "../../util/wait.ts";

/** Paths of the certificate and private key. */
export interface KeyPairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** A certificate chain and its private key, in PEM format. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
  /** Expiry time in Unix milliseconds. */
  readonly expiresAt: number;
}

/** The certificate or key is unreadable or invalid. The message identifies the file. */
export class KeyPairError extends Error {
  override readonly name = "KeyPairError";
}

/** Interval between checks for changed files, in milliseconds. */
export const RELOAD_INTERVAL_MS = 10_000;

/**
 * Reads and validates a certificate and key.
 *
 * @throws {KeyPairError} If a file is unreadable or invalid, or the two do not match.
 */
export async function readKeyPair(files: KeyPairFiles): Promise<KeyPair> {
  // Try twice, because the files briefly mismatch while they are being rotated.
  const pair = await readOnce(files) ?? await readOnce(files);
  if (pair !== undefined) return pair;
  throw new KeyPairError(`Certificate "${files.certFile}" does not match key "${files.keyFile}"`);
}

/** Reads and parses both files. Returns undefined if the key does not match the certificate. */
async function readOnce({ certFile, keyFile }: KeyPairFiles): Promise<KeyPair | undefined> {
  const cert = await readFile("--tls-cert-file", certFile);
  const key = await readFile("--tls-key-file", keyFile);
  const certificate = parseOrThrow(
    () => new X509Certificate(cert),
    `--tls-cert-file "${certFile}" does not contain a PEM certificate`,
  );
  const privateKey: KeyObject = parseOrThrow(
    () => createPrivateKey(key),
    `--tls-key-file "${keyFile}" does not contain an unencrypted PEM private key`,
  );
  if (!certificate.checkPrivateKey(privateKey)) return undefined;
  // TLS supports fewer kinds of keys than the parser. Find out now, while the previous certificate still serves.
  parseOrThrow(
    () => Deno.createHttpClient({ cert, key }).close(),
    `--tls-key-file "${keyFile}" contains a kind of key that the server does not support`,
  );
  return { cert, key, expiresAt: Date.parse(certificate.validTo) };
}

async function readFile(flag: string, path: string): Promise<string> {
  try {
    return await Deno.readTextFile(path);
  } catch (cause) {
    throw new KeyPairError(`Cannot read ${flag}: ${messageOf(cause)}`, { cause });
  }
}

function parseOrThrow<T>(parse: () => T, message: string): T {
  try {
    return parse();
  } catch (cause) {
    throw new KeyPairError(message, { cause });
  }
}

/** Options for {@linkcode watchKeyPair}. */
export interface WatchKeyPairOptions extends KeyPairFiles {
  /** The key pair that the server started with. */
  readonly current: KeyPair;
  readonly clock: Clock;
  readonly log: Logger;
  readonly use: (pair: KeyPair) => void;
  readonly onFailure?: (() => void) | undefined;
}

/**
 * Polls the files until `signal` aborts. After a failed reload, it logs once and keeps the current key pair.
 */
export async function watchKeyPair(options: WatchKeyPairOptions, signal: AbortSignal): Promise<void> {
  const { clock, log, use, onFailure } = options;
  let { current } = options;
  let lastError: string | undefined;
  while (!signal.aborted) {
    await pause(clock, RELOAD_INTERVAL_MS, signal);
    if (signal.aborted) return;
    try {
      const pair = await readKeyPair(options);
      if (pair.cert !== current.cert || pair.key !== current.key) {
        use(pair);
        current = pair;
        log.log("info", "Reloaded the TLS certificate", {
          code: "CertificateReloaded",
          expires: new Date(pair.expiresAt).toISOString(),
        });
      }
      lastError = undefined;
    } catch (error) {
      const message = messageOf(error);
      if (message === lastError) continue;
      lastError = message;
      onFailure?.();
      log.log("error", "Cannot load the new TLS certificate; still using the previous one", {
        code: "CertificateInvalid",
        error: message,
      });
    }
  }
}
