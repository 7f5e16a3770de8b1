/**
 * Supplies the bearer token, and reloads it when its file is rotated.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { readConfigFile } from "../files.ts";

/** How long a token read from a file is cached. */
const CACHE_MS = 60_000;

/** Where the token comes from. */
export interface TokenOptions {
  readonly clock: Clock;
  readonly token?: string | undefined;
  /** Path of a file that contains the token. Surrounding whitespace is ignored. */
  readonly tokenFile?: string | undefined;
  /** Returns the token for each request. Takes precedence over `token` and `tokenFile`. */
  readonly currentToken?: (() => Promise<string>) | undefined;
  /**
   * Reads the token file.
   * @default Deno.readTextFile
   */
  readonly readFile?: ((path: string) => Promise<string>) | undefined;
}

/** Supplies the current token. */
export interface TokenSource {
  /** Returns the token, or `undefined` if none is configured. Rejects if it cannot be loaded. */
  current(signal?: AbortSignal): Promise<string | undefined>;
  /** Drops a rejected token from the cache, so that the next call rereads the file. */
  invalidate(token: string | undefined): void;
}

/** Creates a token source. Throws if `options.token` is invalid. */
export function createTokenSource(options: TokenOptions): TokenSource {
  const { clock, token, tokenFile, currentToken } = options;
  if (currentToken !== undefined) {
    return { current: async () => validateToken(await currentToken()), invalidate: () => {} };
  }
  if (tokenFile === undefined) {
    const fixed = token === undefined ? undefined : validateToken(token);
    return { current: () => Promise.resolve(fixed), invalidate: () => {} };
  }
  let cached: { readonly token: string; readonly at: number } | undefined;
  return {
    async current(signal) {
      const at = clock.monotonic();
      if (cached === undefined || at - cached.at >= CACHE_MS) {
        cached = { token: await readTokenFile(tokenFile, options, signal), at };
      }
      return cached.token;
    },
    invalidate(used) {
      if (cached?.token === used) cached = undefined;
    },
  };
}

/** Reads and validates a token file. Errors name the file but never include its content. */
export async function readTokenFile(
  path: string,
  options: Pick<TokenOptions, "clock" | "readFile">,
  signal?: AbortSignal,
): Promise<string> {
  const subject = `the token file "${path}"`;
  return validateToken(await readConfigFile(path, subject, options, signal), subject);
}

function validateToken(text: string, subject = "the provider's token"): string {
  const token = text.trim();
  if (!/^[\x21-\x7e]{1,16384}$/.test(token)) {
    throw new Error(`${subject} is empty, too long or not printable ASCII`);
  }
  return token;
}
