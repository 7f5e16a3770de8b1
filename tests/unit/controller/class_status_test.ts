import { assertEquals } from "@std/assert";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { classStatusOf, classStatusPatch } from "../../../src/controller/classes/status.ts";

const facts = (message: string) => ({
  refused: undefined,
  isDefault: false,
  newerDefault: undefined,
  credentials: undefined,
  account: undefined,
  error: { message, errorClass: "retryable" },
});

Deno.test("L4: a class's status is not written for another trace in its account's words, and is for other words", () => {
  const bare = {
    metadata: { name: "standard", uid: "u", generation: 1 },
  } as unknown as ExternalDatabaseClass;
  const first = classStatusOf(bare, facts("InternalError: trace 0af7651916cd43dd"), "2026-01-01T00:00:00Z");
  const told = { ...bare, status: first };
  const patch = (message: string) =>
    classStatusPatch(told, classStatusOf(told, facts(message), "2026-01-01T00:05:00Z"));
  assertEquals(patch("InternalError: trace b7ad6b7169203331"), undefined);
  assertEquals(patch("Unavailable: trace b7ad6b7169203331")?.length, 2);
});
