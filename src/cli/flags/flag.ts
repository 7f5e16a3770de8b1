/**
 * Defines flags as plain data and converts them to commander options. Every flag also has an environment
 * variable.
 *
 * @module
 */
import type { Command } from "commander";
import { InvalidArgumentError, Option } from "commander";
import { messageOf, sentence } from "../../util/text.ts";

/** One flag of a command. */
export interface Flag {
  /** Long name in kebab case, without dashes: `poll-interval`. Its variable is `EDB_POLL_INTERVAL`. */
  readonly name: string;
  /** The field of the command's options that gets the value. @default the name in camel case */
  readonly key?: string;
  /** The name that `--help` shows for the flag's value, such as `duration`. Boolean flags omit it. */
  readonly value?: string;
  /** One line for `--help`. */
  readonly description: string;
  /** The heading under which `--help` lists the flag. See {@linkcode inGroup}. */
  readonly group?: string;
  /** The default value as it would be typed on the command line. */
  readonly default?: string;
  /** The accepted values. If `parse` is set, it must reject all others. */
  readonly choices?: readonly string[];
  /** Whether the flag can be repeated or take a comma-separated list. The result is an array. */
  readonly repeatable?: boolean;
  /** Parses the value, or throws an error that describes the expected format. @default the text itself */
  readonly parse?: (text: string) => unknown;
}

/** The environment variable of a flag: `poll-interval` → `EDB_POLL_INTERVAL`. */
export function envName(name: string): string {
  return `EDB_${name.toUpperCase().replaceAll("-", "_")}`;
}

/** Puts flags under one heading in `--help`. */
export function inGroup(group: string, flags: readonly Flag[]): Flag[] {
  return flags.map((flag) => ({ ...flag, group }));
}

/** Adds `flags` to `command`; read the values back with {@linkcode readFlags}. */
export function addFlags(command: Command, flags: readonly Flag[]): void {
  for (const flag of flags) {
    for (const option of toOptions(flag)) command.addOption(option.helpGroup(`${flag.group ?? "Options"}:`));
  }
}

/** Returns the values of `flags` after `command` was parsed. `T` must have a field for the key of each flag. */
export function readFlags<T>(command: Command, flags: readonly Flag[]): T {
  const entries = flags.map(({ name, key = camel(name) }) => [key, command.getOptionValue(camel(name))]);
  return Object.fromEntries(entries) as T;
}

function toOptions(flag: Flag): Option[] {
  if (flag.value === undefined) return switchOptions(flag);
  const option = new Option(`--${flag.name} <${flag.value}>`, flag.description).env(
    envName(flag.name),
  );
  const parseOne = checked(flag);
  if (flag.choices) option.choices([...flag.choices]);
  if (flag.repeatable) {
    option.argParser((text: string, previous: unknown) => {
      const earlier = Array.isArray(previous) ? previous as unknown[] : [];
      return [...earlier, ...text.split(",").map((part) => parseOne(part.trim()))];
    });
  } else if (!flag.choices || flag.parse) {
    option.argParser(parseOne);
  }
  if (flag.default !== undefined) option.default(parseOne(flag.default), flag.default);
  return [option];
}

/** Returns the options for a boolean flag, which accepts `--x`, `--x=false` and `--no-x`. */
function switchOptions(flag: Flag): Option[] {
  const on = new Option(`--${flag.name} [true|false]`, flag.description)
    .env(envName(flag.name)).argParser((text: string) => parseSwitch(text));
  if (flag.default !== undefined) on.default(parseSwitch(flag.default), flag.default);
  return [on, new Option(`--no-${flag.name}`, `same as --${flag.name}=false`)];
}

function parseSwitch(text: string): boolean {
  if (/^(true|1|yes|on)$/i.test(text)) return true;
  if (/^(false|0|no|off)$/i.test(text)) return false;
  throw new InvalidArgumentError("Use true or false.");
}

function checked(flag: Flag): (text: string) => unknown {
  return (text) => {
    if (text === "") throw new InvalidArgumentError("Use a non-empty value, or omit the flag.");
    if (flag.choices && !flag.parse && !flag.choices.includes(text)) {
      throw new InvalidArgumentError(`Allowed choices are ${flag.choices.join(", ")}.`);
    }
    try {
      return flag.parse ? flag.parse(text) : text;
    } catch (error) {
      throw new InvalidArgumentError(sentence(messageOf(error)));
    }
  };
}

function camel(name: string): string {
  return name.replace(/-([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}
