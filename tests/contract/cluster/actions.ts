/**
 * Requests by users and by the operator. The fake API server and a real one must give the same responses.
 *
 * @module
 */
import { MANAGED_BY, OPERATOR_NAME } from "../../../src/api/constants.ts";
import type { ExternalDatabase, ObjectKey } from "../../../src/api/schema.ts";
import {
  addFinalizer,
  annotate,
  patchStatus,
  removeFinalizer,
  testUid,
  testVersion,
} from "../../../src/kube/patches.ts";
import type { JsonPatchOperation, Watched } from "../../../src/kube/port.ts";
import type { StoredSecret } from "../../../src/kube/secrets_port.ts";
import type { Rng } from "../../simulation/harness/random.ts";
import { CALL } from "../../support/provider_calls.ts";
import type { ClusterSubject } from "./subjects.ts";

/** The inputs of an action. `key` names the resource or Secret that it changes or reads. */
export interface Step extends ClusterSubject {
  readonly rng: Rng;
  readonly key: ObjectKey;
  /** The copies that writes are based on, if the objects were ever read. They can be stale. */
  readonly resource: ExternalDatabase | undefined;
  readonly secret: StoredSecret | undefined;
  /** Adds a response or a list to the transcript. */
  record(response: Promise<ExternalDatabase>): Promise<void>;
  recordSecret(response: Promise<StoredSecret>): Promise<void>;
  list(kind: "resources" | "secrets", limit: number): Promise<void>;
}

const SPEC = { engine: "postgres", version: "14.2", sizeGb: 20 };
const NOTE = "example.com/note";
const MANAGED = { [MANAGED_BY]: OPERATOR_NAME };

const someFinalizers = (rng: Rng) =>
  ["db.my.domain/finalizer", "example.com/other"].filter(() => rng.chance(0.4));
const unchanged = ({ metadata }: Watched) => [testUid(metadata.uid), testVersion(metadata.resourceVersion)];

function patch(s: Step, operations: readonly JsonPatchOperation[] | undefined) {
  return operations && s.record(s.cluster.patch(s.key, operations, CALL));
}

function patchSecret(s: Step, path: string, value: unknown) {
  const operations = s.secret && [...unchanged(s.secret), { op: "add", path, value } as const];
  return operations && s.recordSecret(s.secrets.patch(s.key, operations, CALL));
}

/** A status patch must not change the main resource, and vice versa. */
function patchBoth(s: Step) {
  const status = { op: "add", path: "/status/account", value: "mine" } as const;
  if (s.rng.chance(0.5)) {
    return s.record(s.cluster.patchStatus(s.key, [
      { op: "add", path: "/metadata/annotations", value: { [NOTE]: "ignored" } },
      { op: "replace", path: "/spec/sizeGb", value: 99 },
      status,
    ], CALL));
  }
  const labels = { op: "add", path: "/metadata/labels", value: { own: "x" } } as const;
  return patch(s, [{ ...status, value: "ignored" }, labels]);
}

function writeStatus({ cluster, key, record, resource, rng }: Step) {
  const resourceVersion = rng.chance(0.3);
  const providerId = rng.chance(0.3) ? undefined : rng.pick(["db-1", "db-2"]);
  if (resource === undefined) return;
  const { engine, sizeGb } = resource.spec;
  const observed = providerId === undefined ? undefined : { engine, sizeGb };
  const operations = patchStatus(resource, { state: "Available", providerId, observed }, { resourceVersion });
  return operations && record(cluster.patchStatus(key, operations, CALL));
}

/** The actions with their relative weights. */
export const ACTIONS: Readonly<Record<string, readonly [weight: number, run: (s: Step) => unknown]>> = {
  "create": [10, (s) => s.users.create(s.key.name, SPEC, someFinalizers(s.rng))],
  "edit size": [8, (s) => s.users.edit(s.key.name, { sizeGb: s.rng.pick([10, 20, 30]) })],
  "edit engine": [
    2,
    (s) => s.users.edit(s.key.name, { engine: s.rng.pick(["postgres", "mysql", "POSTGRES"]) }),
  ],
  "edit ID": [2, (s) => s.users.edit(s.key.name, { providerId: s.rng.pick(["db-1", "db-2"]) })],
  "edit version": [2, (s) => s.users.edit(s.key.name, { version: s.rng.pick(["14.2", "15"]) })],
  "annotate": [4, (s) => s.users.annotate(s.key.name, { [NOTE]: s.rng.pick(["x", "y"]) })],
  "set finalizers": [5, (s) => s.users.finalizers(s.key.name, someFinalizers(s.rng))],
  "wipe status": [2, (s) => s.users.wipeStatus(s.key.name)],
  "delete": [8, (s) => s.users.delete(s.key.name)],
  "get": [4, (s) => s.record(s.cluster.get(s.key, CALL))],
  "list": [3, (s) => s.list("resources", s.rng.int(1, 3))],
  "add finalizer": [8, (s) => patch(s, s.resource && addFinalizer(s.resource))],
  "remove finalizer": [8, (s) => patch(s, s.resource && removeFinalizer(s.resource.metadata))],
  "patch annotation": [3, (s) => {
    const value = s.rng.pick(["", "x", "z"]);
    return patch(s, s.resource && [...unchanged(s.resource), ...annotate(s.resource.metadata, NOTE, value)!]);
  }],
  "patch both": [4, patchBoth],
  "write status": [14, writeStatus],
  "create Secret": [6, (s) => {
    const metadata = { ...s.key, labels: s.rng.chance(0.8) ? MANAGED : { other: "x" } };
    return s.recordSecret(s.secrets.create({ metadata, type: "Opaque", data: { host: btoa("h") } }, CALL));
  }],
  "patch Secret": [6, (s) => {
    const value = btoa(`${Object.keys(s.secret?.data ?? {}).length}`);
    return patchSecret(s, `/data/${s.rng.pick(["host", "port"])}`, value);
  }],
  "label Secret": [3, (s) => patchSecret(s, "/metadata/labels", s.rng.chance(0.5) ? MANAGED : {})],
  "delete Secret": [4, (s) => s.secret && s.secrets.delete(s.key, s.secret.metadata.uid, CALL)],
  "get Secret": [2, (s) => s.recordSecret(s.secrets.get(s.key, CALL))],
  "list Secrets": [2, (s) => s.list("secrets", 10)],
};
