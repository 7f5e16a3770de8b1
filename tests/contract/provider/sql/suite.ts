/** The contract tests that every provider for database servers must pass, in addition to `../suite.ts`. */
import { READ_TESTS } from "./reads.ts";
import { RECORD_TESTS } from "./records.ts";
import { REFUSAL_TESTS } from "./refusals.ts";
import type { Subject, Tests } from "./subject.ts";
import { TWO_CALL_TESTS } from "./two_calls.ts";

/** Registers the tests for one engine, and `more` that only it runs. */
export function sqlContract(engine: string, setUp: () => Promise<Subject>, more: Tests): void {
  const tests = { ...READ_TESTS, ...RECORD_TESTS, ...REFUSAL_TESTS, ...TWO_CALL_TESTS, ...more };
  for (const [name, test] of Object.entries(tests)) {
    Deno.test(`${engine}: ${name}`, async () => {
      await using subject = await setUp();
      await test(subject);
    });
  }
}
