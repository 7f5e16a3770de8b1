/**
 * Hashes passwords for the server's authentication plugins, so that they cannot appear in server logs.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { hash, randomBytes } from "node:crypto";

/** How the hashes of each supported plugin start. */
const PREFIXES = { caching_sha2_password: "$A$005$", mysql_native_password: "*", sha256_password: "$5$" };

/** An authentication plugin that the operator can hash passwords for. */
export type Plugin = keyof typeof PREFIXES;

/** The plugins that users can have on each engine. The first is the engine's default. */
export const PLUGINS = {
  mysql: ["caching_sha2_password", "mysql_native_password", "sha256_password"],
  mariadb: ["mysql_native_password"],
} satisfies Record<string, Plugin[]>;

/** A supported engine. */
export type Engine = keyof typeof PLUGINS;

const ALPHABET = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/**
 * Returns the supported plugins that a server allows, with the one for new users first.
 *
 * @param policy MySQL's `authentication_policy`. It starts with a required plugin, with `*:` and a default, or with `*`.
 * @param fallback MySQL 8.0's `default_authentication_plugin`.
 */
export function allowedPlugins(engine: Engine, policy = "*", fallback?: string): readonly Plugin[] {
  const [first, preferred = fallback] = policy.toLowerCase().split(",")[0]!.trim().split(":");
  const required = PLUGINS[engine].filter((plugin) => plugin === first);
  if (required.length > 0) return required;
  return PLUGINS[engine].toSorted((a, b) => Number(b === preferred) - Number(a === preferred));
}

/** Returns the plugin for which {@linkcode hashPassword} made a hash. */
export function pluginOf(passwordHash: string): Plugin {
  return PLUGINS.mysql.find((plugin) => passwordHash.startsWith(PREFIXES[plugin]))!;
}

/**
 * Hashes a password. If none is given, returns a random hash that no known password matches, because an empty
 * hash lets anyone log in.
 */
export function hashPassword(plugin: Plugin, password?: string): string {
  const prefix = PREFIXES[plugin];
  if (plugin === "mysql_native_password") {
    return prefix + hash("sha1", hash("sha1", password ?? randomBytes(32), "buffer")).toUpperCase();
  }
  const salt = randomBytes(10).toString("hex");
  const digest = password === undefined
    ? randomBytes(32)
    : sha256Crypt(Buffer.from(password), Buffer.from(salt));
  const separator = plugin === "sha256_password" ? "$" : "";
  return prefix + salt + separator + encodeDigest(digest);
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
