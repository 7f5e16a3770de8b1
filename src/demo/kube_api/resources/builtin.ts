/**
 * The built-in resource types that the operator and the demo use.
 *
 * @module
 */
import { type KubeObject, valueAt } from "../types.ts";
import { CRDS } from "./custom.ts";
import { AGE, ANY_OBJECT, type Column, NAME, objectSchema, type Resource, STRING_MAP } from "./resource.ts";

const CORE = { group: "", version: "v1", namespaced: true };
const DATA: Column = { name: "Data", value: ({ data }) => Object.keys(data ?? {}).length };

/** The Namespace type. */
export const NAMESPACES: Resource = {
  ...CORE,
  plural: "namespaces",
  kind: "Namespace",
  shortNames: ["ns"],
  namespaced: false,
  schema: objectSchema({ properties: { spec: ANY_OBJECT, status: ANY_OBJECT } }),
  columns: [NAME, { name: "Status", value: ({ status }) => valueAt(status, "phase") }, AGE],
  toStored: ({ metadata, ...rest }) => ({
    ...rest,
    metadata: { ...metadata, labels: { ...metadata.labels, "kubernetes.io/metadata.name": metadata.name } },
    status: { phase: metadata.deletionTimestamp === undefined ? "Active" : "Terminating" },
  }),
};

const CONFIG_MAPS: Resource = {
  ...CORE,
  plural: "configmaps",
  kind: "ConfigMap",
  shortNames: ["cm"],
  schema: objectSchema({ properties: { data: STRING_MAP, binaryData: STRING_MAP } }),
  columns: [NAME, DATA, AGE],
};

const SECRETS: Resource = {
  ...CORE,
  plural: "secrets",
  kind: "Secret",
  schema: objectSchema({
    properties: {
      data: { type: "object", additionalProperties: { type: "string", format: "byte" } },
      stringData: STRING_MAP,
      type: {
        type: "string",
        default: "Opaque",
        "x-kubernetes-validations": [{ rule: "self == oldSelf", message: "field is immutable" }],
      },
    },
  }),
  columns: [NAME, { name: "Type", value: ({ type }) => type }, DATA, AGE],
  toStored({ stringData, data, ...secret }) {
    const encoded = Object.entries(stringData ?? {})
      .map(([key, text]) => [key, new TextEncoder().encode(String(text)).toBase64()]);
    const entries = [...Object.entries(data ?? {}), ...encoded];
    return entries.length === 0 ? secret : { ...secret, data: Object.fromEntries(entries) };
  },
};

const LEASES: Resource = {
  ...CORE,
  group: "coordination.k8s.io",
  plural: "leases",
  kind: "Lease",
  schema: objectSchema({ properties: { spec: ANY_OBJECT } }),
  columns: [NAME, { name: "Holder", value: ({ spec }) => valueAt(spec, "holderIdentity") }, AGE],
};

/** Events in the core group, which kubectl reads. */
const CORE_EVENTS: Resource = {
  ...CORE,
  plural: "events",
  kind: "Event",
  shortNames: ["ev"],
  schema: objectSchema(ANY_OBJECT),
  columns: [
    {
      name: "Last Seen",
      type: "date",
      value: (event) => valueAt(event.series, "lastObservedTime") ?? event.lastTimestamp ?? event.eventTime,
    },
    { name: "Type", value: ({ type }) => type },
    { name: "Reason", value: ({ reason }) => reason },
    {
      name: "Object",
      value: ({ involvedObject: object }) =>
        `${valueAt(object, "kind")}/${valueAt(object, "name")}`.toLowerCase(),
    },
    { name: "Message", value: ({ message }) => message },
  ],
};

/** The same Events in the `events.k8s.io` group, which the operator writes. Three fields have different names. */
const EVENTS: Resource = {
  ...CORE_EVENTS,
  group: "events.k8s.io",
  collection: "events",
  toStored: ({ regarding, note, reportingController, ...rest }): KubeObject => ({
    ...rest,
    apiVersion: "v1",
    involvedObject: regarding,
    message: note,
    reportingComponent: reportingController,
  }),
  fromStored: ({ involvedObject, message, reportingComponent, ...rest }): KubeObject => ({
    ...rest,
    apiVersion: "events.k8s.io/v1",
    regarding: involvedObject,
    note: message,
    reportingController: reportingComponent,
  }),
};

/** All built-in resource types. */
export const BUILT_IN: readonly Resource[] = [
  NAMESPACES,
  CONFIG_MAPS,
  SECRETS,
  LEASES,
  CORE_EVENTS,
  EVENTS,
  CRDS,
];
