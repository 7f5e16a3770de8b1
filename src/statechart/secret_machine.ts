/**
 * The child machine that updates one connection Secret and its database users. It exists only while it has
 * work.
 *
 * A password changes in three steps, so that a crash never loses it. The machine stores it in the Secret as
 * pending, sets it at the provider, and then publishes it in the keys that applications read. With
 * `spec.rotation.overlap`, the new password is set on a second database user, so the published credentials
 * always work.
 *
 * @module
 */
import { setup } from "xstate";
import { type Context, forSecret, type Host } from "./context.ts";
import { SECRET_KINDS, type SecretKind, type SecretStep } from "./model/secret_kind.ts";
import { operationActor } from "./operation_actor.ts";
import {
  isPublicationUnrecorded,
  passwordDueAt,
  rotationDueAt,
  secretWriteDueAt,
} from "./queries/connection_secret.ts";
import { disableDueAt } from "./queries/logins.ts";

interface SecretTask {
  readonly host: Host;
  readonly kind: SecretKind;
}

/** When each step is due, ignoring backoff. */
export const STEP_DUE_AT: Readonly<Record<SecretStep, (ctx: Context) => number>> = {
  write: secretWriteDueAt,
  setPassword: passwordDueAt,
  disableLogin: disableDueAt,
};

/** Returns when the Secret machine next has work, in monotonic milliseconds. */
export function secretOutdatedAt(ctx: Context): number {
  return Math.min(...SECRET_KINDS.map((kind) => nextStepAt(forSecret(ctx, kind))));
}

function nextStepAt(ctx: Context): number {
  return Math.min(dueAt(ctx, "write"), dueAt(ctx, "setPassword"), dueAt(ctx, "disableLogin"));
}

function dueAt(ctx: Context, step: SecretStep): number {
  return Math.max(STEP_DUE_AT[step](ctx), ctx.backoff.retryAt(ctx.secret.kind.operations[step], ctx.view));
}

/** Returns a guard that passes if the step is due, is not backing off, and `condition` holds. */
function isDue(step: SecretStep, condition: (ctx: Context) => boolean = () => true) {
  return ({ context: { host, kind } }: { context: SecretTask }) => {
    const ctx = forSecret(host.context(), kind);
    return ctx.view.now >= dueAt(ctx, step) && condition(ctx);
  };
}

function run(step: SecretStep) {
  return {
    src: "operation",
    input: ({ context: { host, kind } }: { context: SecretTask }) => ({ host, name: kind.operations[step] }),
    onError: "failed",
  } as const;
}

/** Selects the first Secret that has work. */
function nextTask(host: Host): SecretTask {
  const ctx = host.context();
  const kind = SECRET_KINDS.find((kind) => ctx.view.now >= nextStepAt(forSecret(ctx, kind)));
  return { host, kind: kind ?? ctx.secret.kind };
}

/**
 * Updates a connection Secret. If the next step is not due yet, for example during a backoff, the machine
 * exits instead of waiting, so that it does not delay work on the database.
 */
export const secretMachine = setup({
  types: { context: {} as SecretTask, input: {} as Host },
  actors: { operation: operationActor },
  guards: {
    /**
     * A database user can still log in although its rotation overlap has ended, or the spec no longer
     * requests it.
     */
    isLoginExpired: isDue("disableLogin"),
    /**
     * The rotation interval has passed or a user requested a rotation, and the previous rotation's overlap
     * has ended.
     */
    isRotationDue: isDue("write", (ctx) => ctx.view.now >= rotationDueAt(ctx)),
    /**
     * The Secret does not record when its password was published, and the rotation interval or overlap needs
     * that time.
     */
    isPublicationUnrecorded: isDue("write", isPublicationUnrecorded),
    /** The connection Secret must be written, and the write is not backing off. */
    isSecretOutdated: isDue("write"),
    /** The stored password must be sent to the provider, and the request is not backing off. */
    isPasswordUnapplied: isDue("setPassword"),
  },
}).createMachine({
  id: "connectionSecret",
  description:
    "Updates the connection Secret or the read-only Secret, and rotates its password. The syncingSecret states run this child machine.",
  context: ({ input }) => nextTask(input),
  initial: "checking",
  states: {
    checking: {
      description:
        "Checks whether the Secret is outdated, a rotation is due or a database user must be disabled.",
      tags: "choice",
      always: [
        { guard: "isLoginExpired", target: "disablingLogin" },
        { guard: "isRotationDue", target: "rotating" },
        { guard: "isSecretOutdated", target: "writing" },
        { guard: "isPasswordUnapplied", target: "settingPassword" },
        { target: "done" },
      ],
    },
    rotating: {
      description:
        "Stores a new password in the Secret without publishing it. With spec.rotation.overlap, it is for the other of two database users.",
      tags: "mutating",
      invoke: {
        ...run("write"),
        onDone: [{ guard: "isPasswordUnapplied", target: "settingPassword" }, { target: "done" }],
      },
    },
    writing: {
      description:
        "Writes the connection details to the Secret. If the Secret has no password, also stores a new one without publishing it.",
      tags: "mutating",
      invoke: {
        ...run("write"),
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
        "Publishes the new password and its username in the Secret, now that the provider has applied the password.",
      tags: "mutating",
      invoke: {
        ...run("write"),
        onDone: [{ guard: "isPublicationUnrecorded", target: "startingClock" }, { target: "done" }],
      },
    },
    // The time is stored in a separate write after the password is published, so that a slow write never
    // shortens the rotation interval or the overlap.
    startingClock: {
      description:
        "Records in the Secret when the password was published. The rotation interval and overlap are measured from that time.",
      tags: "mutating",
      invoke: { ...run("write"), onDone: "done" },
    },
    disablingLogin: {
      description:
        "Disables the previous database user once the rotation overlap ends, or a read-only user that the spec no longer requests.",
      tags: "mutating",
      invoke: { ...run("disableLogin"), onDone: "done" },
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
