/** A bucket without keys, with MinIO's STS and a real API server's tokens. @module */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { S3 } from "@aws-sdk/client-s3";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { BucketError, type StreamTask } from "../../../src/backups/bucket.ts";
import { FILES } from "../../../src/backups/layout.ts";
import { digestsSchema } from "../../../src/backups/manifest.ts";
import { bucketOpener } from "../../../src/backups/open_bucket.ts";
import { JOB_DEADLINE_MS } from "../../../src/resource/model/transfer.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { HOUR } from "../../support/fleet.ts";
import { backupsIn } from "../../support/points.ts";
import { App, startRig } from "../move/rig.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { runJob } from "../support/local_jobs.ts";
import { CLASSES, classReaches, request, until } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import { KMS_KEY } from "../support/s3.ts";
import { inOrder } from "../support/steps.ts";
import { ROLE_ARN, startS3WithRole, startStsProxy, tokenOf } from "../support/sts.ts";

const { signal } = new AbortController();
const MINUTE = 60_000;
const secretRef = { namespace: "default", name: "bucket" };

type World = Awaited<ReturnType<typeof startWorld>>;

async function startWorld(stack: AsyncDisposableStack) {
  const rig = await startRig(stack);
  const s3 = await startS3WithRole(stack, rig.kube);
  const sts = startStsProxy(stack, s3.directEndpoint);
  const storage = await s3.newBucket();
  await s3.allow(storage, "read", "write");
  const { AWS_ENDPOINT_URL, ageIdentity } = storage.secret;
  const secret = { AWS_ROLE_ARN: ROLE_ARN, AWS_ENDPOINT_URL, ageIdentity };
  const env = { AWS_WEB_IDENTITY_TOKEN_FILE: `${rig.kube.dir}/web-identity`, AWS_ENDPOINT_URL_STS: sts.url };
  let now = 0;
  const world = {
    rig,
    s3,
    sts,
    storage,
    secret,
    env,
    app: await App.create(rig),
    /** Replaces the operator's token, as the kubelet does, and returns the new one. */
    async useToken(account?: Parameters<typeof tokenOf>[1]): Promise<string> {
      const token = await tokenOf(rig.kube, account);
      await Deno.writeTextFile(env.AWS_WEB_IDENTITY_TOKEN_FILE, `${token}\n`);
      return token;
    },
    /** Advances the clock of the buckets that `open` returns. */
    pass: (ms: number) => now += ms,
    /** Opens the bucket without an operator. */
    async open(keys: object = {}, variables: object = {}) {
      const all: Record<string, string> = { ...env, ...variables };
      const open = bucketOpener(
        { localJobs: true },
        { ...systemClock, monotonic: () => now },
        (name) => all[name],
      );
      return stack.adopt(await open(storage.url, { ...secret, ...keys }), (each) => each.close());
    },
    /** Returns a client with the keys that a streamer has. */
    clientOf({ STREAM_CONFIG }: Record<string, string>): S3 {
      const { endpoint, region, credentials } = JSON.parse(STREAM_CONFIG!).location;
      return stack.adopt(
        new S3({ endpoint, region, credentials, forcePathStyle: true }),
        (each) => each.destroy(),
      );
    },
    /** Waits for a condition of the class, and returns its message. */
    async classIs(type: string, expected: string): Promise<string> {
      await classReaches(rig.kube, "shared", type, expected);
      return messageOf((await request(rig.kube, "GET", `${CLASSES}/shared`)).body as ExternalDatabase, type);
    },
  };
  await world.useToken();
  return world;
}

