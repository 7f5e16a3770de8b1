/** Runs the test suite that all providers share, with only the MySQL privileges in docs/providers.md. */
import { providerContract } from "../../contract/provider/suite.ts";
import { ENGINES } from "../support/mysql.ts";
import { fixture, MUTATES } from "./support.ts";

const isLock = (text = "") => text.startsWith("SELECT GET_LOCK");

for (const engine of ENGINES) {
  providerContract(engine, async () => {
    let onSend = () => {};
    let first = false;
    const setup = await fixture(engine, {
      onStatement: (text) => {
        // beforeSend runs only before a call's first mutating statement.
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
      versions: { first: server.version },
      mutations: () => proxy.requests.filter((text) => MUTATES.test(text)).length,
      stall: () => {
        // Do not stall reads while a database's lock is held, so that a mutating call stalls at its first
        // write.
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
