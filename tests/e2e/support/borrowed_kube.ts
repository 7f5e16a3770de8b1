/** Lends a cluster to one test at a time, because starting a control plane takes five seconds of CPU time. */
import { existsSync } from "node:fs";
import { assert } from "@std/assert";
import { API_VERSION, CLASS_PLURAL, PLURAL } from "../../../src/api/constants.ts";
import { installCrd } from "./crd.ts";
import { type Kube, sharedKube } from "./kube.ts";
import { request } from "./namespace.ts";
import { installPlugin } from "./plugin.ts";

/** The API path and plural of each kind that an operator or a later test would notice. */
const CLEARED = [
  ["/apis/admissionregistration.k8s.io/v1", "validatingadmissionpolicybindings"],
  [`/apis/${API_VERSION}`, PLURAL],
  [`/apis/${API_VERSION}`, CLASS_PLURAL],
  ["/api/v1", "secrets"],
  ["/api/v1", "events"],
] as const;

/**
 * Returns a cluster that no other test uses until `stack` is disposed. It has the CRDs, and no objects of the kinds in
 * {@linkcode CLEARED}. The plugin is in the folder `bin`. To change more than that and new namespaces, use `startKube`.
 */
export async function borrowKube(stack: AsyncDisposableStack): Promise<{ kube: Kube; bin: string }> {
  const kube = await lockFreeCluster(stack);
  const bin = `${kube.dir}/bin`;
  if (!existsSync(bin)) await Promise.all([installCrd(kube), installPlugin(kube.dir)]);
  for (const [api, plural] of CLEARED) await removeAll(kube, api, plural);
  return { kube, bin };
}

async function lockFreeCluster(stack: AsyncDisposableStack): Promise<Kube> {
  for (let n = 0;; n++) {
    const kube = stack.adopt(await sharedKube(`borrowed-${n}`), (kube) => kube.close());
    const lock = stack.use(await Deno.create(`${kube.dir}/borrowed`));
    if (await lock.tryLock(true)) return kube;
  }
}

/** Removes all objects of a kind, despite their finalizers. */
async function removeAll(kube: Kube, api: string, plural: string): Promise<void> {
  const send = async (method: string, path: string, payload?: object) => {
    const { status, body } = await request(kube, method, path, payload);
    // The garbage collector can remove an object first.
    assert(status === 200 || status === 404, `${method} ${path} returned HTTP ${status}: ${body.message}`);
    return body;
  };
  const collections = new Set<string>();
  for (const { metadata: { namespace, name, finalizers } } of (await send("GET", `${api}/${plural}`)).items) {
    const collection = namespace ? `${api}/namespaces/${namespace}/${plural}` : `${api}/${plural}`;
    if (finalizers) await send("PATCH", `${collection}/${name}`, { metadata: { finalizers: null } });
    collections.add(collection);
  }
  for (const collection of collections) await send("DELETE", collection);
}
