/**
 * How Deno runs a streamer, in a pod or as a local process.
 *
 * @module
 */

/** Returns the flags of `deno run` for a streamer that can write only to these paths. */
export function streamerFlags(writable: readonly string[]): string[] {
  return [
    "--no-prompt",
    // Buffers are freed only by a garbage collection, which a small young generation makes frequent.
    "--v8-flags=--heap-growing-percent=30,--max-semi-space-size=2",
    "--allow-env=STREAM_CONFIG,STREAM_DIR,RESULT_FILE",
    "--ignore-env",
    "--allow-net",
    `--allow-write=${writable.join()}`,
  ];
}
