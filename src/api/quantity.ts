/**
 * Amounts of storage as Kubernetes writes them: `11Mi`, `1.2Gi`.
 *
 * @module
 */

/** Bytes in one unit of `sizeGb`. */
export const GIB = 2 ** 30;

const UNIT_BYTES = { "": 1, Ki: 2 ** 10, Mi: 2 ** 20, Gi: GIB } as const;

/**
 * Formats bytes as a quantity, with one decimal below 10. It rounds up and has no unit above `Gi`, so the
 * result exceeds a `sizeGb` exactly when `bytes` does.
 */
export function formatQuantity(bytes: number): string {
  const [unit, size] = Object.entries(UNIT_BYTES).findLast(([, size]) => bytes >= size) ?? ["", 1];
  const steps = bytes < 10 * size ? 10 : 1;
  return `${Math.ceil(bytes * steps / size) / steps}${unit}`;
}

/** Returns the bytes in a result of {@linkcode formatQuantity}, or `undefined` for any other text. */
export function parseQuantity(text: string | undefined): number | undefined {
  const [, amount, unit = ""] = /^(\d{1,15}(?:\.\d)?)([KMG]i)?$/.exec(text ?? "") ?? [];
  if (amount === undefined) return undefined;
  return Math.floor(Number(amount) * UNIT_BYTES[unit as keyof typeof UNIT_BYTES]);
}
