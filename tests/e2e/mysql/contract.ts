/** Runs the test suite that all providers share, with only the MySQL privileges in docs/tasks/administrator/set-up-server.md. */
import { providerContract } from "../../contract/provider/suite.ts";
import { sqlContract } from "../../contract/provider/sql/suite.ts";
import { LONG } from "../../support/long.ts";
import { CONNECTION_LIMIT_TESTS } from "../providers/connection_limits.ts";
import { LOGIN_CHECK_TESTS } from "../providers/login_check.ts";
import { NEWER_FORMAT_TESTS } from "../providers/newer_format.ts";
import { REPAIR_TESTS } from "../providers/repairs.ts";
import { SPEC_TESTS } from "../providers/specs.ts";
import { MYSQL_USERNAME_TESTS, USERNAME_OPERATOR_TESTS, USERNAME_TESTS } from "../providers/usernames.ts";
import { ENGINES } from "../support/mysql.ts";
import { MYSQL_REFUSAL_TESTS } from "./refusals.ts";
import { settingExamples } from "./setting_examples.ts";
import { subjectOn } from "./subject.ts";
import { fixture, MUTATES } from "./support.ts";

const isLock = (text = "") => text.startsWith("SELECT GET_LOCK");

for (const engine of ENGINES) {
  providerContract(engine, async () => {
    let onSend = () => {};
    let first = false;
    const setup = await fixture(engine, {
      onStatement: (text) => {
        // Report only the first mutating statement of each provider call, because the provider runs its
        // `beforeSend` callback only once per call. Taking the lock marks the start of a call.
        if (first && MUTATES.test(text)) onSend();
        first = isLock(text) || first && !MUTATES.test(text);
      },
    });
    const { provider, proxy, server, logsIn } = setup;
    return {
      provider,
      engine,
      logsIn,
      instant: true,
      settings: settingExamples(server),
      versions: { first: server.version },
      mutations: () => proxy.requests.filter((text) => MUTATES.test(text)).length,
      stall: () => {
        // A mutating call locks the database, reads, and then writes. Let those reads through, so that the
        // call hangs at its first write.
        proxy.stall = (text, earlier) =>
          MUTATES.test(text) ||
          !text.startsWith("SET") &&
            !isLock([...earlier, text].findLast((each) => /^SELECT \w+_LOCK/.test(each)));
      },
      onSend: (fn) => {
        onSend = fn;
      },
      close: setup[Symbol.asyncDispose],
    };
  });
}

for (const engine of LONG ? ENGINES : ["mariadb"] as const) {
  sqlContract(engine, () => subjectOn(engine), {
    ...MYSQL_REFUSAL_TESTS,
    ...REPAIR_TESTS,
    ...SPEC_TESTS,
    ...LOGIN_CHECK_TESTS,
    ...CONNECTION_LIMIT_TESTS,
    ...LONG && { ...NEWER_FORMAT_TESTS, ...USERNAME_OPERATOR_TESTS },
  });
}

for (const engine of ENGINES) {
  const tests = { ...(LONG || engine === "mariadb") && USERNAME_TESTS, ...MYSQL_USERNAME_TESTS };
  for (const [name, test] of Object.entries(tests)) {
    Deno.test(`${engine}: ${name}`, async () => {
      await using subject = await subjectOn(engine);
      await test(subject);
    });
  }
}
