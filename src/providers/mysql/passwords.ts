/**
 * Hashes passwords in each engine's default format, so that they cannot appear in server logs.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { hash, randomBytes } from "node:crypto";

/** The authentication plugin of each engine. */
export const PLUGINS = { mysql: "caching_sha2_password", mariadb: "mysql_native_password" } as const;

/** A supported engine. */
export type Engine = keyof typeof PLUGINS;

const ALPHABET = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/**
 * Hashes a password. If none is given, returns a random hash that no known password matches, because an empty
 * hash lets anyone log in.
 */
export function hashPassword(engine: Engine, password?: string): string {
  if (engine === "mariadb") {
    return `*${hash("sha1", hash("sha1", password ?? randomBytes(32), "buffer")).toUpperCase()}`;
  }
  const salt = randomBytes(10).toString("hex");
  const digest = password === undefined
    ? randomBytes(32)
    : sha256Crypt(Buffer.from(password), Buffer.from(salt));
  return `$A$005$${salt}${encodeDigest(digest)}`;
}

/**
 * Implements MySQL's variant of https://www.akkadia.org/drepper/SHA-crypt.txt, which keeps the whole salt.
 */
function sha256Crypt(password: Buffer, salt: Buffer): Buffer {
  const sha = (...parts: Buffer[]) => hash("sha256", Buffer.concat(parts), "buffer");
  const repeated = (part: Buffer, times: number) =>
    Buffer.alloc(part.length, sha(Buffer.alloc(part.length * times, part)));
  const alternate = sha(password, salt, password);
  const bits = [...password.length.toString(2)].reverse().map((bit) => bit === "1" ? alternate : password);
  let digest = sha(password, salt, Buffer.alloc(password.length, alternate), ...bits);
  const [p, s, none] = [
    repeated(password, password.length),
    repeated(salt, 16 + digest[0]!),
    Buffer.alloc(0),
  ];
  for (let i = 0; i < 5_000; i++) {
    digest = sha(i % 2 ? p : digest, i % 3 ? s : none, i % 7 ? p : none, i % 2 ? digest : p);
  }
  return digest;
}

/** Encodes 32 bytes with the alphabet and byte order of SHA-crypt. */
function encodeDigest(digest: Buffer): string {
  const encode = (...indexes: number[]) => {
    const value = indexes.reduce((sum, index) => sum << 8 | digest[index]!, 0);
    return Array.from({ length: indexes.length + 1 }, (_, i) => ALPHABET[value >> 6 * i & 63]).join("");
  };
  const groups = Array.from({ length: 10 }, (_, i) => encode(...[0, 10, 20].map((n) => (21 * i + n) % 30)));
  return groups.join("") + encode(31, 30);
}
