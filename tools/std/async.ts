/** Loads `@std/async` from npm when JSR is unreachable. See ../std.ts. */
// @ts-types="./async.d.ts"
export { abortable, deadline, delay, pooledMap, retry } from "npm:deno-std@1.3.4/async/mod.js";
