/**
 * The child machine that updates the connection Secret. It exists only while it has work.
 *
 * A new password is stored as pending, applied at the provider and then published, so a crash never loses it.
 *
 * @module
 */
import { setup } from "xstate";
import type { Context, Host } from "./context.ts";
import { operationActor } from "./operation_actor.ts";
import { passwordDueAt, secretWriteDueAt } from "./queries/connection_secret.ts";
import type { Operation } from "./vocabulary.ts";

/** Returns when the Secret machine next has work, in monotonic milliseconds. */
export function secretOutdatedAt(ctx: Context): number {
  return Math.min(dueAt(ctx, "writeSecret"), dueAt(ctx, "setPassword"));
}

function dueAt(ctx: Context, name: "writeSecret" | "setPassword"): number {
  return Math.max(
    name === "writeSecret" ? secretWriteDueAt(ctx) : passwordDueAt(ctx),
    ctx.backoff.retryAt(name, ctx.view),
  );
}

function isDue(name: "writeSecret" | "setPassword") {
  return ({ context }: { context: { host: Host } }) => {
    const ctx = context.host.context();
    return ctx.view.now >= dueAt(ctx, name);
  };
}

function run(name: Operation) {
  return {
    src: "operation",
    input: ({ context }: { context: { host: Host } }) => ({ ...context, name }),
    onError: "failed",
  } as const;
}

/**
 * Updates the connection Secret. It exits instead of waiting to retry, so it never delays work on the
 * database.
 */
export const secretMachine = setup({
  types: { context: {} as { host: Host }, input: {} as Host },
  actors: { operation: operationActor },
  guards: {
    /** The connection Secret must be written, and the write is not backing off. */
    isSecretOutdated: isDue("writeSecret"),
    /** The stored password must be sent to the provider, and the request is not backing off. */
    isPasswordUnapplied: isDue("setPassword"),
  },
}).createMachine({
  id: "connectionSecret",
  description:
    "Updates the connection Secret and the password. The syncingSecret states run this child machine.",
  context: ({ input }) => ({ host: input }),
  initial: "checking",
  states: {
    checking: {
      description: "Compares the Secret with the resource and its database.",
      tags: "choice",
      always: [
        { guard: "isSecretOutdated", target: "writing" },
        { guard: "isPasswordUnapplied", target: "settingPassword" },
        { target: "done" },
      ],
    },
    writing: {
      description: "Writes the connection details, and stores a new password as pending if one is needed.",
      tags: "mutating",
      invoke: {
        ...run("writeSecret"),
        onDone: [{ guard: "isPasswordUnapplied", target: "settingPassword" }, { target: "done" }],
      },
    },
    settingPassword: {
      description: "Sends the stored password to the provider.",
      tags: "mutating",
      invoke: {
        ...run("setPassword"),
        onDone: [{ guard: "isSecretOutdated", target: "publishing" }, { target: "done" }],
      },
    },
    publishing: {
      description:
        "Makes the new password the current one in the Secret, now that the provider has applied it.",
      tags: "mutating",
      invoke: { ...run("writeSecret"), onDone: "done" },
    },
    failed: {
      description:
        "A request failed or the Secret has another owner. The machine runs again after a backoff.",
      type: "final",
    },
    done: {
      description:
        "The Secret needs no more work for now. If the provider is still applying a password, the machine runs again later.",
      type: "final",
    },
  },
});
