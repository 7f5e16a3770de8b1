/**
 * Protects SQL for PostgreSQL that a person pastes into a tenant's database. With `ALTER DATABASE … SET`, the tenant
 * chooses that session's `search_path` and `client_encoding`.
 *
 * @module
 */

/**
 * Returns a `DO` statement in which no name resolves to a tenant's object. The session gets its own path back.
 * A `DECLARE` in `code` must qualify its types, because they are resolved before the path is set.
 */
export function pinnedBlock(code: string): string {
  let quote = "$$";
  while (code.includes(quote)) quote = `$q${quote.slice(1)}`;
  return `DO ${quote}BEGIN SET LOCAL search_path = pg_catalog, pg_temp; ${code}; END ${quote}`;
}

const QUOTED = /\bE'(?:[^'\\]|''|\\.)*'|'(?:[^']|'')*'|"(?:[^"]|"")*"/gs;

/** In an encoding such as GBK, a byte outside ASCII can swallow a quote. After a colon, a name could pass for advice. */
const UNSAFE = /[^ -~]|:(?= )/gu;

/** Rewrites the quoted names and strings in `sql` with Unicode escapes, where they have unsafe characters. */
export function asciiSql(sql: string): string {
  return sql.replace(QUOTED, (token) => {
    if (token.search(UNSAFE) < 0) return token;
    const [prefix, escape, digits] = token.startsWith('"') ? ["U&", "\\+", 6] : ["E", "\\U", 8];
    const text = token.startsWith("E") ? token.slice(1) : token.replaceAll("\\", "\\\\");
    return prefix +
      text.replace(UNSAFE, (char) => escape + char.codePointAt(0)!.toString(16).padStart(digits, "0"));
  });
}
