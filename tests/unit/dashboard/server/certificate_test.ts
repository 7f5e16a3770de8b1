import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { systemClock } from "../../../../src/util/clock.ts";
import { KeyPairError, readKeyPair } from "../../../../src/dashboard/server/certificate.ts";
import { openListener } from "../../../../src/dashboard/server/listener.ts";
import { eventually } from "../../../support/eventually.ts";
import { selfSigned, type TestPair } from "../../../support/self_signed.ts";
import { tempDirectory } from "../../../support/subprocess.ts";
import { freePorts } from "../../../e2e/support/process.ts";

const NOW = systemClock.now();
const [one, two] = [await selfSigned("one", NOW), await selfSigned("two", NOW)];
const PORT = freePorts(1)[0]!;

/** Serves a certificate for 127.0.0.1. */
function listen(pair: TestPair, hostname = "127.0.0.1") {
  const listener = openListener({
    listen: { hostname, port: PORT },
    clock: systemClock,
    keyPair: { ...pair, expiresAt: 0 },
    handle: () => new Response("hello"),
  });
  return Object.assign(listener, { [Symbol.asyncDispose]: () => listener.close() });
}

/** Sends a request that trusts only the given certificates. Returns the body or the error text. */
async function get(port: number, ...trusted: string[]): Promise<string> {
  using client = Deno.createHttpClient({ caCerts: trusted, poolMaxIdlePerHost: 0 });
  try {
    return await (await fetch(`https://127.0.0.1:${port}/`, { client } as RequestInit)).text();
  } catch (error) {
    return `refused: ${(error as { cause?: unknown }).cause ?? error}`;
  }
}

Deno.test("an invalid key pair error identifies the file", async () => {
  await using folder = await tempDirectory();
  const files = { certFile: `${folder.path}/tls.crt`, keyFile: `${folder.path}/tls.key` };
  const read = async (cert: string, key: string) => {
    await Deno.writeTextFile(files.certFile, cert);
    await Deno.writeTextFile(files.keyFile, key);
    return await readKeyPair(files);
  };
  // Both files are missing and are read concurrently. Repeat to check that the error always names the
  // certificate, whichever read fails first.
  for (let i = 0; i < 50; i++) await assertRejects(() => readKeyPair(files), KeyPairError, "--tls-cert-file");
  assertEquals((await read(one.cert, one.key)).cert, one.cert);
  await assertRejects(() => read(one.cert, two.key), KeyPairError, `key "${files.keyFile}"`);
  await assertRejects(() => read(one.cert, one.cert), KeyPairError, "--tls-key-file");
  const error = await assertRejects(() => read("no certificate", one.key), KeyPairError, "--tls-cert-file");
  assert(!error.message.includes("PRIVATE"), "the error must not contain the key");
});

Deno.test({
  name: "serves a rotated certificate with no other network permission, whatever connections are open",
  permissions: { net: [`127.0.0.1:${PORT}`] },
  async fn() {
    await using listener = listen(one);
    using _withoutHandshake = await Deno.connect({ hostname: "127.0.0.1", port: PORT });
    using client = Deno.createHttpClient({ caCerts: [one.cert] });
    await (await fetch(`https://127.0.0.1:${PORT}/`, { client } as RequestInit)).text();
    listener.setCertificate({ ...two, expiresAt: 0 });
    await eventually("the new certificate is served", async () => await get(PORT, two.cert) === "hello");
    assertMatch(await get(PORT, one.cert), /refused: .*(certificate|UnknownIssuer)/);
  },
});

Deno.test({
  name: "throws a catchable error if the address is forbidden, unavailable or in use",
  permissions: { net: [`127.0.0.1:${PORT}`, "192.0.2.1"] },
  async fn() {
    assertThrows(() => listen(one, "0.0.0.0"), Deno.errors.NotCapable);
    assertThrows(() => listen(one, "192.0.2.1"), Deno.errors.AddrNotAvailable);
    await using _listener = listen(one);
    assertThrows(() => listen(one), Deno.errors.AddrInUse);
  },
});

/** Sends a ClientHello with the given maximum TLS version and returns the start of the response. */
async function hello(port: number, version: number): Promise<Uint8Array> {
  const random = crypto.getRandomValues(new Uint8Array(32));
  // Offer ECDHE with P-256. Without the supported_versions extension, `version` is the maximum.
  const suites = [0x00, 0x04, 0xc0, 0x2b, 0xc0, 0x2f];
  const extensions = [
    ...[0x00, 0x0a, 0x00, 0x04, 0x00, 0x02, 0x00, 0x17],
    ...[0x00, 0x0b, 0x00, 0x02, 0x01, 0x00],
    ...[0x00, 0x0d, 0x00, 0x04, 0x00, 0x02, 0x04, 0x03],
    ...[0x00, 0x17, 0x00, 0x00],
  ];
  const body = [0x03, version, ...random, 0, ...suites, 1, 0, 0, extensions.length, ...extensions];
  const handshake = [1, 0, 0, body.length, ...body];
  using connection = await Deno.connect({ hostname: "127.0.0.1", port });
  await connection.write(Uint8Array.from([0x16, 0x03, 0x01, 0, handshake.length, ...handshake]));
  const response = new Uint8Array(64);
  const n = await connection.read(response) ?? 0;
  return response.subarray(0, n);
}

Deno.test("accepts TLS 1.2 and rejects older versions", async () => {
  await using _listener = listen(one);
  const [ALERT, HANDSHAKE, PROTOCOL_VERSION] = [0x15, 0x16, 70];
  for (const old of [1, 2]) {
    const response = await hello(PORT, old);
    assertEquals([response[0], response[6]], [ALERT, PROTOCOL_VERSION], `TLS 1.${old - 1}`);
  }
  assertEquals((await hello(PORT, 3))[0], HANDSHAKE);
});
