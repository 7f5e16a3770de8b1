/**
 * What users and an operator do to a cluster, drawn from a seed: plain data, so that the same deeds can be done to
 * every implementation of the port.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { Dice } from "../../simulation/harness/random.ts";

/** Which copy of an object a write is made from: 0 the newest that was read, 1 the one before. */
export type Age = 0 | 1;

/** One deed. `name` is a resource's or a Secret's. */
export type ClusterDeed =
  | { readonly do: "create"; readonly name: string; readonly finalizers: readonly string[] }
  | { readonly do: "edit"; readonly name: string; readonly spec: Partial<ExternalDatabaseSpec> }
  | { readonly do: "annotate"; readonly name: string; readonly value: string }
  | { readonly do: "finalizers"; readonly name: string; readonly finalizers: readonly string[] }
  | { readonly do: "wipe status" | "delete" | "get"; readonly name: string }
  | { readonly do: "list"; readonly limit: number }
  | { readonly do: "add finalizer" | "remove finalizer"; readonly name: string; readonly age: Age }
  | { readonly do: "annotate patch"; readonly name: string; readonly age: Age; readonly value: string }
  | { readonly do: "meddle"; readonly name: string; readonly through: "status" | "object" }
  | {
    readonly do: "status";
    readonly name: string;
    readonly age: Age;
    readonly version: boolean;
    readonly id: string | undefined;
  }
  | { readonly do: "secret create"; readonly name: string; readonly labelled: boolean }
  | { readonly do: "secret patch"; readonly name: string; readonly age: Age; readonly key: string }
  | { readonly do: "secret label"; readonly name: string; readonly age: Age; readonly labelled: boolean }
  | { readonly do: "secret delete"; readonly name: string; readonly age: Age }
  | { readonly do: "secret get"; readonly name: string }
  | { readonly do: "secret list" };

const NAMES = ["a", "b"] as const;
const FINALIZERS = ["db.my.domain/finalizer", "example.com/other"] as const;
const SIZES = [10, 20, 30] as const;

/** Each kind with how often it is drawn, in parts of the sum. */
const DRAWS: readonly (readonly [number, (dice: Dice, name: string, age: Age) => ClusterDeed])[] = [
  [10, (dice, name) => ({ do: "create", name, finalizers: some(dice) })],
  [8, (dice, name) => ({ do: "edit", name, spec: { sizeGb: dice.pick(SIZES) } })],
  [2, (dice, name) => ({ do: "edit", name, spec: { engine: dice.pick(["postgres", "mysql", "POSTGRES"]) } })],
  [2, (dice, name) => ({ do: "edit", name, spec: { providerId: dice.pick(["db-1", "db-2"]) } })],
  [2, (dice, name) => ({ do: "edit", name, spec: { version: dice.pick(["14.2", "15"]) } })],
  [4, (dice, name) => ({ do: "annotate", name, value: dice.pick(["x", "y"]) })],
  [5, (dice, name) => ({ do: "finalizers", name, finalizers: some(dice) })],
  [2, (_, name) => ({ do: "wipe status", name })],
  [8, (_, name) => ({ do: "delete", name })],
  [4, (_, name) => ({ do: "get", name })],
  [3, (dice) => ({ do: "list", limit: dice.int(1, 3) })],
  [8, (_, name, age) => ({ do: "add finalizer", name, age })],
  [8, (_, name, age) => ({ do: "remove finalizer", name, age })],
  [3, (dice, name, age) => ({ do: "annotate patch", name, age, value: dice.pick(["", "x", "z"]) })],
  [4, (dice, name) => ({ do: "meddle", name, through: dice.pick(["status", "object"]) })],
  [14, (dice, name, age) => ({
    do: "status",
    ...{
      name,
      age,
      version: dice.chance(0.3),
      id: dice.chance(0.3) ? undefined : dice.pick(["db-1", "db-2"]),
    },
  })],
  [6, (dice, name) => ({ do: "secret create", name, labelled: dice.chance(0.8) })],
  [6, (dice, name, age) => ({ do: "secret patch", name, age, key: dice.pick(["host", "port"]) })],
  [3, (dice, name, age) => ({ do: "secret label", name, age, labelled: dice.chance(0.5) })],
  [4, (_, name, age) => ({ do: "secret delete", name, age })],
  [2, (_, name) => ({ do: "secret get", name })],
  [2, () => ({ do: "secret list" })],
];
const SUM = DRAWS.reduce((sum, [weight]) => sum + weight, 0);

function some(dice: Dice): readonly string[] {
  return FINALIZERS.filter(() => dice.chance(0.4));
}

/** `count` deeds of a seed. */
export function drawDeeds(seed: number, count: number): ClusterDeed[] {
  const dice = new Dice(seed, "cluster contract");
  return Array.from({ length: count }, () => {
    let at = dice.next() * SUM;
    const [, draw] = DRAWS.find(([weight]) => (at -= weight) < 0) ?? DRAWS[0]!;
    return draw(dice, dice.pick(NAMES), dice.chance(0.25) ? 1 : 0);
  });
}