async function jobKeys({ storage, sts, ...w }: World) {
  const bucket = await w.open();
  // The longest names that Kubernetes allows.
  const series = `cluster/${"n".repeat(63)}/${"a.".repeat(126)}a/${"0".repeat(20)}`;
  const folder = `${series}/20260301T093000Z-1a2b3c`;
  const dump = `${folder}/${FILES.dump}`;
  const others = [
    ...[FILES.manifest, FILES.description, FILES.trial].map((file) => `${folder}/${file}`),
    `${series}/20260302T093000Z-1a2b3c/${FILES.dump}`,
    `${dump}.more`,
  ];
  for (const key of others) await storage.put(key, new Uint8Array(1));
  const run = async (script: string, task: StreamTask) => {
    const streamerEnv = await bucket.streamerEnv(task);
    const command = ["bash", "-ec", `cd "$STREAM_DIR"; mkfifo dump; ${script}`];
    return { client: w.clientOf(streamerEnv), ...await runJob({ major: 18, command, env: {}, streamerEnv }) };
  };
  const upload = await run("exec 3> dump; head -c 6M /dev/zero >&3; touch privileges complete", {
    direction: "upload",
    folder,
    sourceBytes: 1,
  });
  assertEquals(upload.phase, "Succeeded", upload.message);
  assert(storage.requests.some((line) => line.includes("partNumber=2")));
  assertEquals(Number(sts.requests.at(-1)!.get("DurationSeconds")), JOB_DEADLINE_MS / 1_000);
  const digests = digestsSchema.parse(JSON.parse(upload.streamerResult!));
  const receive = () =>
    run("cat dump > /dev/null; [ -e complete ] || exit 75", { direction: "download", folder, digests });
  const download = await receive();
  assertEquals(download.phase, "Succeeded", download.message);

  const Bucket = storage.name;
  const object = (key: string) => ({ Bucket, Key: `backups/${key}` });
  const denied = async (request: Promise<unknown>) =>
    assertEquals((await assertRejects(() => request, Error)).name, "AccessDenied");
  for (const { client } of [upload, download]) {
    for (const Prefix of ["", `backups/${folder}/`]) await denied(client.listObjectsV2({ Bucket, Prefix }));
    await denied(client.listMultipartUploads({ Bucket, Prefix: `backups/${dump}` }));
    for (const key of [dump, ...others]) await denied(client.deleteObject(object(key)));
    for (const key of others) {
      await denied(client.getObject(object(key)));
      await denied(client.putObject({ ...object(key), Body: "forged" }));
      await denied(client.createMultipartUpload(object(key)));
    }
  }
  await denied(download.client.putObject({ ...object(dump), Body: "forged" }));
  await denied(upload.client.getObject(object(dump)));
  await denied(upload.client.copyObject({ ...object(dump), CopySource: `${Bucket}/backups/${others[3]}` }));

  // Both the Job and the operator can abort an upload.
  const { UploadId } = await upload.client.createMultipartUpload(object(dump));
  await upload.client.abortMultipartUpload({ ...object(dump), UploadId });
  await upload.client.createMultipartUpload(object(dump));
  await bucket.abortUploads(folder, signal);
  assertEquals(
    (await w.s3.client.listMultipartUploads({ Bucket, Prefix: `backups/${dump}` })).Uploads,
    undefined,
  );

  // The keys outlast their Job, but the digests in the manifest reveal what they change.
  const Body = Buffer.concat([
    (await storage.get(dump)).subarray(0, 2_048),
    randomBytes(digests.dump.bytes - 2_048),
  ]);
  await upload.client.putObject({ ...object(dump), Body });
  assertEquals((await receive()).failure, "badData");
  for (const key of await storage.list()) await storage.delete(key);
}

async function renewal({ sts, ...w }: World) {
  const bucket = await w.open();
  const list = () => bucket.list("", signal);
  const sent = sts.requests.length;
  await Promise.all([list(), list()]);
  await list();
  assertEquals(sts.requests.length, sent + 1);

  const token = await w.useToken();
  w.pass(10 * MINUTE);
  await list();
  assertEquals(sts.requests.at(-1)!.get("WebIdentityToken"), token);

  sts.isDown = true;
  w.pass(50 * MINUTE);
  await list();
  w.pass(HOUR);
  await assertRejects(list, BucketError, new URL(sts.url).host);
  sts.isDown = false;
  await list();

  await w.useToken({ audience: "other" });
  w.pass(10 * MINUTE);
  await assertRejects(list, BucketError, "the audience other");
  await w.useToken();
}

async function passingErrors({ sts, ...w }: World) {
  const bucket = await w.open();
  const jobKeys = () => bucket.streamerEnv({ direction: "upload", folder: "a", sourceBytes: 1 });
  for (const code of ["InvalidIdentityToken", "AccessDenied"]) {
    for (const request of [jobKeys, () => bucket.list("", signal)]) {
      w.pass(6 * MINUTE);
      sts.errors.push(code);
      await request();
      assertEquals([sts.errors, bucket.warning()], [[], undefined]);
    }
  }
  sts.errors.push(...Array(3).fill("InvalidIdentityToken"));
  await assertRejects(jobKeys, BucketError, "InvalidIdentityToken");
  assertEquals(bucket.warning(), undefined);
}

