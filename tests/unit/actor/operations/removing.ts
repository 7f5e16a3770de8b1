/** Fixtures for a resource whose database is being deleted. @module */
import { type CrChange, deleting, inStep, known, seen } from "../../statechart/support.ts";

/** The resource as a live read returns it, with the deletion recorded in its status. */
export const last = (change: CrChange = {}) =>
  deleting({
    status: inStep({ deletingProviderId: "db-1" }),
    ...change,
    meta: { resourceVersion: "101", ...change.meta },
  });

/** The actor's state during the deletion. */
export const doomed = known(deleting({ status: inStep({ deletingProviderId: "db-1" }) }), {
  observation: seen(),
});
