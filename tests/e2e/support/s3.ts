/**
 * Runs MinIO on loopback.
 *
 * @module
 */
import { once } from "node:events";
import { createServer, request } from "node:http";
import { S3 } from "@aws-sdk/client-s3";
import { generateX25519Identity } from "age-encryption";
import { bucketOpener } from "../../../src/backups/open_bucket.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { eventually } from "../../support/eventually.ts";
import { cleanUpOnExit, freePorts, startBackground, stopBackground } from "./process.ts";

/** Opens an s3:// or file:// URL as an operator with local Jobs does. */
export const openBucket = bucketOpener({ localJobs: true }, systemClock);

/** A running S3 server. */
export type S3Server = Awaited<ReturnType<typeof startS3>>;

/** A bucket of an {@linkcode S3Server}. Its helpers take keys below the prefix, and neither encrypt nor decrypt. */
export type S3Bucket = Awaited<ReturnType<S3Server["newBucket"]>>;

/** The only key of the server's KMS. */
export const KMS_KEY = "backups";

const PREFIX = "backups/";

/** Starts a server. Share it between tests, and give each a bucket. Only the test node needs another address. */
export async function startS3(hostname = "127.0.0.1", port = 0, env: Record<string, string> = {}) {
  const dir = await Deno.makeTempDir({ prefix: "edb-s3-" });
  await cleanUpOnExit(dir);
  const address = `127.0.0.1:${freePorts(1)[0]}`;
  const credentials = { accessKeyId: "test-access-key", secretAccessKey: crypto.randomUUID() };
  const client = new S3({
    endpoint: `http://${address}`,
    forcePathStyle: true,
    region: "us-east-1",
    credentials,
  });
  await startBackground({
    name: "minio",
    dir,
    command: "minio",
    args: ["server", "--quiet", `--address=${address}`, `--certs-dir=${dir}/certs`, `${dir}/data`],
    env: {
      HOME: dir,
      MINIO_ROOT_USER: credentials.accessKeyId,
      MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
      MINIO_UPDATE: "off",
      MINIO_CALLHOME_ENABLE: "off",
      MINIO_BROWSER: "off",
      MINIO_SCANNER_SPEED: "slowest",
      // Skips the preallocation of large buffers.
      MINIO_CI_CD: "on",
      MINIO_KMS_SECRET_KEY: `${KMS_KEY}:${btoa("k".repeat(32))}`,
      ...env,
    },
  });
  await eventually("MinIO answers", () => client.listBuckets().then(() => true, () => false), 180_000, 200);
  const proxy = await startProxy(hostname, port, address);
  let buckets = 0;
  return {
    /** Bypasses the faults. */
    client,
    endpoint: proxy.url,
    /** The address of MinIO itself, without faults or a record of requests. */
    directEndpoint: `http://${address}`,
    /** Begins an outage, which breaks every connection to `endpoint`. With `status`, new ones get that response. */
    stop: (status?: number) => proxy.setDown(true, status),
    /** Ends the outage. */
    start: () => proxy.setDown(false),
    async newBucket() {
      const Bucket = `bucket-${++buckets}`;
      await client.createBucket({ Bucket });
      const object = (key: string) => ({ Bucket, Key: PREFIX + key });
      const traffic: Traffic = { requests: [], encrypted: [], denied: new Set() };
      proxy.buckets.set(Bucket, traffic);
      return {
        name: Bucket,
        url: `s3://${Bucket}/${PREFIX.slice(0, -1)}`,
        /** The data of the class's Secret. */
        secret: {
          AWS_ACCESS_KEY_ID: credentials.accessKeyId,
          AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
          AWS_ENDPOINT_URL: proxy.url,
          ageIdentity: await generateX25519Identity(),
        },
        requests: traffic.requests,
        encrypted: traffic.encrypted,
        /** Answers requests of this method with AccessDenied, until the result is disposed. */
        deny(method: "DELETE" | "PUT" | "GET"): Disposable {
          traffic.denied.add(method);
          return { [Symbol.dispose]: () => void traffic.denied.delete(method) };
        },
        get: async (key: string) => (await client.getObject(object(key))).Body!.transformToByteArray(),
        put: async (key: string, Body: Uint8Array): Promise<void> =>
          void await client.putObject({ ...object(key), Body }),
        delete: async (key: string) => void await client.deleteObject(object(key)),
        /** Returns the first 1,000 keys. */
        async list(folder = "") {
          const { Contents = [] } = await client.listObjectsV2({ Bucket, Prefix: PREFIX + folder });
          return Contents.map(({ Key }) => Key!.slice(PREFIX.length));
        },
      };
    },
    async [Symbol.asyncDispose]() {
      client.destroy();
      await proxy.close();
      await stopBackground(dir, "minio");
      await Deno.remove(dir, { recursive: true });
    },
  };
}

interface Traffic {
  /** The method and path of each request so far. */
  readonly requests: string[];
  /** Those that had a header for server-side encryption. */
  readonly encrypted: string[];
  readonly denied: Set<string>;
}

/** Injects the faults, because MinIO is slow to restart, and applies no policy to its root user. */
async function startProxy(hostname: string, port: number, target: string) {
  const buckets = new Map<string, Traffic>();
  let isDown = false;
  let outageStatus: number | undefined;
  const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (incoming, outgoing) => {
    const { method = "", url = "", headers } = incoming;
    const traffic = buckets.get(url.split(/[/?]/)[1]!);
    traffic?.requests.push(`${method} ${url}`);
    if (Object.keys(headers).some((name) => name.startsWith("x-amz-server-side-encryption"))) {
      traffic?.encrypted.push(`${method} ${url}`);
    }
    if (outageStatus !== undefined) {
      outgoing.statusCode = outageStatus;
      return void incoming.on("end", () => outgoing.end("no healthy upstream")).resume();
    }
    if (isDown) return void outgoing.destroy();
    if (traffic?.denied.has(method)) {
      const deny = () => outgoing.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
      return void incoming.on("end", deny).resume();
    }
    const forwarded = request(`http://${target}${url}`, { method, headers, agent: false }, (response) => {
      outgoing.writeHead(response.statusCode!, response.headers);
      response.on("error", () => outgoing.destroy()).pipe(outgoing);
    });
    outgoing.on("close", () => forwarded.destroy());
    incoming.pipe(forwarded.on("error", () => outgoing.destroy()));
  });
  await once(server.listen(port, hostname), "listening");
  return {
    url: `http://${hostname}:${(server.address() as { port: number }).port}`,
    buckets,
    setDown(value: boolean, status?: number) {
      outageStatus = status;
      isDown = value;
      if (isDown) server.closeAllConnections();
    },
    close: () => new Promise((resolve) => server.close(resolve).closeAllConnections()),
  };
}
