/** Specs that can never work, and their nearest valid neighbors. Every validator must agree on them. */

type Fields = Readonly<Record<string, unknown>>;
/** The field that a refusal must name, and the fields to add to a valid spec. */
export type Case = readonly [field: string, fields: Fields];

/** The name of the resource that the cases assume. */
export const RESOURCE = "orders";

const BACKUP = "20260301T093000Z-1a2b3c";
const entries = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`k${n}`, "v"]));
const user = (name: string, secretRef?: Fields) => ({
  name,
  access: "ReadOnly",
  ...(secretRef && { secretRef }),
});
const named = (name: string, username: string) => ({ ...user(name), username });
const each = (
  field: string,
  values: readonly unknown[],
  spec = (value: unknown): Fields => ({ [field]: value }),
) => values.map((value): Case => [field, spec(value)]);
const withKeys = (...keys: string[]) => keys.map((key) => ({ [key]: "v" }));

const NOT_DURATIONS = ["30 days", "", "5", "1w", "-5m", "1.5h", "5m\n", "999999d", "1d".repeat(6)];
const RESERVED_METADATA = withKeys(
  ...[
    "db.my.domain/uid",
    "x.crd.my.domain/a",
    "kubernetes.io/a",
    "a.k8s.io/a",
    "app.kubernetes.io/managed-by",
  ],
  ...["a b", "", "a/b/c", "A.com/a", "a".repeat(64), `${"a".repeat(254)}/a`, "__proto__"],
);
const INVALID_TAGS = [
  ...withKeys("db.my.domain/uid", "DB.my.domain/x", "AWS:x", "rds:x", "kubernetes.io/cr-name", "__proto__"),
  ...withKeys("", " a", "a ", "a<", "k".repeat(129)),
  ...[{ a: "\n" }, { a: "v".repeat(257) }, entries(17)],
];
const INVALID_SECRET_REFS = [
  ...["My_Secret", "", "a..b"].map((name) => ({ name })),
  ...[...RESERVED_METADATA, { a: "b c" }, { a: "v".repeat(64) }, entries(33)].map((labels) => ({ labels })),
  ...[...RESERVED_METADATA, { a: "v".repeat(2049) }, entries(33)].map((annotations) => ({ annotations })),
  ...[
    ...withKeys("password", "uri", "ca.crt", "pending-password", "__proto__", "a b", "", ".", "..a"),
    ...["$(nope)", "$(ca.crt)", "$(uri", "$$($(", "$(uri)".repeat(17), "v".repeat(2049)].map((A) => ({ A })),
    entries(33),
  ].map((extraKeys) => ({ extraKeys })),
];

/** Resources with one invalid field. */
export const INVALID_FIELDS: readonly Case[] = [
  ...each("engine", ["post gres", 5]),
  ...each("version", ["14'", 14.2]),
  ...each("databaseName", ["My Orders!", "1st", "a".repeat(64), ""]),
  ...each("username", ["db_App", "db_a'@'%", "a".repeat(64), ""]),
  ...each("className", ["Gold", "a..b"]),
  ...each("pollInterval", [...NOT_DURATIONS, "0s", "9s", "0d", "1d1s", "2d", "99999d", 30]),
  ...each("recoveryWindow", [...NOT_DURATIONS, 7]),
  ...each("rotation.interval", [...NOT_DURATIONS, "0s", "0d0h"], (interval) => ({ rotation: { interval } })),
  ...each("rotation.overlap", NOT_DURATIONS, (overlap) => ({ rotation: { interval: "1d", overlap } })),
  ...each("tags", [...INVALID_TAGS, { a: 1 }, "a"]),
  ...each("connectionSecretRef", INVALID_SECRET_REFS),
  ...each("users[0].secretRef", INVALID_SECRET_REFS, (ref) => ({ users: [user("app", ref as Fields)] })),
  ...each("passwordSecretRef.name", ["", "A", "a/b"], (name) => ({ passwordSecretRef: { name } })),
  ...each("passwordSecretRef.key", ["", "a b"], (key) => ({ passwordSecretRef: { name: "a", key } })),
  ["users[0].connectionLimit", { users: [{ ...user("a"), connectionLimit: 0 }] }],
  ...each("users", [[user("app_user")], [user("app-")], [user("app"), user("app", { name: "other" })]]),
  ["backupPolicy", { backupPolicy: "Daily" }],
  ...each("restoreFrom", [
    ...["backup/latest", BACKUP, "moved/1"].map((point) => ({ database: { name: "a" }, point })),
    { snapshot: "arn:aws:rds:eu-west-1:1:snapshot/a" },
    { database: { name: "My DB" } },
    { database: { name: "a", namespace: "a.b" } },
    ...["yesterday", "2026-03-01", "2026-02-30T09:30:00Z"].map((time) => ({ database: { name: "a" }, time })),
  ]),
];

