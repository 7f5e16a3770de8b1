/**
 * File reading and errors shared by the configuration loaders.
 *
 * @module
 */
import { messageOf } from "../../util/text.ts";

/** The cluster configuration is missing or invalid. The one-line message names the file or field. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}

/** PEM-encoded certificates and key for connecting to the API server. */
export interface TlsMaterial {
  /** CA certificates to trust in addition to the system's root certificates. */
  readonly caCerts?: string[];
  readonly cert?: string;
  readonly key?: string;
}

/**
 * Reads a text file. `action` starts the error message, such as "Cannot read the kubeconfig".
 * @throws {ConfigError} If the file cannot be read.
 */
export async function readText(action: string, file: string): Promise<string> {
  try {
    return await Deno.readTextFile(file);
  } catch (cause) {
    throw new ConfigError(`${action}: ${fileProblem(file, cause)}`, { cause });
  }
}

/** Describes a file error in one line. */
export function fileProblem(file: string, error: unknown): string {
  if (error instanceof Deno.errors.NotFound) return `file "${file}" does not exist`;
  if (error instanceof Deno.errors.NotCapable) {
    return `Deno has no permission to read "${file}"; add the path to --allow-read`;
  }
  if (error instanceof Deno.errors.PermissionDenied) return `reading "${file}" is not permitted`;
  if (error instanceof Deno.errors.IsADirectory) return `"${file}" is a directory`;
  return `"${file}" cannot be read: ${messageOf(error).split("\n")[0]}`;
}
