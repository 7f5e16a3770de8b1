import { assertEquals } from "@std/assert";
import { limitOfUser, limitsOf } from "../../../src/api/connections.ts";

Deno.test("a user's connectionLimit lowers the database's limit, and never raises it", () => {
  const users = [{ name: "plain" }, { name: "low", connectionLimit: 5 }, {
    name: "high",
    connectionLimit: 50,
  }];
  const limits = (classLimit?: number, settings = {}) =>
    [undefined, "plain", "low", "high"].map((user) =>
      limitOfUser(limitsOf({ users, settings }, classLimit), user)
    );
  assertEquals(limits(20), [20, 20, 5, 20]);
  assertEquals(limits(20, { connectionLimit: "30" }), [30, 30, 5, 30]);
  assertEquals(limits(), [undefined, undefined, 5, 50]);
});