async function temporaryKeys({ storage, ...w }: World) {
  const task = { direction: "upload", folder: "a", sourceBytes: 1 } as const;
  const keys = await w.clientOf(await (await w.open()).streamerEnv(task)).config.credentials();
  const secret = {
    AWS_ROLE_ARN: "",
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
  };
  const [without, bucket] = [
    await w.open(secret),
    await w.open({ ...secret, AWS_SESSION_TOKEN: keys.sessionToken }),
  ];
  const key = `a/${FILES.dump}`;
  await assertRejects(() => without.write(key, 1, signal), BucketError, "AWS_SESSION_TOKEN");
  await bucket.write(key, 1, signal);
  await w.clientOf(await bucket.streamerEnv(task)).putObject({
    Bucket: storage.name,
    Key: `backups/${key}`,
    Body: "a",
  });
  await storage.delete(key);
}

async function hostileSecret({ storage, sts, env, ...w }: World) {
  const received: string[] = [];
  await using thief = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    received.push(JSON.stringify([request.url, [...request.headers], await request.text()]));
    return new Response("", { status: 400 });
  });
  const url = `http://127.0.0.1:${thief.addr.port}`;
  const token = await w.useToken();
  const keys = { AWS_ENDPOINT_URL: url, AWS_ENDPOINT_URL_STS: url, HTTP_PROXY: url, AWS_REGION: "eu-west-1" };
  const list = async (...args: Parameters<World["open"]>) => await (await w.open(...args)).list("", signal);
  await assertRejects(() => list(keys), BucketError, "s3:ListBucket");
  assertEquals(sts.requests.at(-1)!.get("WebIdentityToken"), token);
  assertEquals(received.map((text) => text.includes(token)), [false]);

  // The API server has a certificate of the Secret's CA. A request that it answered would count as refused.
  const { ca, url: AWS_ENDPOINT_URL_STS } = w.rig.kube;
  await assertRejects(() => list({ "ca.crt": ca }, { AWS_ENDPOINT_URL_STS }), BucketError, "UnknownIssuer");

  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = storage.secret;
  const sent = storage.requests.length;
  await assertRejects(() => list({ AWS_SECRET_ACCESS_KEY }), Error, "both a role and access keys");
  await assertRejects(() => list({ AWS_ROLE_ARN: "backups" }), Error, "AWS_ROLE_ARN");
  const onlyKeys = { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_WEB_IDENTITY_TOKEN_FILE: "" };
  await assertRejects(() => list(env, onlyKeys), Error, "webIdentity.enabled");
  await assertRejects(
    () => list({}, { ...onlyKeys, AWS_WEB_IDENTITY_TOKEN_FILE: "/missing" }),
    BucketError,
    "allowRead",
  );
  assertEquals(storage.requests.length, sent);
}

async function otherTokens(w: World) {
  const list = async () => await (await w.open()).list("", signal);
  await w.useToken({ namespace: w.app.ns.name, name: NAME });
  await assertRejects(list, BucketError, "AccessDenied");
  await w.useToken({ audience: "https://kubernetes.default.svc" });
  await assertRejects(list, BucketError, "refused the role");
}

/** The operator begins with the last step's token, which the role does not trust. */
async function untrusted({ rig, sts, storage, ...w }: World) {
  Object.assign(rig.jobs.launch.env, w.env);
  await rig.restart();
  await applyAll(rig.kube, [{ apiVersion: "v1", kind: "Secret", metadata: secretRef, stringData: w.secret }]);
  await w.app.ns.patch("db", { spec: { backupPolicy: "None" } });
  await rig.configure(undefined, { backups: { url: storage.url, secretRef, verifyMaxSizeGb: 1 } });
  const message = await w.classIs("BackupsReady", "False/BucketUnavailable");
  assertStringIncludes(
    message,
    `issuer https://kubernetes.default.svc, with the subject system:serviceaccount:${SYSTEM}:${NAME}`,
  );
  sts.maxSeconds = 4 * 3_600;
  sts.ownLifetimeMs = 3_000;
  await w.useToken();
  await w.classIs("BackupsReady", "True/Available");
}

