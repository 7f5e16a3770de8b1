import { assertEquals } from "@std/assert";
import { formatQuantity, GIB, parseQuantity } from "../../../src/api/quantity.ts";

Deno.test("a quantity is rounded up, and reads back as itself", () => {
  const cases: [number, string][] = [
    [0, "0"],
    [999, "999"],
    [16_384, "16Ki"],
    [7_700_000, "7.4Mi"],
    [11_000_000, "11Mi"],
    [GIB, "1Gi"],
    [GIB + 1, "1.1Gi"],
    [20 * GIB + 1, "21Gi"],
    [1_490 * GIB, "1490Gi"],
  ];
  for (const [bytes, text] of cases) {
    assertEquals(formatQuantity(bytes), text);
    assertEquals(formatQuantity(parseQuantity(text)!), text);
  }
});

Deno.test("other text is not a quantity", () => {
  for (const text of [undefined, "", "Gi", "-1Gi", "1e999", "1 Gi"]) {
    assertEquals(parseQuantity(text), undefined);
  }
});
