/**
 * Provides the clients and services with which a resource's operations run.
 *
 * @module
 */
import type { ProviderAccount } from "../../account/account.ts";
import type { AccountEnv, ClassAccount, OperationEnv } from "../../actor/env.ts";
import type { ReconcileTracer } from "../../actor/reconcile_tracer.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { CrdStateCache } from "../../kube/crd_state_cache.ts";
import { managesIn, recordsId } from "../../resource/model/ownership.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import { systemEntropy } from "../../util/passwords.ts";
import { fencedJobs, fencedSecrets } from "../fenced_cluster.ts";
import { sharedNamespaceReads } from "../shared_namespace_reads.ts";
import type { OperatorParts } from "./parts.ts";
import type { Views } from "./views.ts";

/** Holds one {@linkcode OperationEnv} for each provider account. */
export class OperationEnvs {
  readonly #envs = new WeakMap<ProviderAccount, OperationEnv>();
  readonly #crd: CrdStateCache;
  readonly #readNamespace: OperationEnv["readNamespace"];

  constructor(
    private readonly parts: OperatorParts,
    private readonly views: Views,
    private readonly tracer: ReconcileTracer,
  ) {
    const { cluster, deps: { clock }, stopped } = parts;
    this.#crd = new CrdStateCache(cluster, clock, stopped);
    this.#readNamespace = sharedNamespaceReads(cluster, clock, stopped);
  }

  of(object: ExternalDatabase): OperationEnv {
    const account = this.parts.classes.accountOf(object);
    if (!this.#envs.has(account)) this.#envs.set(account, this.#create(account));
    return this.#envs.get(account)!;
  }

  #create(account: ProviderAccount): OperationEnv {
    const { deps, term, cluster, classes } = this.parts;
    const { clock, log, metrics, recorder, history, entropy = systemEntropy } = deps;
    const fence = () => term.checkWrite();
    return {
      ...this.#accountEnv(account),
      cluster,
      secrets: fencedSecrets(deps.secrets, fence),
      jobs: fencedJobs(deps.jobs, fence),
      readNamespace: this.#readNamespace,
      crd: this.#crd,
      tracer: this.tracer,
      clock,
      log,
      metrics,
      recorder,
      history,
      entropy,
      clusterId: () => this.parts.clusterId,
      // The check rejects only at shutdown, or with the error that `Operator.run` rejects with.
      suspectRewind: (known) => void term.rewinds.verify(cluster, [known]).catch(() => {}),
      accountNamed: (name) => this.#classAccount(name),
      classOf: (object) => classes.nameOf(object),
      holdClass: (object, start, signal) => classes.hold(object, start, signal),
    };
  }

  #accountEnv(account: ProviderAccount): AccountEnv {
    const { deps, supervisor } = this.parts;
    return {
      client: account.client,
      backups: account.backups,
      view: (uid) => this.views.of(uid, supervisor.latest(uid), account),
      requestPoll: () => account.poller.requestPoll(),
      requestAccountCheck: () => account.identity.requestRefresh(),
      awaitAccountCheck: (since, signal) => account.identity.confirmSince(since, signal),
      noteAbsent: (uid) => account.breaker.recordMissing(uid),
      notePresent: (uid) => account.breaker.recordPresent(uid),
      noteDeleted: (id) => account.inventory.update(id, undefined, deps.clock.monotonic()),
      readLeftBehind: (database, holder, how) => account.readLeftBehind(database, holder, how),
      recordedBy: (id, mayBePartial) =>
        [...supervisor.runners].map((runner) => runner.object).filter((object) =>
          // A resource has no claim if it has only ever observed the database, or if its ID is from another account.
          recordsId(object, id, mayBePartial) && managesIn(object, account.identity.info?.account)
        ),
    };
  }

  #classAccount(name: string): Promise<ClassAccount | undefined> {
    // Just after a start, `undefined` would wrongly say that the class does not exist.
    if (!this.parts.classes.synced) {
      return Promise.reject(new OperationError("busy", "The classes have not been listed yet"));
    }
    if (!this.parts.classes.has(name)) return Promise.resolve(undefined);
    const { client, identity } = this.parts.classes.accountNamed(name);
    return Promise.resolve({
      client,
      id: identity.info?.account,
      spec: () => this.parts.classes.specOf(name),
    });
  }
}
