/**
 * Generates random user and operator actions as plain data, so that they can be replayed on any cluster.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { Rng } from "../../simulation/harness/random.ts";

/** How stale a write is: 0 bases it on the latest read of the object, and 1 on the read before that. */
export type Age = 0 | 1;

/** An action on the resource or Secret called `name`. */
export type ClusterAction =
  | { readonly do: "create"; readonly name: string; readonly finalizers: readonly string[] }
  | { readonly do: "edit"; readonly name: string; readonly spec: Partial<ExternalDatabaseSpec> }
  | { readonly do: "annotate"; readonly name: string; readonly value: string }
  | { readonly do: "finalizers"; readonly name: string; readonly finalizers: readonly string[] }
  | { readonly do: "wipe status" | "delete" | "get"; readonly name: string }
  | { readonly do: "list"; readonly limit: number }
  | { readonly do: "add finalizer" | "remove finalizer"; readonly name: string; readonly age: Age }
  | { readonly do: "annotate patch"; readonly name: string; readonly age: Age; readonly value: string }
  | { readonly do: "patch both"; readonly name: string; readonly through: "status" | "object" }
  | {
    readonly do: "status";
    readonly name: string;
    readonly age: Age;
    readonly version: boolean;
    readonly id: string | undefined;
  }
  | { readonly do: "secret create"; readonly name: string; readonly labeled: boolean }
  | { readonly do: "secret patch"; readonly name: string; readonly age: Age; readonly key: string }
  | { readonly do: "secret label"; readonly name: string; readonly age: Age; readonly labeled: boolean }
  | { readonly do: "secret delete"; readonly name: string; readonly age: Age }
  | { readonly do: "secret get"; readonly name: string }
  | { readonly do: "secret list" };

const NAMES = ["a", "b"] as const;
const FINALIZERS = ["db.my.domain/finalizer", "example.com/other"] as const;
const SIZES = [10, 20, 30] as const;

/** Action generators with their relative weights. */
const GENERATORS: readonly (readonly [number, (rng: Rng, name: string, age: Age) => ClusterAction])[] = [
  [10, (rng, name) => ({ do: "create", name, finalizers: someFinalizers(rng) })],
  [8, (rng, name) => ({ do: "edit", name, spec: { sizeGb: rng.pick(SIZES) } })],
  [2, (rng, name) => ({ do: "edit", name, spec: { engine: rng.pick(["postgres", "mysql", "POSTGRES"]) } })],
  [2, (rng, name) => ({ do: "edit", name, spec: { providerId: rng.pick(["db-1", "db-2"]) } })],
  [2, (rng, name) => ({ do: "edit", name, spec: { version: rng.pick(["14.2", "15"]) } })],
  [4, (rng, name) => ({ do: "annotate", name, value: rng.pick(["x", "y"]) })],
  [5, (rng, name) => ({ do: "finalizers", name, finalizers: someFinalizers(rng) })],
  [2, (_, name) => ({ do: "wipe status", name })],
  [8, (_, name) => ({ do: "delete", name })],
  [4, (_, name) => ({ do: "get", name })],
  [3, (rng) => ({ do: "list", limit: rng.int(1, 3) })],
  [8, (_, name, age) => ({ do: "add finalizer", name, age })],
  [8, (_, name, age) => ({ do: "remove finalizer", name, age })],
  [3, (rng, name, age) => ({ do: "annotate patch", name, age, value: rng.pick(["", "x", "z"]) })],
  [4, (rng, name) => ({ do: "patch both", name, through: rng.pick(["status", "object"]) })],
  [14, (rng, name, age) => ({
    do: "status",
    ...{
      name,
      age,
      version: rng.chance(0.3),
      id: rng.chance(0.3) ? undefined : rng.pick(["db-1", "db-2"]),
    },
  })],
  [6, (rng, name) => ({ do: "secret create", name, labeled: rng.chance(0.8) })],
  [6, (rng, name, age) => ({ do: "secret patch", name, age, key: rng.pick(["host", "port"]) })],
  [3, (rng, name, age) => ({ do: "secret label", name, age, labeled: rng.chance(0.5) })],
  [4, (_, name, age) => ({ do: "secret delete", name, age })],
  [2, (_, name) => ({ do: "secret get", name })],
  [2, () => ({ do: "secret list" })],
];
const SUM = GENERATORS.reduce((sum, [weight]) => sum + weight, 0);

function someFinalizers(rng: Rng): readonly string[] {
  return FINALIZERS.filter(() => rng.chance(0.4));
}

/** Generates `count` actions from a seed. */
export function generateActions(seed: number, count: number): ClusterAction[] {
  const rng = new Rng(seed, "cluster contract");
  return Array.from({ length: count }, () => {
    let at = rng.next() * SUM;
    const [, draw] = GENERATORS.find(([weight]) => (at -= weight) < 0) ?? GENERATORS[0]!;
    return draw(rng, rng.pick(NAMES), rng.chance(0.25) ? 1 : 0);
  });
}