/** Resources whose fields are valid, but not together. */
export const INVALID_COMBINATIONS: readonly Case[] = [
  ["providerId", { managementPolicy: "ObserveOnly" }],
  ...each("restoreFrom", [
    {},
    { time: "2026-03-01T09:30:00Z" },
    { snapshot: "a", time: "2026-03-01T09:30:00Z" },
    { snapshot: "a", point: `backup/${BACKUP}` },
    { snapshot: "a", database: { name: "a" } },
  ]),
  ...each("users", [
    [user("a", { name: "same" }), user("b", { name: "same" })],
    [user("a"), user("b", { name: `${RESOURCE}-a` })],
    [user("a", { name: `${RESOURCE}-connection` })],
    [user("connection")],
  ]),
  ["users", { username: "db_a", users: [named("a", "db_a")] }],
  ["users", { users: [named("a", "db_a"), user("b"), named("c", "db_a")] }],
  ["rotation", { rotation: {} }],
  ["rotation", { rotation: { interval: "1d" }, passwordSecretRef: { name: "a" } }],
  ["rotation", {
    rotation: { interval: "1d" },
    users: [user("a"), { ...user("b"), passwordSecretRef: { name: "a" } }],
  }],
  ["rotation", { rotation: { overlap: "1h" }, username: "db_a" }],
  ["rotation", { rotation: { overlap: "1h" }, users: [user("a"), named("b", "db_b")] }],
  ["users", { connectionSecretRef: { name: "same" }, users: [user("a", { name: "same" })] }],
  ["users", { connectionSecretRef: { name: `${RESOURCE}-a` }, users: [user("a", { labels: {} })] }],
];

const FULL_SECRET = { labels: entries(32), annotations: entries(32), extraKeys: entries(32) };

/** Valid resources that are close to a limit. */
export const VALID_FIELDS: readonly Fields[] = [
  ...["0d12h", "1d", "0d10s", "12h0d", "1440m"].flatMap((duration) => [
    { pollInterval: duration, recoveryWindow: duration, rotation: { interval: duration, overlap: duration } },
  ]),
  { recoveryWindow: "0s", rotation: { interval: "99999d".repeat(5) } },
  { rotation: { overlap: "1h" }, users: [user("a")] },
  { rotation: { interval: "1d" }, username: "db_a", users: [user("a"), user("b"), named("c", "db_c")] },
  { databaseName: "my_orders-2", className: "" },
  { tags: { ...entries(14), "app.kubernetes.io/name": "", "Cost Center": "é 1" } },
  { restoreFrom: { database: { name: "a.b", namespace: "a" }, time: "2028-02-29T09:30:00.5+01:00" } },
  { restoreFrom: { database: { name: "a" }, point: `backup/${BACKUP}` }, backupPolicy: "Scheduled" },
  { restoreFrom: { snapshot: "rds:orders-2026" } },
  {
    connectionSecretRef: { name: "main" },
    users: [user("connection"), user("a", { name: `${RESOURCE}-a` })],
  },
  { connectionSecretRef: FULL_SECRET, users: [..."abcdefgh"].map((name) => user(name, FULL_SECRET)) },
  {
    connectionSecretRef: {
      labels: { "app.kubernetes.io/name": "", "notkubernetes.io/a": "B_1" },
      extraKeys: { A: "$(uri)".repeat(16) + "$$(x)", ".b": "$5 $$$(y $\n$", caXcrt: "$(jdbc-uri)" },
    },
  },
];

const BUCKET = { url: "s3://bucket", secretRef: { name: "bucket" } };
const withBackups = (fields: unknown) => ({
  provider: "postgres",
  backups: { ...BUCKET, ...fields as Fields },
});
const SELECTOR = { matchLabels: { preview: "true" } };
const grant = (targetNamespaceSelector: unknown) => ({ namespace: "default", targetNamespaceSelector });
const expression = (operator: string, values?: string[]) => ({
  matchExpressions: [{ key: "a", operator, ...(values && { values }) }],
});
const allowed = (field: string, values: readonly unknown[]) =>
  each(`allowed.${field}`, values, (value) => ({ allowed: { [field]: value } }));

/** Selectors that match every namespace. */
export const EMPTY_SELECTORS = [
  {},
  { matchLabels: {} },
  { matchExpressions: [] },
  { matchLabels: {}, matchExpressions: [] },
  expression("NotIn"),
  expression("NotIn", []),
];

