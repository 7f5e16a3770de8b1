/**
 * After each poll, logs in to SQL databases to test the credentials in their connection Secrets. The tests
 * run outside the actors, so an idle actor does not have to be restarted unless its credentials fail.
 *
 * @module
 */
import type { ProviderAccount } from "../account/account.ts";
import { checkLogin, isLoginCheckable } from "../actor/connection_secret/login_check.ts";
import { checkImport } from "../actor/connection_secret/password.ts";
import { SupersededError } from "../actor/preconditions.ts";
import type { ActorRunner, RunnerEnv } from "../actor/runner.ts";
import { forSecret } from "../resource/context.ts";
import { messageOf } from "../util/text.ts";
import { sleep } from "../util/wait.ts";

/** Pause before testing the credentials of each database, in milliseconds. */
const LOGIN_GAP_MS = 1_000;
/**
 * Pause after testing all databases in a provider account, in milliseconds. It limits the rate of test logins
 * while the account is polled more often than usual.
 */
const ROUND_GAP_MS = 8_000;

/** Logs in to the databases of each provider account, one at a time, to test their connection Secrets. */
export class LoginChecker {
  /** For each account whose round is running, the resources of the next round, if one was requested. */
  readonly #next = new WeakMap<ProviderAccount, readonly ActorRunner[] | undefined>();

  constructor(private readonly env: RunnerEnv, private readonly signal: AbortSignal) {}

  /**
   * Starts testing the credentials of the given resources. If a round is running for this provider account,
   * another follows it, because a failover may have undone what it has tested.
   */
  start(account: ProviderAccount, runners: readonly ActorRunner[]): void {
    if (this.#next.has(account)) return void this.#next.set(account, runners);
    const withLogins = runners.filter(({ stores: { cache: { observation } } }) =>
      observation?.kind === "present" && observation.database.access?.logins !== undefined
    );
    if (withLogins.length === 0) return;
    this.#next.set(account, undefined);
    this.#round(withLogins).finally(() => {
      const next = this.#next.get(account);
      this.#next.delete(account);
      if (next !== undefined && !this.signal.aborted) this.start(account, next);
    }).catch((error: unknown) => {
      if (!this.signal.aborted) throw error;
    });
  }

  async #round(runners: readonly ActorRunner[]): Promise<void> {
    const { env: { clock, operationEnv }, signal } = this;
    for (const runner of runners) {
      await sleep(clock, LOGIN_GAP_MS, signal);
      for (const secret of runner.stores.secrets) {
        const { stores, object } = runner;
        const env = operationEnv(object);
        try {
          const ctx = forSecret(stores.context(), secret);
          if (runner.finished || !isLoginCheckable(ctx)) continue;
          const run = { env, stores, ctx, signal, call: { signal, namespace: object.metadata.namespace } };
          // Wake the actor if the password was refused, or if the advice for an imported database has changed.
          if (!await checkLogin(run) || await checkImport(run, "poll")) runner.resync();
        } catch (error) {
          if (signal.aborted) continue;
          if (error instanceof SupersededError) {
            runner.resync(); // The Secret may have changed, and a restricted operator has no watch that reports it.
            continue;
          }
          const { namespace, name } = object.metadata;
          const message = "Failed to test the credentials in a connection Secret";
          env.log.log("warn", message, {
            code: "LoginCheckFailed",
            namespace,
            name,
            error: messageOf(error),
          });
        }
      }
    }
    await sleep(clock, ROUND_GAP_MS, signal);
  }
}
