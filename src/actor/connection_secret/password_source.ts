/**
 * Reads a password that the tenant provides in `passwordSecretRef`. The operator never writes that Secret.
 *
 * @module
 */
import { MANAGED_BY, OPERATOR_NAME, PASSWORD_LABEL } from "../../api/constants.ts";
import type { StoredSecret } from "../../kube/secrets_port.ts";
import { type PasswordSource, passwordSourceOf } from "../../resource/model/users.ts";
import type { SourceRead } from "../../resource/stores/secret_store.ts";
import { isUsablePassword } from "../../util/passwords.ts";
import { quote } from "../../util/text.ts";
import type { OperationRun } from "../env.ts";
import type { SecretClient } from "./client.ts";
import { decode, ownerUid } from "./secret.ts";

/** What a source holds. Only `read` may be stored. */
export interface ChosenPassword {
  readonly read: SourceRead;
  /** Unset if the source is missing or invalid. */
  readonly value: string | undefined;
}

/** Reads the source of the user in `ctx.secret`, bypassing the watch. Returns `undefined` if the spec names none. */
export async function readChosenPassword(
  { ctx: { object, view, secret: { user } } }: OperationRun,
  client: SecretClient,
): Promise<ChosenPassword | undefined> {
  const source = passwordSourceOf(object, user);
  if (source === undefined) return undefined;
  const watched = view.passwordSources?.versionOf(object.metadata.namespace, source.name);
  const found = await client.get(source.name);
  // Without the label, a Secret counts as missing, so that the author of a resource learns nothing about it.
  const secret = found?.metadata.labels?.[PASSWORD_LABEL] === "true" ? found : undefined;
  const minLength = view.class.allowed?.minPasswordLength;
  const problem = problemOf(secret, source, minLength);
  return {
    read: { source, at: view.now, version: secret?.metadata.resourceVersion, watched, minLength, problem },
    value: problem === undefined ? decode(secret?.data?.[source.key]) : undefined,
  };
}

function problemOf(
  secret: StoredSecret | undefined,
  { name, key, field }: PasswordSource,
  minLength = 1,
): string | undefined {
  const subject = `Secret ${quote(name)} in ${field}`;
  if (secret === undefined) {
    return `${subject} does not exist, or lacks the label ${PASSWORD_LABEL}=true. Create it with that label.`;
  }
  if (ownerUid(secret) !== undefined || secret.metadata.labels?.[MANAGED_BY] === OPERATOR_NAME) {
    return `${subject} is one that the operator writes. Name a Secret of your own.`;
  }
  const { data = {} } = secret;
  if (!Object.hasOwn(data, key)) return `${subject} has no key ${quote(key)}. Add it, or set ${field}.key.`;
  const value = decode(data[key]) ?? "";
  const entry = `The key ${quote(key)} of ${subject}`;
  if (isUsablePassword(value)) {
    if (value.length >= minLength) return undefined;
    return `${entry} is shorter than the class's allowed.minPasswordLength. Use at least ${minLength} characters.`;
  }
  return /[\r\n]$/.test(value)
    ? `${entry} ends in a newline. Store the password without it, as printf %s does.`
    : `${entry} must have ${minLength} to 255 printable ASCII characters. Correct it.`;
}
