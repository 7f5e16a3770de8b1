/**
 * The child machine that updates one user's connection Secret and logins. An instance exists only while its
 * user has work.
 *
 * A password changes in three steps, so that a crash never loses it. The machine stores it in a separate
 * Secret as pending, sets it at the provider, and then publishes it in the Secret that applications read. With
 * `spec.rotation.overlap`, the new password is set on the user's other login, so the published credentials
 * always work.
 *
 * @module
 */
import { setup } from "xstate";
import { type Context, forSecret, type Host, type SecretReader } from "../resource/context.ts";
import { DUE_AT } from "../resource/queries/secret_operations.ts";
import { operationActor } from "./operation_actor.ts";
import { isPublicationUnrecorded, rotationDueAt } from "../resource/queries/connection_secret.ts";
import { sourceDueAt } from "../resource/queries/password_source.ts";
import { SECRET_OPERATIONS, type SecretOperation } from "../resource/vocabulary.ts";

interface SecretTask {
  readonly host: Host;
  readonly secret: SecretReader;
}

/** Returns when the Secret machine next has work for any user, in monotonic milliseconds. */
export function secretOutdatedAt(ctx: Context): number {
  return Math.min(...ctx.secrets.map((secret) => nextStepAt(forSecret(ctx, secret))));
}

function nextStepAt(ctx: Context): number {
  return Math.min(...SECRET_OPERATIONS.map((operation) => dueAt(ctx, operation)));
}

function dueAt(ctx: Context, operation: SecretOperation): number {
  return Math.max(DUE_AT[operation](ctx), ctx.backoff.retryAt(operation, ctx.view));
}

/** Returns a guard that passes if the operation is due, is not backing off, and `condition` holds. */
function isDue(operation: SecretOperation, condition: (ctx: Context) => boolean = () => true) {
  return ({ context: { host, secret } }: { context: SecretTask }) => {
    const ctx = forSecret(host.context(), secret);
    return ctx.view.now >= dueAt(ctx, operation) && condition(ctx);
  };
}

function run(name: SecretOperation) {
  return {
    src: "operation",
    input: ({ context }: { context: SecretTask }) => ({ ...context, name }),
    onError: "failed",
  } as const;
}

/** Selects the user with work that has waited longest for its turn, so that no user starves another. */
function nextTask(host: Host): SecretTask {
  const ctx = host.context();
  const due = ctx.secrets.filter((secret) => ctx.view.now >= nextStepAt(forSecret(ctx, secret)));
  return { host, secret: due.find((a) => due.every((b) => a.servedAt <= b.servedAt)) ?? ctx.secret };
}

/**
 * Updates a connection Secret. If the next step is not due yet, for example during a backoff, the machine
 * exits instead of waiting, so that it does not delay work on the database.
 */
export const secretMachine = setup({
  types: { context: {} as SecretTask, input: {} as Host },
  actors: { operation: operationActor },
  guards: {
    /** A user was removed from spec.users or its access changed, and its logins or Secret remain. */
    isUserRevoked: isDue("revokeUsers"),
    /** The previous login is still enabled although the rotation's overlap has ended. */
    isLoginExpired: isDue("disableLogin"),
    /**
     * The rotation interval has passed or a user requested a rotation, and the previous rotation's overlap
     * has ended.
     */
    isRotationDue: isDue("writeSecret", (ctx) => ctx.view.now >= rotationDueAt(ctx)),
    /** The Secret in the user's passwordSecretRef may have changed since it was last read. */
    hasSourceChanged: isDue("writeSecret", (ctx) => ctx.view.now >= sourceDueAt(ctx)),
    /**
     * The Secret does not record when its password was published, and the rotation interval or overlap needs
     * that time.
     */
    isPublicationUnrecorded: isDue("writeSecret", isPublicationUnrecorded),
    /** The connection Secret must be written, allowed.maxUsers has room for its user, and the write is not backing off. */
    isSecretOutdated: isDue("writeSecret"),
    /** The stored password must be sent to the provider, allowed.maxUsers has room for its user, and the request is not backing off. */
    isPasswordUnapplied: isDue("setPassword"),
  },
}).createMachine({
  id: "connectionSecret",
  description:
    "Updates the connection Secret of one user, and rotates its password. The syncingSecret states run this child machine.",
  context: ({ input }) => nextTask(input),
  initial: "checking",
  states: {
    checking: {
      description: "Checks whether the Secret is outdated, a rotation is due or a login must be disabled.",
      tags: "choice",
      always: [
        { guard: "isUserRevoked", target: "revoking" },
        { guard: "isLoginExpired", target: "disablingLogin" },
        { guard: "isRotationDue", target: "rotating" },
        { guard: "hasSourceChanged", target: "rotating" },
        { guard: "isSecretOutdated", target: "writing" },
        { guard: "isPasswordUnapplied", target: "settingPassword" },
        { target: "done" },
      ],
    },
    rotating: {
      description:
        "Stores a new password in a separate Secret: a random one, or a changed value of passwordSecretRef. With spec.rotation.overlap, it is for the user's other login.",
      tags: "mutating",
      invoke: {
        ...run("writeSecret"),
        onDone: [{ guard: "isPasswordUnapplied", target: "settingPassword" }, { target: "done" }],
      },
    },
    writing: {
      description:
        "Writes the connection details to the Secret. If there is no password to publish yet, stores a new one in a separate Secret.",
      tags: "mutating",
      invoke: {
        ...run("writeSecret"),
        onDone: [{ guard: "isPasswordUnapplied", target: "settingPassword" }, { target: "done" }],
      },
    },
    settingPassword: {
      description:
        "Sends the stored password to the provider, which sets it and lets the database user log in.",
      tags: "mutating",
      invoke: {
        ...run("setPassword"),
        onDone: [{ guard: "isSecretOutdated", target: "publishing" }, { target: "done" }],
      },
    },
    publishing: {
      description:
        "Publishes the new password and its username in the Secret, now that the provider has applied the password. Then deletes the separate Secret.",
      tags: "mutating",
      invoke: {
        ...run("writeSecret"),
        onDone: [{ guard: "isPublicationUnrecorded", target: "startingClock" }, { target: "done" }],
      },
    },
    // The time is stored in a separate write after the password is published, so that a slow write never
    // shortens the rotation interval or the overlap.
    startingClock: {
      description:
        "Records in the Secret when the password was published. The rotation interval and overlap are measured from that time.",
      tags: "mutating",
      invoke: { ...run("writeSecret"), onDone: "done" },
    },
    disablingLogin: {
      description:
        "Disables the previous login once the rotation's overlap ends. Its sessions stay connected.",
      tags: "mutating",
      invoke: { ...run("disableLogin"), onDone: "done" },
    },
    revoking: {
      description:
        "Disables the logins of users that were removed or given another access, and ends their sessions. Deletes the Secrets of removed users.",
      tags: "mutating",
      invoke: { ...run("revokeUsers"), onDone: "done" },
    },
    failed: {
      description:
        "A request failed or the Secret has another owner. The machine runs again after a backoff.",
      type: "final",
    },
    done: {
      description:
        "The Secret needs no more work for now. The machine runs again when more is due, for example at the next rotation.",
      type: "final",
    },
  },
});
