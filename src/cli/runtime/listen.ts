/**
 * Adds a helpful message to errors from starting a server.
 *
 * @module
 */
import { hostOf, type ListenAddress } from "../../util/address.ts";

/** Starts a server by calling `start`. On failure, the error names the address and the flag that sets it. */
export async function listenOn<T>(
  address: ListenAddress,
  flag: string,
  start: () => T | Promise<T>,
): Promise<T> {
  try {
    return await start();
  } catch (cause) {
    const where = hostOf(address);
    throw new Error(`Cannot listen on ${where}; choose another address with --${flag}`, { cause });
  }
}
