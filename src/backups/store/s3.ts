/**
 * Implements {@linkcode ObjectStore} with S3.
 *
 * @module
 */
import { unescape } from "node:querystring";
import {
  AbortMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
} from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import type { Clock } from "../../util/clock.ts";
import type { ListedObject } from "../bucket.ts";
import { FILES } from "../layout.ts";
import type { S3Location } from "./location.ts";
import { createS3Client, isTransient } from "./s3_client.ts";
import { explainS3Error } from "./s3_errors.ts";
import { absent, guardReads, type ObjectStore, type StoredObject } from "./store.ts";
import type { Retry } from "./retry.ts";

type Bytes = ReadableStream<Uint8Array>;

/** The limits of S3. */
const MAX_PARTS = 10_000;
const MIN_PART_BYTES = 5 * 2 ** 20;

/** The objects below a prefix. */
export class S3Store implements ObjectStore {
  readonly #client: S3Client;

  constructor(private readonly location: S3Location, clock: Clock, private readonly retry: Retry) {
    this.#client = createS3Client(location, clock, retry);
  }

  async *list(folder: string, abortSignal: AbortSignal): AsyncIterable<ListedObject> {
    for await (const { objects } of this.#pages(folder, undefined, abortSignal)) yield* objects;
  }

  async *folders(abortSignal: AbortSignal): AsyncIterable<string> {
    for await (const { folders } of this.#pages("", "/", abortSignal)) yield* folders;
  }

  async *#pages(folder: string, Delimiter: string | undefined, abortSignal: AbortSignal) {
    const { Bucket, Key: Prefix } = this.#object(folder);
    let ContinuationToken: string | undefined;
    do {
      // Without an encoding, one key with a control character would make the whole page invalid XML.
      const command = new ListObjectsV2Command({
        Bucket,
        Prefix,
        Delimiter,
        ContinuationToken,
        EncodingType: "url",
      });
      const page = await this.#request("s3:ListBucket", async () => {
        const page = await this.#client.send(command, { abortSignal });
        // The SDK reads the response of any web server as an empty list.
        if (page.IsTruncated === false || page.NextContinuationToken) return page;
        throw new Error("the response is not a complete list");
      });
      const { Contents = [], CommonPrefixes = [], EncodingType } = page;
      const relative = (key = "") =>
        (EncodingType === "url" ? unescape(key.replaceAll("+", " ")) : key).slice(
          this.location.prefix.length,
        );
      // Without the copy, each string would keep the text of its whole page in memory.
      yield structuredClone({
        objects: Contents.map(({ Key, Size = 0, ETag = "", LastModified }) => ({
          key: relative(Key),
          bytes: Size,
          version: ETag,
          writtenAt: LastModified?.getTime(),
        })),
        folders: CommonPrefixes.map(({ Prefix }) => relative(Prefix).slice(0, -1)),
      });
      ContinuationToken = page.NextContinuationToken;
    } while (ContinuationToken);
  }

  async get(key: string, abortSignal = new AbortController().signal): Promise<StoredObject> {
    const request = <T>(work: () => Promise<T>) => this.#request("s3:GetObject", work);
    const command = new GetObjectCommand(this.#object(key));
    const found = await request(() => this.#client.send(command, { abortSignal }).catch(ignore("NoSuchKey")));
    if (found === undefined) throw absent(key);
    const readFrom = async (offset: number) => {
      const rest = new GetObjectCommand({ ...this.#object(key), Range: `bytes=${offset}-` });
      const { Body, ContentRange } = await this.#client.send(rest, { abortSignal });
      if (ContentRange?.startsWith(`bytes ${offset}-`)) return Body as Bytes;
      // Other bytes would make a good backup look damaged.
      await (Body as Bytes).cancel();
      throw new Error("the download was interrupted, and the server cannot resume it");
    };
    const body = resuming(found.Body as Bytes, readFrom, this.retry);
    return { bytes: found.ContentLength, body: guardReads(body, request) };
  }

  async put(key: string, Body: Uint8Array, abortSignal: AbortSignal): Promise<void> {
    const command = new PutObjectCommand({ ...this.#newObject(key), Body });
    await this.#request("s3:PutObject", () => this.#client.send(command, { abortSignal }));
  }

  async upload(key: string, Body: ReadableStream<Uint8Array>, maxBytes: number): Promise<void> {
    const upload = new Upload({
      client: this.#client,
      params: { ...this.#newObject(key), Body },
      partSize: Math.max(MIN_PART_BYTES, Math.ceil(maxBytes / MAX_PARTS)),
      // One part is filled while another is sent.
      queueSize: 2,
      // The operator discards them. A failure to do so here would hide the first error.
      leavePartsOnError: true,
    });
    await this.#request("s3:PutObject", () => upload.done());
  }

  async delete(key: string, abortSignal: AbortSignal): Promise<void> {
    const command = new DeleteObjectCommand(this.#object(key));
    const send = () => this.#client.send(command, { abortSignal }).catch(ignore("NoSuchKey"));
    await this.#request("s3:DeleteObject", send);
  }

  async abortUploads(folder: string, abortSignal: AbortSignal): Promise<void> {
    // MinIO lists uploads only by their whole key.
    for (const file of [FILES.dump, FILES.privileges]) {
      const { Bucket, Key: Prefix } = this.#object(`${folder}/${file}`);
      const list = () =>
        this.#client.send(new ListMultipartUploadsCommand({ Bucket, Prefix }), { abortSignal });
      const { Uploads = [] } = await this.#request("s3:ListBucketMultipartUploads", list);
      for (const { Key, UploadId } of Uploads) {
        const command = new AbortMultipartUploadCommand({ Bucket, Key, UploadId });
        const send = () => this.#client.send(command, { abortSignal }).catch(ignore("NoSuchUpload"));
        await this.#request("s3:AbortMultipartUpload", send);
      }
    }
  }

  /** The SDK takes this offset from each response's `Date` header. It signs with it, so S3 accepts a wrong clock. */
  clockLeadMs(): number {
    return -this.#client.config.systemClockOffset;
  }

  close(): void {
    this.#client.destroy();
  }

  #object(key: string) {
    return { Bucket: this.location.bucket, Key: this.location.prefix + key };
  }

  /** The SDK sends these fields only with `PutObject` and `CreateMultipartUpload`. AWS rejects them on a part. */
  #newObject(key: string) {
    const { algorithm, kmsKeyId } = this.location.encryption ?? {};
    return { ...this.#object(key), ServerSideEncryption: algorithm, SSEKMSKeyId: kmsKeyId };
  }

  #request<T>(action: string, work: () => Promise<T>): Promise<T> {
    return work().catch((error) => Promise.reject(explainS3Error(error, this.location, action)));
  }
}

/** Returns a stream that goes on with `readFrom` where a read has failed. It does not read ahead. */
function resuming(first: Bytes, readFrom: (offset: number) => Promise<Bytes>, retry: Retry): Bytes {
  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined = first.getReader();
  let offset = 0;
  const read = async () => {
    reader ??= (await readFrom(offset)).getReader();
    try {
      return await reader.read();
    } catch (error) {
      reader = undefined;
      throw error;
    }
  };
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await retry(read, isTransient);
      if (done) return controller.close();
      offset += value.length;
      controller.enqueue(value);
    },
    cancel: (reason) => reader?.cancel(reason),
  }, { highWaterMark: 0 });
}

function ignore(code: string): (error: Error) => undefined {
  return (error) => {
    if (error.name !== code) throw error;
  };
}
