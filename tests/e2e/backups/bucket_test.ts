/** One contract for S3 and a folder, with the real streamer and a script in place of the PostgreSQL program. */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { globSync } from "node:fs";
import { assert, assertEquals, assertNotEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from "age-encryption";
import { type Bucket, BucketError } from "../../../src/backups/bucket.ts";
import { encrypterFor } from "../../../src/backups/encryption/keys.ts";
import { digestsSchema, type DumpDigests } from "../../../src/backups/manifest.ts";
import { bucketOpener } from "../../../src/backups/open_bucket.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { HOUR } from "../../support/fleet.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/subprocess.ts";
import { makeCertificates } from "../support/certificates.ts";
import { runJob, startJob } from "../support/local_jobs.ts";
import { runOrThrow } from "../support/process.ts";
import { openBucket, type S3Bucket, startS3 } from "../support/s3.ts";

const { signal } = new AbortController();
const MIB = 2 ** 20;

const SEND = 'exec 3> dump; cat "$WORK/sent" >&3; echo grants > privileges';
const RECEIVE = 'cat dump > "$WORK/received"; [ -e complete ] || exit 75; cp privileges "$RESULT_FILE"';

interface Storage extends Pick<S3Bucket, "url" | "get" | "put"> {
  readonly secret: { readonly ageIdentity: string };
  /** Counts the unfinished uploads. */
  unfinished(): Promise<number>;
}

async function open(...args: Parameters<typeof openBucket>): Promise<Bucket & Disposable> {
  const bucket = await openBucket(...args);
  return { ...bucket, [Symbol.dispose]: bucket.close };
}

const list = async (bucket: Bucket, folder: string) => (await bucket.list(folder, signal)).objects;

async function assertFails(
  request: Promise<unknown>,
  kind: BucketError["kind"],
  naming = "",
): Promise<string> {
  const error = await assertRejects(() => request, BucketError, naming);
  assertEquals(error.kind, kind, error.message);
  return error.message;
}

async function contract(t: Deno.TestContext, storage: Storage, work: { path: string }) {
  const { url, secret } = storage;
  using bucket = await open(url, secret);
  const newKey = await runOrThrow("age-keygen", []);
  using rotated = await open(url, { ...secret, ageIdentity: newKey + secret.ageIdentity });
  using stranger = await open(url, { ...secret, ageIdentity: newKey });
  const forger = encrypterFor(await identityToRecipient(secret.ageIdentity));
  const decryptWithAge = async (key: string) => {
    await Deno.writeFile(`${work.path}/in`, await storage.get(key));
    await runOrThrow("age", ["-d", "-i", "-", "-o", "out", "in"], {
      cwd: work.path,
      stdin: secret.ageIdentity,
    });
    return Buffer.from(await Deno.readFile(`${work.path}/out`));
  };
  const program = (script: string, streamerEnv: Record<string, string>) => ({
    major: 18,
    command: ["bash", "-ec", `[ -z "$STREAM_CONFIG" ]; cd "$STREAM_DIR"; mkfifo dump; ${script}`],
    env: { WORK: work.path },
    streamerEnv,
  });
  const upload = async (folder: string, script: string, to: Bucket = bucket) =>
    program(script, await to.streamerEnv({ direction: "upload", folder, sourceBytes: 1 }));
  const download = async (digests: DumpDigests, from: Bucket = bucket) => {
    await Deno.writeTextFile(`${work.path}/received`, "");
    const state = await runJob(
      program(RECEIVE, await from.streamerEnv({ direction: "download", folder: "b", digests })),
    );
    return { ...state, received: await Deno.readFile(`${work.path}/received`) };
  };

  await t.step("documents are written, listed, replaced and deleted", async () => {
    assertEquals(await list(bucket, ""), []);
    for (const key of ["a/x/one.age", "ab/two.age"]) await bucket.write(key, { n: 1 }, signal);
    assertEquals((await bucket.folders(signal)).sort(), ["a", "ab"]);
    const [listed, ...others] = await list(bucket, "a/");
    const bytes = (await storage.get("a/x/one.age")).length;
    assertEquals([listed!.key, listed!.bytes, others], ["a/x/one.age", bytes, []]);
    await bucket.write("a/x/one.age", { n: 2 }, signal);
    assertNotEquals((await list(bucket, "a/"))[0]!.version, listed!.version);
    assertEquals(await bucket.read("a/x/one.age", signal), { n: 2 });
    for (const key of ["a/x/one.age", "a/x/one.age", "ab/two.age"]) await bucket.delete(key, signal);
    await assertFails(bucket.read("a/x/one.age", signal), "absent");
    await assertFails(bucket.write("large.age", "x".repeat(4 * MIB), signal), "unreadable");
    await assertFails(bucket.write("late.age", 1, AbortSignal.abort()), "unavailable");
    assertEquals(await list(bucket, ""), []);
  });

  await t.step("a rotation keeps older documents readable, and writes with the new key", async () => {
    await bucket.write("old.age", "old", signal);
    await rotated.write("new.age", "new", signal);
    assertEquals([await rotated.read("old.age", signal), await stranger.read("new.age", signal)], [
      "old",
      "new",
    ]);
    await assertFails(stranger.read("old.age", signal), "unreadable");
  });

  await t.step("a forged, moved, cut or huge document is unreadable", async () => {
    const plain = String(await decryptWithAge("old.age"));
    assertEquals(JSON.parse(plain).content, "old");
    for (
      const data of [
        await forger.encrypt(JSON.stringify({ ...JSON.parse(plain), content: "forged" })),
        await forger.encrypt(plain + " ".repeat(4 * MIB)),
        await storage.get("new.age"),
        (await storage.get("old.age")).slice(0, -1),
        new Uint8Array(),
      ]
    ) {
      await storage.put("old.age", data);
      await assertFails(rotated.read("old.age", signal), "unreadable");
    }
  });

  const sent = randomBytes(6 * MIB); // Two parts
  await Deno.writeFile(`${work.path}/sent`, sent);
  let digests!: DumpDigests;

  await t.step("a dump is uploaded without the identity, and both age and a streamer read it", async () => {
    const request = await upload("b", `${SEND}; touch complete`);
    assert(!JSON.stringify(request).includes(secret.ageIdentity));
    const state = await runJob(request);
    assertEquals(state.phase, "Succeeded", state.message);
    digests = digestsSchema.parse(JSON.parse(state.streamerResult!));
    assert(sent.equals(await decryptWithAge("b/dump.age")));
    const { received, ...result } = await download(digests, rotated);
    assertEquals(result, { phase: "Succeeded", message: "grants\n" });
    assert(sent.equals(received));
  });

  await t.step("a stream that merely ends leaves no object", async () => {
    assertEquals((await runJob(await upload("c", SEND))).phase, "Failed");
    assertEquals(await list(bucket, "c/"), []);
    await bucket.abortUploads("c", signal);
    assertEquals(await storage.unfinished(), 0);
  });

  return { bucket, stranger, forger, digests, sent, upload, download };
}

Deno.test("a bucket in S3", async (t) => {
  await using work = await tempDirectory();
  await using s3 = await startS3();
  const storage = await s3.newBucket();
  const { name: Bucket, url, secret } = storage;
  const unfinished = async () =>
    (await s3.client.listMultipartUploads({ Bucket, Prefix: "backups/c/dump.age" })).Uploads?.length ?? 0;
  const { digests, upload, download } = await contract(t, { ...storage, unfinished }, work);
  using bucket = await open(url, secret);

  await t.step("a writer's odd names and headers do not look like an outage", async () => {
    const key = "odd/a +%\u0001&.age";
    await s3.client.putObject({ Bucket, Key: `backups/${key}`, Body: "not gzip", ContentEncoding: "gzip" });
    assertEquals((await list(bucket, "odd/")).map(({ key }) => key), [key]);
    await assertFails(bucket.read(key, signal), "unreadable");
  });

  await t.step("refusals name their fix", async () => {
    using missing = await open("s3://missing", secret);
    await assertFails(missing.read("new.age", signal), "unavailable", "spec.backups.url");
    using wrong = await open(url, { ...secret, AWS_SECRET_ACCESS_KEY: "wrong" });
    await assertFails(wrong.list("", signal), "unavailable", "AWS_SECRET_ACCESS_KEY");
    using _ = storage.deny("DELETE");
    await assertFails(bucket.delete("new.age", signal), "unavailable", "s3:DeleteObject");
  });

  await t.step("a failed connection names its cause", async () => {
    using closed = await open(url, { ...secret, AWS_ENDPOINT_URL: "http://127.0.0.1:2" });
    await assertFails(closed.list("", signal), "unavailable", "Connection refused");
  });

  await t.step("only PutObject and CreateMultipartUpload ask for server-side encryption", async () => {
    using encrypting = await open(url, secret, { algorithm: "AES256" });
    await encrypting.write("e/manifest.age", 1, signal);
    assertEquals(await encrypting.read("e/manifest.age", signal), 1);
    const { phase, message } = await runJob(await upload("e", `${SEND}; touch complete`, encrypting));
    assertEquals(phase, "Succeeded", message);
    assertEquals(storage.encrypted.map((line) => line.replace(`/${Bucket}/backups/e/`, "")), [
      "PUT manifest.age?x-id=PutObject",
      "POST dump.age?uploads=",
      "PUT privileges.age?x-id=PutObject",
    ]);
    using mistyped = await open(url, secret, { algorithm: "aws:kms", kmsKeyId: "unknown" });
    await assertFails(mistyped.write("e/manifest.age", 1, signal), "unavailable", "kmsKeyId");
  });

  await t.step("a streamer uses the operator's proxy", async () => {
    // MinIO also serves a request that is meant for a proxy. Nothing listens on the endpoint.
    const env = (name: string) => name === "HTTP_PROXY" ? s3.directEndpoint : undefined;
    const unreachable = { ...secret, AWS_ENDPOINT_URL: "http://127.0.0.1:2" };
    const proxied = await bucketOpener({ localJobs: true }, systemClock, env)(url, unreachable);
    const { phase, message } = await download(digests, proxied).finally(proxied.close);
    assertEquals(phase, "Succeeded", message);
  });

  await t.step("a streamer waits out an outage", async () => {
    s3.stop();
    await assertFails(bucket.list("", signal), "unavailable");
    const [before, downloading] = [storage.requests.length, download(digests)];
    await eventually("five requests fail", () => storage.requests.length >= before + 5, 180_000, 50);
    s3.start();
    assertEquals((await downloading).phase, "Succeeded");
  });

  await t.step("a refused download is not bad data", async () => {
    using _ = storage.deny("GET");
    const { phase, failure } = await download(digests);
    assertEquals([phase, failure], ["Failed", undefined]);
  });
});

Deno.test("a bucket in a folder", async (t) => {
  await using work = await tempDirectory();
  await using root = await tempDirectory();
  const storage: Storage = {
    url: `file://${root.path}`,
    secret: { ageIdentity: await generateX25519Identity() },
    get: (key) => Deno.readFile(`${root.path}/${key}`),
    put: (key, data) => Deno.writeFile(`${root.path}/${key}`, data),
    unfinished: () => Promise.resolve(globSync(`${root.path}/c/*`).length),
  };
  // The remaining steps do not depend on the store, and this one's streamer starts faster.
  const { bucket, stranger, forger, digests, sent, upload, download } = await contract(t, storage, work);

  await t.step("a wrong key is not bad data", async () => {
    const { phase, failure, message } = await download(digests, stranger);
    assertEquals([phase, failure], ["Failed", undefined]);
    assertStringIncludes(message!, "ageIdentity");
  });

  await t.step(
    "a swapped or cut dump releases nothing, and a changed or missing one is bad data too",
    async () => {
      const original = await storage.get("b/dump.age");
      const block = 65_536 + 16;
      for (const data of [await forger.encrypt(sent), original.slice(0, -block)]) {
        await storage.put("b/dump.age", data);
        const { failure, received } = await download(digests);
        assertEquals([failure, received.length], ["badData", 0]);
      }
      await storage.put("b/dump.age", original.with(3 * block, original[3 * block]! ^ 1));
      assertEquals((await download(digests)).failure, "badData");
      await bucket.delete("b/dump.age", signal);
      assertEquals((await download(digests)).failure, "badData");
    },
  );

  await t.step("a killed upload leaves only parts, which can be discarded", async () => {
    {
      using _ = await startJob(await upload("c", `${SEND}; sleep 600`));
      await eventually("the upload begins", async () => await storage.unfinished() > 0, 180_000, 50);
    }
    assertEquals(await list(bucket, "c/"), []);
    await bucket.abortUploads("c", signal);
    assertEquals(await storage.unfinished(), 0);
  });

  await t.step("the streamer ends if its peer fails before it opens the FIFO", async () => {
    assertStringIncludes((await runJob(await upload("c", "touch failed; exit 75"))).message!, "exit code 75");
  });

  await t.step("the streamer does not follow its peer's links", async () => {
    const { phase } = await runJob(
      await upload("c", 'ln -s "$WORK/sent" privileges; touch complete; : > dump'),
    );
    assertEquals(phase, "Failed");
    await assertFails(bucket.read("c/privileges.age", signal), "absent");
  });

  await t.step("a missing folder is not an empty one", async () => {
    using missing = await open(`${storage.url}/missing`, storage.secret);
    await assertFails(missing.list("", signal), "unavailable");
    await assertFails(missing.read("new.age", signal), "unavailable");
  });
});

const SECRET = {
  AWS_ACCESS_KEY_ID: "id",
  AWS_SECRET_ACCESS_KEY: "key",
  ageIdentity: await generateX25519Identity(),
};

Deno.test("a bucket verifies its server, reads every page, and ends a stalled request", async () => {
  await using dir = await tempDirectory();
  await makeCertificates(dir.path);
  const read = (name: string) => Deno.readTextFileSync(`${dir.path}/${name}`);
  const tls = { cert: read("server.crt"), key: read("server.key") };
  let respond = (_: Request): Response | Promise<Response> => new Response("<html></html>");
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, ...tls, onListen() {} },
    (r) => respond(r),
  );
  const secret = { ...SECRET, AWS_ENDPOINT_URL: `https://127.0.0.1:${server.addr.port}` };
  using untrusting = await open("s3://bucket", secret);
  await assertFails(untrusting.list("", signal), "unavailable", "ca.crt");

  let expire = () => {};
  const clock = {
    ...systemClock,
    // The short waits are those between attempts.
    setTimeout: (callback: () => void, ms: number) =>
      ms < 1_000 ? queueMicrotask(callback) : expire = callback,
    clearTimeout() {},
  };
  const bucket = await bucketOpener({ localJobs: true }, clock)("s3://bucket", {
    ...secret,
    "ca.crt": read("ca.crt"),
  });
  using _ = { [Symbol.dispose]: bucket.close };
  await assertFails(bucket.list("", signal), "unavailable", "s3:ListBucket");

  let pages = 0;
  respond = ({ url }) => {
    if (++pages === 2) return new Response("", { status: 503 });
    const token = new URL(url).searchParams.get("continuation-token");
    const end = token
      ? "<IsTruncated>false</IsTruncated>"
      : "<NextContinuationToken>b+=</NextContinuationToken>";
    return new Response(
      `<ListBucketResult><Contents><Key>${token ?? "a"}</Key></Contents>${end}</ListBucketResult>`,
    );
  };
  assertEquals((await list(bucket, "")).map(({ key }) => key), ["a", "b+="]);
  assertEquals(pages, 3, "only the page that failed is requested again");

  // One such object must not stop the backups and restores of a whole class.
  for (
    const [code, status, kind] of [["InvalidObjectState", 403, "unreadable"], [
      "InvalidRequest",
      400,
      "unreadable",
    ], ["AccessDenied", 403, "unavailable"]] as const
  ) {
    respond = () => new Response(`<Error><Code>${code}</Code></Error>`, { status });
    await assertFails(bucket.read("a.age", signal), kind);
  }

  respond = () => {
    expire();
    return new Response();
  };
  await assertFails(bucket.write("a.age", 1, signal), "unavailable");
});

