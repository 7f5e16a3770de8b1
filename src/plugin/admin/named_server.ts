/**
 * Finds the server that a command line names.
 *
 * @module
 */
import type { ClassServer } from "../../api/class_schema.ts";

/** Returns the only server with this address, host name or identity. */
export function namedServer<S extends Pick<ClassServer, "address" | "identity">>(
  className: string,
  servers: readonly S[],
  wanted: string,
): S {
  const [server, another] = servers.filter(({ address, identity }) =>
    [address, address.replace(/:\d+$/, ""), identity].includes(wanted)
  );
  if (server !== undefined && another === undefined) return server;
  throw new Error(
    `Name one server of the class ${className}: ${servers.map(({ address }) => address).join(", ")}.`,
  );
}

/** Returns whether another listed server has the same identity, and is in use. */
export function isStandby(address: string, servers: readonly ClassServer[]): boolean {
  const { identity } = servers.find((each) => each.address === address) ?? {};
  return identity !== undefined &&
    servers.some((each) =>
      each.address !== address && each.identity === identity && each.message === undefined
    );
}