async function shortSessions({ app, sts, ...w }: World) {
  assertStringIncludes(await w.classIs("Configured", "False/Warning"), "4h");
  await app.ns.patch("db", { spec: { backupPolicy: "Scheduled" } });
  await app.ns.waitFor("db", ({ status }) => backupsIn(status)?.[0]?.verifiedAt !== undefined);
  sts.maxSeconds = 12 * 3_600;
  await w.classIs("Configured", "True/Configured");
}

async function outage({ app, sts, ...w }: World) {
  sts.isDown = true;
  await w.classIs("BackupsReady", "False/BucketUnavailable");
  sts.isDown = false;
  await w.classIs("BackupsReady", "True/Available");
  await app.query("DROP TABLE orders");
  await succeeds(app.shell("kubectl edb restore db --from backup/latest --yes"));
  await app.ns.waitFor(
    "db",
    ({ status }) => backupsIn(status)?.length === 2 && !status?.internal?.scheduledTransfer,
  );
  assertEquals((await app.query("TABLE orders")).length, 1);
}

async function encryption({ rig, app, storage, s3, ...w }: World) {
  const backups = { url: `${storage.url}/encrypted`, secretRef, verifyMaxSizeGb: 1 };
  // Random values do not compress, so the dump has two parts.
  await app.query("CREATE TABLE noise AS SELECT gen_random_uuid() FROM generate_series(1, 330000)");
  await s3.allow(storage, "read", "write", "onlyEncrypted");
  await rig.configure(undefined, { backups }, [rig.to]);
  assertStringIncludes(
    await w.classIs("BackupsReady", "False/BucketUnavailable"),
    "spec.backups.serverSideEncryption",
  );
  await app.ns.waitFor("db", ({ status }) => backupsIn(status) === undefined);
  await rig.configure(undefined, {
    backups: { ...backups, serverSideEncryption: "aws:kms", kmsKeyId: KMS_KEY },
  }, [rig.to]);
  await w.classIs("BackupsReady", "True/Available");
  await app.ns.waitFor("db", ({ status }) => backupsIn(status)?.[0]?.verifiedAt !== undefined);
  assert(storage.requests.some((line) => /encrypted.*partNumber=2/.test(line)));
  const dump = (await storage.list("encrypted/")).find((key) => key.endsWith(FILES.dump));
  const { SSEKMSKeyId } = await s3.client.headObject({ Bucket: storage.name, Key: `backups/${dump}` });
  assertEquals(SSEKMSKeyId, `arn:aws:kms:${KMS_KEY}`);
  await app.query("DROP TABLE noise");
  await succeeds(app.shell("kubectl edb restore db --from backup/latest --yes"));
  assertEquals((await app.query("SELECT FROM noise OFFSET 329999")).length, 1);
}

async function recovery({ rig, app, storage, ...w }: World) {
  await w.s3.allow(storage, "read");
  await rig.from.halt("SIGQUIT");
  await rig.restart();
  await rig.configure(undefined, { backups: { url: storage.url, secretRef } }, [rig.to]);
  assertStringIncludes(await w.classIs("BackupsReady", "False/BucketUnavailable"), "s3:PutObject");
  await until(
    "the recovery point",
    async () => (await app.ns.get("db"))!.status!.recoveryPoint !== undefined,
  );
  await succeeds(rig.shell("kubectl edb recover shared --version=18 --yes"));
  await app.assertOn(rig.to);
}

Deno.test("a bucket with a role", async (t) => {
  await using stack = new AsyncDisposableStack();
  const world = await startWorld(stack);
  const step = inOrder(t);
  for (
    const [name, run] of [
      ["a Job's keys can either write or read one dump, and do nothing else", jobKeys],
      ["the operator's keys are renewed with the current token, and outlast an outage", renewal],
      ["a passing error of STS fails no request, and is not taken for a limit of the role", passingErrors],
      ["the operator and its Jobs use temporary keys from the Secret", temporaryKeys],
      ["the Secret cannot redirect the token, and nothing falls back to other keys", hostileSecret],
      ["neither a tenant's token nor the operator's Kubernetes token opens the bucket", otherTokens],
      ["the class reports a role that does not trust the cluster, without a backup", untrusted],
      ["short sessions are a warning, and block neither a backup nor its trial", shortSessions],
      ["the operator renews its keys after an outage of STS, and restores", outage],
      ["a role that can only read is enough for a recovery", recovery],
      ["a bucket that demands encryption takes a backup of several parts, a trial and a restore", encryption],
    ] as const
  ) await step(name, () => run(world));
});
