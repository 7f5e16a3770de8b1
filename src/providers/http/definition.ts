/**
 * The definition of the `http` provider.
 *
 * @module
 */
import * as z from "zod";
import { type ProviderDefinition, secretValue } from "../definition.ts";
import { createHttpProvider } from "./provider.ts";

const url = z.string().refine((text) => {
  if (!URL.canParse(text)) return false;
  const { protocol, username, password, search, hash } = new URL(text);
  return /^https?:$/.test(protocol) && `${username}${password}${search}${hash}` === "";
}, "must be an http or https URL without credentials");

/** Any cloud that implements docs/cloud-api.md. */
export const http: ProviderDefinition<{ url: string }> = {
  name: "http",
  parameters: z.strictObject({ url }),
  secretKeys: "token",
  open({ parameters, credentials }, options) {
    const currentToken = credentials && (() => secretValue(credentials, "token"));
    return createHttpProvider({ ...options, ...parameters, currentToken });
  },
};
