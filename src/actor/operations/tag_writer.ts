/**
 * Writes ownership tags on behalf of a resource, for adoption, retention and repointing.
 *
 * @module
 */
import { newerOf } from "../../api/resource_version.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { ownership } from "../../statechart/facts.ts";
import type { ExternalState, Knowledge, Observation } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import type { Priority } from "../../account/rate_limiter.ts";
import { type OperationEnv, readById, SupersededError, toOperationError, withResource } from "./env.ts";
import { PreconditionCheck, type Read, superseded } from "./precondition_check.ts";

/** Sends tag changes only while the resource still asks for them. */
export class TagWriter {
  /** The live read of the resource that the changes are based on. */
  readonly object: ExternalDatabase;
  readonly #recheck: PreconditionCheck;

  /** `isWanted` is evaluated on the newest copy of the resource just before each change is sent. */
  constructor(
    readonly env: OperationEnv,
    read: Read,
    private readonly latest: () => Knowledge,
    readonly signal: AbortSignal,
    private readonly isWanted: (object: ExternalDatabase) => boolean,
  ) {
    this.object = read.object;
    this.#recheck = new PreconditionCheck(env, read, signal, (now) => this.#requireWanted(now));
  }

  /** Runs `work`. If a change is no longer wanted, returns the newest resource instead of failing. */
  async run(work: () => Promise<OperationResult>): Promise<OperationResult> {
    try {
      return await withResource(this.object, work);
    } catch (error) {
      if (error instanceof SupersededError) return superseded(this.latest(), this.#recheck);
      throw error;
    }
  }

  /** Reads a database by ID. */
  read(id: string): Promise<Observation> {
    return readById(this.env, id, this.#priority, this.signal);
  }

  /** Returns whether the database carries the resource's UID and cluster tags and has not been renamed. */
  isTagged(database: ExternalState): boolean {
    return ownership(this, database, this.env.view(this.object.metadata.uid)) === "ours";
  }

  /** Merges `tags` into the database's tags. `null` removes a tag. `check` can throw to cancel the change. */
  async write(
    id: string,
    tags: Readonly<Record<string, string | null>>,
    check?: (now: ExternalDatabase) => void,
  ): Promise<void> {
    const beforeSend = () => {
      const { object, gone } = this.latest();
      const now = newerOf(this.object, object);
      this.#requireWanted(gone ? undefined : now);
      check?.(now);
    };
    try {
      await this.env.client.modify(
        id,
        { tags },
        this.#priority,
        this.signal,
        beforeSend,
        () => this.#recheck.runIfStale(),
      );
    } catch (error) {
      const failure = toOperationError(error);
      if (!(failure instanceof OperationError) || failure.errorClass !== "unknown") throw failure;
      throw failure.withResult({ modify: { outcome: "unknown", at: this.env.clock.monotonic() } });
    }
  }

  get #priority(): Priority {
    return this.object.metadata.deletionTimestamp === undefined ? "create" : "urgent";
  }

  #requireWanted(now: ExternalDatabase | undefined): void {
    if (now === undefined || !this.isWanted(now)) throw new SupersededError("The resource changed");
  }
}
