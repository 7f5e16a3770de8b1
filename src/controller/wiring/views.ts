/**
 * Builds what a resource's statechart knows about the world outside that resource.
 *
 * @module
 */
import type { ProviderAccount } from "../../account/account.ts";
import { findPredecessors } from "../../account/databases/predecessors.ts";
import { parseDuration } from "../../api/duration.ts";
import { canonicalEngine } from "../../api/engines.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isLeftBehind } from "../../providers/database.ts";
import {
  expectedPredecessors,
  matchesAmong,
  type Situation,
  soleMatch,
} from "../../resource/model/choice.ts";
import { UNRESOLVED_CLASS } from "../../resource/model/class.ts";
import { enginesOf } from "../../resource/queries/engine.ts";
import { type ClassView, DEFAULT_MISSING_GRACE, isGone, type View } from "../../resource/view.ts";
import type { OperatorParts } from "./parts.ts";

const DEFAULT_CACHE_TTL_MS = 300_000;
const MISSING_GRACE_MS = parseDuration(DEFAULT_MISSING_GRACE);

/** Reads the accounts, classes and other resources. It changes nothing. */
export class Views {
  constructor(private readonly parts: OperatorParts) {}

  /** Returns the view of a resource in an account. `object` is undefined if the resource is gone. */
  of(uid: string, object: ExternalDatabase | undefined, account: ProviderAccount): View {
    const { deps, term, classes, secretInformer, clusterId } = this.parts;
    const { clock, cacheTtlMs = DEFAULT_CACHE_TTL_MS, missingGraceMs = MISSING_GRACE_MS } = deps;

    // A deleted resource with the same name may have left its database in any class. The predecessors stay unknown
    // until each class has listed its databases or failed, so that the resource does not start empty by mistake.
    const others = this.#existingAccounts().filter((each) => each !== account);
    const awaitedClass = others.find(({ hasAnswered }) => !hasAnswered)?.name;
    const known = object !== undefined && awaitedClass === undefined && (account.listed || account.cannotList)
      ? findPredecessors(object, [account, ...others], this.#activeResource, account)
      : undefined;

    return {
      ...account.view(uid),
      now: clock.monotonic(),
      wallNow: clock.now(),
      leaderSince: term.since,
      cleanLeaderChange: term.cleanLeaderChange,
      clusterId,
      cacheTtlMs,
      missingGraceMs,
      predecessors: account.listed ? known : undefined,
      // If the class's own list has failed, the predecessors that were found may not be all of them.
      partialPredecessors: account.listed ? undefined : known,
      leftBehind: object && account.leftBehind(object),
      neighbors: object && (() => this.#resourcesIn(object.metadata.namespace)),
      awaitedClass,
      secrets: object === undefined ? [] : secretInformer.of(object.metadata),
      secretsListed: secretInformer.listed,
      passwordSources: this.parts.passwordInformer,
      class: object === undefined ? { name: account.name } : classes.view(object),
      classesWithEngine: object && (() => this.#classesWithEngine(object, others)),
      takenTurns: () => this.parts.waiting.turns.taken(uid),
      // An inventory (a class's last list of databases) can be outdated in two ways. It keeps the databases of a
      // removed server until a poll has reached all other servers. And another class's inventory shows the old database
      // of a move as live until that class's next poll.
      isHeld: (databaseKey) =>
        [account, ...others].some((each) =>
          each.inventory.holdersOf(databaseKey).some((id) =>
            !isGone(each.view(uid), id) && !isLeftBehind(account.inventory.get(id) ?? {})
          )
        ),
      databasesWithKey: (key) =>
        account.inventory.holdersOf(key).flatMap((id) => account.inventory.get(id) ?? []),
      backups: object && account.backups.view(object),
    };
  }

  /** Returns the classes that a message can suggest if the resource's own class lacks its engine. */
  #classesWithEngine(object: ExternalDatabase, accounts: readonly ProviderAccount[]): ClassView[] {
    const { classes } = this.parts;
    const engine = canonicalEngine(object.spec.engine);
    return accounts
      .filter((account) => enginesOf(account.view(object.metadata.uid))?.includes(engine))
      .filter(({ name }) => classes.get(name)?.metadata.deletionTimestamp === undefined)
      .map(({ name }) => ({ name, allowed: classes.specOf(name)?.allowed }))
      .filter(({ allowed }) => allowed?.engines?.map(canonicalEngine).includes(engine) ?? true);
  }

  #resourcesIn(namespace: string): ExternalDatabase[] {
    return [...this.parts.reflector.values()].filter(({ metadata }) => metadata.namespace === namespace);
  }

  /** Returns a resource, unless it is gone or the operator has finished deleting it. */
  readonly #activeResource = (uid: string): ExternalDatabase | undefined => {
    const runner = this.parts.supervisor.runner(uid);
    return runner?.finished ? undefined : runner?.object;
  };

  /** Returns the accounts of the classes that exist. */
  #existingAccounts(): ProviderAccount[] {
    const { classes } = this.parts;
    return [...classes.accounts()].filter(({ name }) => classes.has(name));
  }

  /**
   * Returns the class of the earlier database that the resource gets back, if there is exactly one.
   *
   * Suppose that `orders` names no class, is deleted, and is applied again after the default class has changed. It must
   * get the class that has its data, and not the new default.
   */
  earlierClass(object: ExternalDatabase): string | undefined {
    const { namespace, uid } = object.metadata;
    const accounts = this.#existingAccounts();
    const namespaceUid = this.parts.supervisor.runner(uid)?.stores.resource.namespaceUid;
    const tenant = { clusterId: this.parts.clusterId, namespace, namespaceUid };
    const predecessors = findPredecessors(object, accounts, this.#activeResource);
    // The resource has no class yet, and therefore no bucket.
    const situation: Situation = {
      object,
      tenant,
      class: { name: UNRESOLVED_CLASS },
      databases: "read",
      bucket: "read",
      predecessors,
      lost: [],
    };
    const { className } = soleMatch(matchesAmong(expectedPredecessors(situation), situation), tenant) ?? {};
    // The name comes from the database's tag, and that class may have been deleted since.
    return accounts.some(({ name }) => name === className) ? className : undefined;
  }
}
