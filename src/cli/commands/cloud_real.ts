/**
 * The `cloud --real` command, which exposes the `local` provider through the mock cloud API.
 *
 * @module
 */
import { aborted } from "../../util/wait.ts";
import { openLocalProvider } from "../../providers/local/provider.ts";
import { createApiHandler, serveHandler } from "../../providers/http/server.ts";
import { providerBackend } from "../../providers/http/provider_backend.ts";
import type { CloudEnvironment, CloudOptions } from "./cloud.ts";
import { listenOn } from "../runtime/listen.ts";

/**
 * Serves the API until the signal aborts, then stops the PostgreSQL servers. Their data is deleted unless
 * `--state` is set.
 */
export async function runRealCloud(
  options: CloudOptions & { readonly tokens?: (() => readonly string[]) | undefined },
  environment: Omit<CloudEnvironment, "onListen"> & { readonly onError: (error: unknown) => void },
): Promise<void> {
  const { clock, random, log, signal, onError } = environment;
  const { state, tokens, listen } = options;
  const folder = state ?? await Deno.makeTempDir({ prefix: "externaldatabase-cloud-" });
  if (state === undefined) await Deno.chmod(folder, 0o711); // PostgreSQL may run as another user.
  const opening = openLocalProvider({ clock, random, log, folder, keep: state !== undefined });
  const provider = await opening.catch(async (error: unknown) => {
    if (state === undefined) await Deno.remove(folder, { recursive: true });
    throw error;
  });
  try {
    const handler = createApiHandler(providerBackend(provider), { tokens });
    const server = await listenOn(listen, "listen", () => serveHandler(handler, { ...listen, onError }));
    log.log("info", "The local PostgreSQL cloud is listening", {
      code: "CloudListening",
      url: server.url,
      folder,
    });
    try {
      await aborted(signal);
    } finally {
      await server.close();
    }
  } finally {
    await provider.close();
  }
}
