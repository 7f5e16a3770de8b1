/**
 * What a provider declares about itself. The CRD, class validation and reference pages follow from it.
 *
 * @module
 */
import type * as z from "zod";
import type { ProviderSummary } from "../api/class_rules.ts";
import type { Clock } from "../util/clock.ts";
import type { Random } from "../util/random.ts";
import { printable } from "./classify.ts";
import type { DatabaseProvider, ProviderInfo } from "./provider.ts";
import type { Fetch } from "./transport.ts";

/** The provider configuration of a class. */
export interface ClassRequest<P = Readonly<Record<string, unknown>>> {
  readonly provider: string;
  readonly parameters: P;
  /** Returns a text that identifies the class and its cluster. Call it only during a provider call. */
  readonly classId?: (() => string) | undefined;
  /** Returns the current data of the class's credentials Secret. Rejects if the Secret is missing. */
  readonly credentials?: (() => Promise<Readonly<Record<string, string>>>) | undefined;
}

/** Options that the operator passes to every provider. */
export interface ProviderOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Timeout of each call. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** Sends HTTP requests. @default `createTransport()` */
  readonly fetch?: Fetch | undefined;
  /** Identifies this process in the cloud's logs. */
  readonly caller?: string | undefined;
}

/** A provider. Its module is always loaded, so it imports any SDK only in `open`. */
export interface ProviderDefinition<P = unknown> extends ProviderSummary {
  /** Parses class parameters, which are strings. */
  readonly parameters: z.ZodType<P>;
  /** See {@linkcode ProviderInfo.engines}. */
  readonly engines?: ProviderInfo["engines"];
  /** Creates the provider, without I/O. Throws a {@linkcode ClassError} if the class is invalid. */
  open(request: ClassRequest<P>, options: ProviderOptions): DatabaseProvider;
}

/** An invalid class. The message names the field and never includes credentials. */
export class ClassError extends Error {
  override readonly name = "ClassError";
}

/** Returns one value of a class's credentials Secret. Rejects if the key is missing. */
export async function secretValue(read: NonNullable<ClassRequest["credentials"]>, key: string) {
  const value = (await read())[key];
  if (value === undefined) throw new Error(`The class's Secret has no key "${key}"`);
  return value;
}

/** Applies a provider's schema. Throws a {@linkcode ClassError} that names up to five invalid parameters. */
export function parseParameters<P>(schema: z.ZodType<P>, parameters: ClassRequest["parameters"]): P {
  const result = schema.safeParse(parameters);
  if (result.success) return result.data;
  const problems = result.error.issues.slice(0, 5).map((issue) => {
    if (issue.code === "unrecognized_keys") {
      return issue.keys.map((key) => `parameters.${key} is not a known parameter`).join(", ");
    }
    if (issue.path.length === 0) return `parameters: ${issue.message}`;
    const name = String(issue.path[0]);
    if (parameters[name] === undefined) return `parameters.${name} is missing`;
    return `parameters.${name}: ${issue.message}`;
  });
  throw new ClassError(printable(problems.join("; "), 480));
}