Deno.test("a bucket compares the clocks with each response, even if the object is missing", async () => {
  let leadHours = 0;
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, ({ method }) => {
    const headers = { date: new Date(Date.now() - leadHours * HOUR).toUTCString() };
    return method === "GET"
      ? new Response("<Error><Code>NoSuchKey</Code></Error>", { status: 404, headers })
      : new Response(null, { status: 204, headers });
  });
  using bucket = await open("s3://bucket", {
    ...SECRET,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${server.addr.port}`,
  });
  const requests = [
    () => assertFails(bucket.read("a.age", signal), "absent"),
    () => bucket.delete("a.age", signal),
  ];
  for (const request of requests) {
    for (leadHours of [480, -2, 0]) {
      await request();
      assertEquals(Math.round(bucket.clockLeadMs!()! / HOUR), leadHours);
    }
  }
});

Deno.test("opening a bucket names what is invalid, but never quotes it", async () => {
  const mistyped = SECRET.ageIdentity.replace(/.$/, (last) => last === "Q" ? "P" : "Q");
  for (
    const [key, value] of [
      ["ageIdentity", "# no key"],
      ["ageIdentity", `${SECRET.ageIdentity}\n${mistyped}`],
      ["ageIdentity", await generateHybridIdentity()],
      ["AWS_ACCESS_KEY_ID", "\n"],
      ["AWS_ENDPOINT_URL", "https://user:password@host"],
      ["ca.crt", "garbage"],
    ] as const
  ) {
    const error = await assertRejects(
      () => openBucket("s3://bucket", { ...SECRET, [key]: value }),
      Error,
      key,
    );
    assert(!error.message.includes(value.slice(-20)));
  }
  const inPods = bucketOpener({ jobNamespace: "copies" }, systemClock);
  await assertRejects(() => inPods("s3://bucket", SECRET), Error, "streamerImage");
  await assertRejects(() => inPods("file:///tmp", SECRET), Error, "--local-jobs");
  await assertRejects(() => bucketOpener({}, systemClock)("s3://bucket", SECRET), Error, "jobs.enabled");
});
