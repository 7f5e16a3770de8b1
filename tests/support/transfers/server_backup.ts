/**
 * Takes a simulated server back in time, as a restore from its own backup does.
 *
 * @module
 */
import { serverOf } from "../../../src/providers/provider.ts";
import type { Backend } from "./backend.ts";
import type { Stored } from "./storage.ts";

/**
 * Backs up a server, and returns the function that restores it. That function changes only the databases whose
 * transfers have advanced meanwhile, and keeps their passwords, which the simulated cloud could not repair.
 */
export function backUp({ storage, servers, world, oracle }: Backend, identity: string): () => void {
  const onServer = () => storage.all().filter(({ cloud }) => serverOf(cloud.id) === identity);
  const backup = new Map(
    onServer().filter((each) => storage.exists(each)).map((each) => [each.cloud.id, structuredClone(each)]),
  );
  return () => {
    servers.of(identity)!.boot++;
    for (const stored of onServer()) {
      const { id } = stored.cloud;
      const earlier = backup.get(id);
      if (progressOf(earlier) === progressOf(stored)) continue;
      if (earlier === undefined) {
        if (storage.exists(stored)) world.cloud.remove(id);
        storage.forget(id);
      } else if (storage.exists(stored)) {
        const { cloud: { tags, state, purgeAt }, data, copy, ledger, staging, replaced } = earlier;
        world.cloud.edit(id, { tags, state: state === "Locked" ? state : "Available", purgeAt });
        Object.assign(stored, { data, copy, ledger, staging, replaced });
      }
      oracle.setBack(stored);
    }
  };
}

function progressOf(stored: Stored | undefined): string {
  const { last, move } = stored?.ledger ?? {};
  return JSON.stringify([last, move?.stage]);
}
