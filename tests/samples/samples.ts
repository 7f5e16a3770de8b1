/** Loads what each version of the operator has stored. See README.md. @module */
import { globSync, readdirSync } from "node:fs";
import { relative } from "node:path";
import type { ExternalDatabaseClass } from "../../src/api/class_schema.ts";
import { CLASS_KIND, KIND } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { KubeObject } from "../../src/demo/kube_api/types.ts";
import type { StoredSecret } from "../../src/kube/secrets_port.ts";

/** Stands for the bucket's temporary folder in `cluster.json`. */
export const BUCKET_PATH = "/sample-bucket";

/** A database server, whose dump is the file `NAME.sql`. */
export interface SampleServer {
  readonly name: string;
  readonly provider: "postgres" | "mysql";
  readonly identity: string;
  /** The text of each record. */
  readonly records: readonly string[];
}

/** The contents of `cluster.json`. */
export interface StoredCluster {
  /** When the operator was killed, in RFC 3339 format. */
  readonly time: string;
  readonly objects: readonly KubeObject[];
  /** The resources of the locked and the retained databases, as they were before their deletion. */
  readonly deleted: readonly ExternalDatabase[];
}

/** The contents of one version's folder. */
export type Sample = ReturnType<typeof load>;

function load(version: string) {
  const folder = `${import.meta.dirname}/${version}`;
  const read = (file: string) => Deno.readTextFileSync(`${folder}/${file}`);
  const { time, objects, deleted }: StoredCluster = JSON.parse(read("cluster.json"));
  const ofKind = <T>(kind: string) => objects.filter((object) => object.kind === kind) as T[];
  const resources = ofKind<ExternalDatabase>(KIND);
  const bucket = `${folder}/bucket`;
  return {
    version,
    folder,
    read,
    time,
    objects,
    resources,
    deleted,
    classes: ofKind<ExternalDatabaseClass>(CLASS_KIND),
    secrets: ofKind<StoredSecret>("Secret"),
    servers: JSON.parse(read("servers.json")) as SampleServer[],
    clusterId: objects.find(({ metadata }) => metadata.name === "kube-system")!.metadata.uid,
    ageIdentity: read("test-only.key"),
    bucket,
    /** The keys of all objects in the bucket. */
    keys: globSync(`${bucket}/**/*.age`).map((path) => relative(bucket, path)).sort(),
    resource: (name: string) => resources.find(({ metadata }) => metadata.name === name)!,
  };
}

/** Returns the samples of every version. */
export function loadSamples(): Sample[] {
  const entries = readdirSync(import.meta.dirname!, { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => load(name));
}
