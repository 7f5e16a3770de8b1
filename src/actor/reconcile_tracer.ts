/**
 * Creates one span per reconcile, from an actor's first operation until it next waits. Operations are child
 * spans.
 *
 * @module
 */
import type { InspectionEvent } from "xstate";
import type { ExternalDatabase } from "../api/schema.ts";
import type { OpenSpan, Tracing } from "../telemetry/tracing.ts";
import type { DatabaseSnapshot } from "./runner.ts";

/** Tracks the open reconcile span of each actor. */
export class ReconcileTracer {
  readonly #open = new Map<string, OpenSpan>();

  constructor(private readonly tracing: Tracing) {}

  /** Runs an operation in a child span, starting a reconcile span if none is open. */
  operation<T>(object: ExternalDatabase, operation: string, work: () => Promise<T>): Promise<T> {
    if (!this.tracing.enabled) return work();
    const { uid, namespace, name, generation } = object.metadata;
    let pass = this.#open.get(uid);
    if (pass === undefined) {
      pass = this.tracing.open("pass", {
        "k8s.namespace.name": namespace,
        "externaldatabase.name": name,
        "externaldatabase.uid": uid,
        "externaldatabase.generation": generation,
        "externaldatabase.from": object.status?.state,
      });
      this.#open.set(uid, pass);
    }
    return pass.within(() => this.tracing.span(operation, {}, work));
  }

  /** Runs `work` in the resource's reconcile span, if one is open. */
  within<T>(uid: string, work: () => T): T {
    const pass = this.#open.get(uid);
    return pass === undefined ? work() : pass.within(work);
  }

  /** Ends the span of a crashed actor, for which XState emits no inspection event. */
  crashed(uid: string): void {
    const pass = this.#open.get(uid);
    this.#open.delete(uid);
    pass?.set({ "externaldatabase.to": "crashed" });
    pass?.end();
  }

  /** An XState inspector that ends the span when the actor waits or stops. */
  readonly inspect = (inspection: InspectionEvent): void => {
    if (!this.tracing.enabled || inspection.type !== "@xstate.snapshot") return;
    const snapshot = inspection.snapshot as Partial<DatabaseSnapshot>;
    const knowledge = snapshot.context?.knowledge;
    if (knowledge === undefined) return; // Skip child actors.
    const { uid } = knowledge.object.metadata;
    const pass = this.#open.get(uid);
    if (pass === undefined || (snapshot.status === "active" && !snapshot.hasTag?.("rest"))) return;
    const { state, ready, synced } = snapshot.context!.decision;
    pass.set({
      "externaldatabase.to": state,
      "externaldatabase.ready": ready.reason,
      "externaldatabase.synced": synced.reason,
    });
    // Defer the end so that log lines from this tick belong to the span.
    queueMicrotask(() => {
      if (this.#open.get(uid) !== pass) return; // The actor crashed in the same tick.
      this.#open.delete(uid);
      pass.end();
    });
  };
}