const MALFORMED_SELECTORS = [
  ...[expression("In"), expression("Exists", ["a"])],
  ...[{ matchLabels: { "a b": "c" } }, { matchLabels: { a: "b c" } }],
];

/** Invalid classes of the provider `aws-rds`, unless they name another. */
export const INVALID_CLASSES: readonly Case[] = [
  ...allowed("sizeGb", [{ min: 20, max: 10 }, { min: "1", max: 10 }]),
  ...allowed("recoveryWindow", [{ min: "2d", max: "47h" }, { min: "1s", max: "0d" }, {
    min: "1 day",
    max: "2d",
  }]),
  ...allowed("maxUsers", [-1, 9, "2"]),
  ...allowed("minPasswordLength", [0, 256, "12"]),
  ...allowed("minRotationInterval", NOT_DURATIONS),
  ...allowed("engines", [["post gres"], "postgres"]),
  ...allowed("versions", [[">=16"], [16]]),
  ...allowed("namespaceSelector", MALFORMED_SELECTORS),
  ...each("defaults.pollInterval", ["2d", "9s", "soon"], (pollInterval) => ({ defaults: { pollInterval } })),
  ...each("defaults.recoveryWindow", NOT_DURATIONS, (recoveryWindow) => ({ defaults: { recoveryWindow } })),
  ...each("credentialsSecretRef", [{ name: "Not_a_name" }, { name: "a", namespace: "Bad NS" }]),
  ...each("tags", INVALID_TAGS),
  ["backups", { backups: BUCKET }],
  ...each("backups", [
    ...["https://bucket", "s3://", "s3://bucket/../a", "s3://bucket//a", "s3://bucket/a b", "file://a"].map((
      url,
    ) => ({ url })),
    ...[{ secretRef: undefined }, { secretRef: { name: "Not_a_name" } }],
    ...[{ interval: "0s" }, { keep: "0s" }, { verifyInterval: "weekly" }, { verifyMaxSizeGb: -1 }],
    ...[{ keep: "1m" }, { interval: "15d" }, { interval: "2d", keep: "47h" }, { startTime: "24:00" }],
    ...["12m", "23h", "365d", "monthly"].map((monthlyAfter) => ({
      interval: "1m",
      keep: "365d",
      monthlyAfter,
    })),
    ...[{ monthlyAfter: "14d" }, { interval: "7d", monthlyAfter: "6d" }],
    ...[{ serverSideEncryption: "kms" }, { serverSideEncryption: "AES256", kmsKeyId: "a" }, { kmsKeyId: "" }],
  ], withBackups),
  ["tags", { provider: "postgres", tags: { a: "b" } }],
  ["allowed.parameters", { allowed: { parameters: [{ name: "region" }] } }],
  ["allowed.parameters", { provider: "http", allowed: { parameters: [{ name: "multiAz" }] } }],
  ...each("adoption", [
    [{ namespace: "a" }],
    [{ namespace: "Team A", providerIds: ["a"] }],
    [{ namespace: "a", providerIds: ["b"] }, { namespace: "a", providerIds: ["a"] }],
  ]),
  ...each("recovery", [{ namespaceMatch: "name" }, { previousClusters: [""] }]),
  ...each("copyGrants", [
    ...[...EMPTY_SELECTORS, ...MALFORMED_SELECTORS, { matchLabels: null }, { matchLabels: { a: null } }]
      .map((selector) => [grant(SELECTOR), grant(selector)]),
    [{ ...grant(SELECTOR), namespace: "Team A" }],
  ]),
];

/** Valid classes of the provider `aws-rds`, unless they name another, that are close to a limit. */
export const VALID_CLASSES: readonly Fields[] = [
  withBackups({ url: "s3://my.bucket/a/b=c/", verifyInterval: "0s", verifyMaxSizeGb: 0 }),
  withBackups({ keep: "25h", monthlyAfter: "1d", serverSideEncryption: "AES256" }),
  withBackups({ kmsKeyId: "arn:aws:kms:eu-west-1:123456789012:key/1" }),
  withBackups({ interval: "2d", keep: "48h", startTime: "02:00" }),
  {
    allowed: {
      sizeGb: { min: 10, max: 10 },
      recoveryWindow: { min: "2d", max: "48h" },
      namespaceSelector: {},
    },
  },
  { allowed: { recoveryWindow: { min: "47h", max: "2d" }, parameters: [{ name: "multiAz" }] } },
  { allowed: { minRotationInterval: "0d12h" }, defaults: { pollInterval: "0d12h", recoveryWindow: "0d12h" } },
  {
    copyGrants: [SELECTOR, expression("Exists"), { matchLabels: {}, ...expression("In", ["a"]) }].map(grant),
  },
];
