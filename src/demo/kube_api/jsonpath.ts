/**
 * A subset of Kubernetes JSONPath: `.field`, `[0]`, `[*]` and `[?(@.field=="value")]`, also with `!=`.
 *
 * @module
 */
import { valueAt } from "./types.ts";

const STEP = /\.((?:\\.|[^.[])+)|\[(\d+)\]|\[\?\(@\.(\w+)([=!])=["'](.*?)["']\)\]|\[\*\]/g;

/** Returns all values that match a path. A backslash escapes a dot in a field name. */
export function queryJsonPath(root: unknown, path: string): unknown[] {
  let matches = [root];
  for (const [, field, index, filterField, operator, filterValue] of path.matchAll(STEP)) {
    const key = field?.replaceAll("\\", "") ?? index;
    matches = key === undefined ? matches.flat() : matches.map((value) => valueAt(value, key));
    if (filterField !== undefined) {
      matches = matches.filter((item) => (valueAt(item, filterField) === filterValue) === (operator === "="));
    }
  }
  return matches.filter((value) => value !== undefined);
}
