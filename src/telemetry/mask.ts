/**
 * Masks credentials in URLs before text is logged or displayed.
 *
 * @module
 */

/**
 * Matches `scheme://user:password@` and `scheme://token@`. The password may contain `/`, `?` and `#`, because
 * users often paste these unescaped. Masking too much is safer than masking too little.
 */
const USERINFO =
  /\b([a-z][a-z0-9+.-]{0,31}:\/\/)(?:[^\s:@"'<>]{0,256}:[^\s"'<>]{0,1024}@|[^\s/?#@"'<>]{1,1024}@)/gi;

/** Replaces the credentials of every URL in `text` with `***`. */
export function maskUrls(text: string): string {
  return text.includes("://") ? text.replace(USERINFO, "$1***@") : text;
}
