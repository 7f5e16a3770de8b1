/**
 * Decodes the protobuf request bodies of `kubectl create namespace`, `create secret` and `create configmap`.
 * The field numbers come from the `generated.proto` files of k8s.io/api and k8s.io/apimachinery.
 *
 * @module
 */
import { badRequest } from "./errors.ts";
import type { JsonObject } from "./types.ts";

const PREFIX = "k8s\0";
const VARINT = 0;
const LENGTH_DELIMITED = 2;

/** Converts a protobuf request body to the equivalent JSON object. */
export function decodeProtobuf(bytes: Uint8Array): JsonObject {
  const envelope = new Message(bytes.subarray(PREFIX.length));
  const kind = envelope.message(1).string(2);
  const object = envelope.message(2);
  const meta = object.message(1);
  const metadata = {
    name: meta.string(1),
    namespace: meta.string(3),
    labels: meta.map(11),
    annotations: meta.map(12),
  };
  switch (kind) {
    case "Namespace":
      return { kind, metadata };
    case "Secret":
      return { kind, metadata, data: object.map(2, toBase64), type: object.string(3) || undefined };
    case "ConfigMap":
      return { kind, metadata, data: object.map(2), binaryData: object.map(3, toBase64) };
    default:
      throw badRequest(`the embedded API cannot decode ${kind} from protobuf; use kubectl apply -f`);
  }
}

const toText = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const toBase64 = (bytes: Uint8Array) => bytes.toBase64();

/** The length-delimited fields of a protobuf message. Numeric fields are skipped. */
class Message {
  readonly #fields = new Map<number, Uint8Array[]>();

  constructor(bytes: Uint8Array) {
    let offset = 0;
    const readVarint = (): number => {
      const byte = bytes[offset++];
      if (byte === undefined) throw badRequest("the protobuf message is truncated");
      return byte < 0x80 ? byte : byte - 0x80 + 0x80 * readVarint();
    };
    while (offset < bytes.length) {
      const tag = readVarint();
      const [field, wireType] = [tag >> 3, tag & 7];
      const length = readVarint();
      if (wireType === VARINT) continue;
      if (wireType !== LENGTH_DELIMITED) throw badRequest(`unsupported protobuf wire type ${wireType}`);
      this.#fields.set(field, [...this.#fields.get(field) ?? [], bytes.subarray(offset, offset + length)]);
      offset += length;
    }
  }

  bytes(field: number): Uint8Array {
    return this.#fields.get(field)?.at(-1) ?? new Uint8Array();
  }

  string(field: number): string {
    return toText(this.bytes(field));
  }

  message(field: number): Message {
    return new Message(this.bytes(field));
  }

  map(field: number, decode = toText): JsonObject | undefined {
    const entries = this.#fields.get(field)?.map((bytes) => new Message(bytes));
    return entries && Object.fromEntries(entries.map((entry) => [entry.string(1), decode(entry.bytes(2))]));
  }
}
