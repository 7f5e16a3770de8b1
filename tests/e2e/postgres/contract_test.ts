import { assertEquals } from "@std/assert";
import { transfersContract } from "../../contract/provider/capabilities/transfers.ts";
import { type ContractFixture, providerContract } from "../../contract/provider/suite.ts";
import { COPY_RECORD_TESTS } from "../../contract/provider/sql/records.ts";
import { sqlContract } from "../../contract/provider/sql/suite.ts";
import { TWO_COPY_CALL_TESTS } from "../../contract/provider/sql/two_calls.ts";
import { FaultProxy, postgresProtocol } from "../../support/fault_proxy.ts";
import { LONG } from "../../support/long.ts";
import { CALL, listAll } from "../../support/provider_calls.ts";
import { CONNECTION_LIMIT_TESTS } from "../providers/connection_limits.ts";
import { LOGIN_CHECK_TESTS } from "../providers/login_check.ts";
import { NEWER_FORMAT_TESTS } from "../providers/newer_format.ts";
import { EXPOSURE_TESTS, REPAIR_TESTS } from "../providers/repairs.ts";
import { SPEC_TESTS } from "../providers/specs.ts";
import { USERNAME_OPERATOR_TESTS, USERNAME_TESTS } from "../providers/usernames.ts";
import type { PostgresMajor } from "../support/postgres.ts";
import { leftovers, logsIn, OPERATOR, providerOn, sharedServer } from "./support.ts";
import { POSTGRES_REFUSAL_TESTS } from "./refusals.ts";
import { settingExamples } from "./setting_examples.ts";
import { subjectOn } from "./subject.ts";
import { transferSubject } from "./transfer_subject.ts";

const MUTATES = /^(CREATE|COMMENT|ALTER|SET LOCAL|DROP|DELETE|DO|GRANT|REVOKE|INSERT)/;
const LOCKS = /^SELECT pg_(try_)?advisory/;

const locksOrMutates = (text: string) => LOCKS.test(text) || MUTATES.test(text);

async function setUp(major: PostgresMajor): Promise<ContractFixture> {
  const server = await sharedServer(major);
  const proxy = new FaultProxy(server.port, postgresProtocol);
  let onSend = () => {};
  let first = true;
  const provider = providerOn(server.urlOf({ ...OPERATOR, port: proxy.port }), {
    onStatement: (text) => {
      if (LOCKS.test(text)) first = true;
      // Report only the first mutating statement of each provider call, because the provider runs its
      // `beforeSend` callback only once per call. Taking the lock marks the start of a call.
      if (MUTATES.test(text) && first) {
        first = false;
        onSend();
      }
    },
  });
  return {
    provider,
    instant: true,
    settings: settingExamples(server),
    versions: { first: server.version },
    logsIn: ({ access }, password) => logsIn(server, access!.username, password),
    mutations: () => proxy.requests.filter((text) => MUTATES.test(text)).length,
    stall: () => {
      // A mutating call sets up its session, locks the database, reads, and then writes. Let those reads
      // through, so that the call hangs at its first write.
      proxy.stall = (text, before) =>
        !LOCKS.test(text) && !text.startsWith("SET default_transaction_read_only") &&
        (MUTATES.test(text) || !/^SELECT pg_try/.test(before.findLast(locksOrMutates) ?? ""));
    },
    onSend: (fn) => {
      onSend = fn;
    },
    async close() {
      await provider.close();
      await proxy.close();
      const cleaner = providerOn(server.urlOf(OPERATOR));
      for (const { id } of (await listAll(cleaner)).items) await cleaner.delete(id, CALL);
      await cleaner.close();
      assertEquals(await leftovers(server), []);
    },
  };
}

for (const major of LONG ? [14, 16, 18, 19] as const : [14, 18, 19] as const) {
  providerContract(`postgres ${major}`, () => setUp(major));
}

transfersContract("PostgreSQL 18", transferSubject);

sqlContract("PostgreSQL 18", () => subjectOn(18), {
  ...COPY_RECORD_TESTS,
  ...POSTGRES_REFUSAL_TESTS,
  ...TWO_COPY_CALL_TESTS,
  ...NEWER_FORMAT_TESTS,
  ...REPAIR_TESTS,
  ...SPEC_TESTS,
  ...LOGIN_CHECK_TESTS,
  ...CONNECTION_LIMIT_TESTS,
  ...USERNAME_OPERATOR_TESTS,
  ...USERNAME_TESTS,
  ...EXPOSURE_TESTS,
});
