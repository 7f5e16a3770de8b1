import { assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { asFirstId, firstIdOf, hasHadId, isSameDatabase } from "../../../src/api/provider_id.ts";

const FIRST = asFirstId("a/legacy");

Deno.test("a location does not compile as an identity, because the two differ for a moved import", () => {
  const moved = { id: "b/legacy", tags: { [TAG.firstId]: FIRST } };
  assertEquals(isSameDatabase(firstIdOf(moved), FIRST), true);
  // @ts-expect-error `id` says only where the database is.
  assertEquals(isSameDatabase(moved.id, FIRST), false);
});

Deno.test("a generated name matches on any server, and an import's name only where it has been", () => {
  const serversOf = (name: string) => {
    const ids = { providerId: `b/${name}`, otherIds: [`a/${name}`] };
    return ["a", "b", "c"].filter((server) => hasHadId(ids, `${server}/${name}`));
  };
  assertEquals(serversOf(`db_${"a".repeat(20)}`), ["a", "b", "c"]);
  assertEquals(serversOf("legacy"), ["a", "b"]);
});
