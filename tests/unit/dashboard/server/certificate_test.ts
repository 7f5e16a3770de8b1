import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { systemClock } from "../../../../src/util/clock.ts";
import {
  type KeyPair,
  KeyPairError,
  readKeyPair,
  RELOAD_INTERVAL_MS,
  watchKeyPair,
} from "../../../../src/dashboard/server/certificate.ts";
import { type Listener, openListener } from "../../../../src/dashboard/server/listener.ts";
import { eventually } from "../../../support/eventually.ts";
import { ManualClock, settle } from "../../../support/manual_clock.ts";
import { selfSigned, type TestPair } from "../../../support/self_signed.ts";

const NOW = systemClock.now();

interface Folder {
  readonly certFile: string;
  readonly keyFile: string;
  write(pair: Partial<TestPair>): Promise<void>;
}

async function inFolder(work: (folder: Folder) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  const [certFile, keyFile] = [`${directory}/tls.crt`, `${directory}/tls.key`];
  try {
    await work({
      certFile,
      keyFile,
      async write({ cert, key }) {
        if (cert !== undefined) await Deno.writeTextFile(certFile, cert);
        if (key !== undefined) await Deno.writeTextFile(keyFile, key);
      },
    });
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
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

async function withListener(
  pair: KeyPair,
  work: (listener: Listener, port: number) => Promise<void>,
  port = 0,
): Promise<void> {
  const listener = openListener({
    listen: { hostname: "127.0.0.1", port },
    clock: systemClock,
    keyPair: pair,
    handle: () => new Response("hello"),
  });
  try {
    await work(listener, listener.address.port);
  } finally {
    await listener.close();
  }
}

Deno.test("an invalid key pair error identifies the file", () =>
  inFolder(async ({ write, ...files }) => {
    const [one, two] = [await selfSigned("one", NOW), await selfSigned("two", NOW)];
    // Both files are missing and are read concurrently. Repeat to check that the error always names the
    // certificate, whichever read fails first.
    for (let i = 0; i < 50; i++) {
      await assertRejects(() => readKeyPair(files), KeyPairError, "--tls-cert-file");
    }
    await write(one);
    assertEquals((await readKeyPair(files)).cert, one.cert);
    await write({ key: two.key });
    await assertRejects(() => readKeyPair(files), KeyPairError, `key "${files.keyFile}"`);
    await write({ key: one.cert });
    await assertRejects(() => readKeyPair(files), KeyPairError, "--tls-key-file");
    await write({ cert: "no certificate", key: one.key });
    const error = await assertRejects(() => readKeyPair(files), KeyPairError, "--tls-cert-file");
    assert(!error.message.includes("PRIVATE"), "the error must not contain the key");
  }));

Deno.test("serves a rotated certificate on the same port, whatever connections are open", async () => {
  const [one, two] = [await selfSigned("one", NOW), await selfSigned("two", NOW)];
  await withListener({ ...one, expiresAt: 0 }, async (listener, port) => {
    using _withoutHandshake = await Deno.connect({ hostname: "127.0.0.1", port });
    using client = Deno.createHttpClient({ caCerts: [one.cert] });
    await (await fetch(`https://127.0.0.1:${port}/`, { client } as RequestInit)).text();
    listener.setCertificate({ ...two, expiresAt: 0 });
    await eventually("the new certificate is served", async () => await get(port, two.cert) === "hello");
    assertMatch(await get(port, one.cert), /refused: .*(certificate|UnknownIssuer)/);
  });
});

function freePort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}

const PORT = freePort();
Deno.test({
  name: "certificate rotation needs no additional network permission",
  permissions: { net: [`127.0.0.1:${PORT}`] },
  async fn() {
    const [one, two] = [await selfSigned("one", NOW), await selfSigned("two", NOW)];
    await withListener(
      { ...one, expiresAt: 0 },
      async (listener, port) => {
        listener.setCertificate({ ...two, expiresAt: 0 });
        await eventually("the new certificate is served", async () => await get(port, two.cert) === "hello");
      },
      PORT,
    );
  },
});

Deno.test({
  name: "throws a catchable error if the address is forbidden, unavailable or in use",
  permissions: { net: [`127.0.0.2:${PORT}`, "192.0.2.1"] },
  async fn() {
    const listening = (hostname: string) =>
      openListener({
        listen: { hostname, port: PORT },
        clock: systemClock,
        handle: () => Promise.resolve(new Response("hello")),
      });
    assertThrows(() => listening("0.0.0.0"), Deno.errors.NotCapable);
    assertThrows(() => listening("192.0.2.1"), Deno.errors.AddrNotAvailable);
    const listener = listening("127.0.0.2");
    assertThrows(() => listening("127.0.0.2"), Deno.errors.AddrInUse);
    await listener.close();
  },
});

Deno.test("reloads changed files once, and logs an invalid key pair once", () =>
  inFolder(async ({ write, ...files }) => {
    const [one, two, three] = [
      await selfSigned("one", NOW),
      await selfSigned("two", NOW),
      await selfSigned("three", NOW),
    ];
    await write(one);
    const clock = new ManualClock();
    const abort = new AbortController();
    const used: string[] = [];
    const lines: string[] = [];
    let failures = 0;
    let polls = 0;
    const watching = watchKeyPair({
      ...files,
      current: await readKeyPair(files),
      clock: {
        ...clock,
        now: () => clock.now(),
        monotonic: () => clock.monotonic(),
        clearTimeout: (id) => clock.clearTimeout(id),
        setTimeout: (fn, ms) => {
          polls++;
          return clock.setTimeout(fn, ms);
        },
      },
      log: { log: (level, _, fields) => void lines.push(`${level} ${fields?.code}`) },
      use: (pair) => void used.push(pair.cert),
      onFailure: () => failures++,
    }, abort.signal);
    const poll = async () => {
      const before = polls;
      await clock.advance(RELOAD_INTERVAL_MS);
      while (polls === before) await settle(); // Wait for the file reads.
    };
    await poll();
    assertEquals(used, []);
    await write(two);
    await poll();
    await poll();
    assertEquals(used, [two.cert]);
    await write({ cert: three.cert });
    await poll();
    await poll();
    assertEquals([used.length, failures], [1, 1]);
    assertEquals(lines.filter((line) => line.startsWith("error")), [
      "error CertificateInvalid",
    ]);
    await write({ key: three.key });
    await poll();
    assertEquals(used, [two.cert, three.cert]);
    abort.abort();
    await watching;
    assertEquals(clock.pending, 0);
  }));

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
  const one = await selfSigned("one", NOW);
  await withListener({ ...one, expiresAt: 0 }, async (_, port) => {
    const [ALERT, HANDSHAKE, PROTOCOL_VERSION] = [0x15, 0x16, 70];
    for (const old of [1, 2]) {
      const response = await hello(port, old);
      assertEquals([response[0], response[6]], [ALERT, PROTOCOL_VERSION], `TLS 1.${old - 1}`);
    }
    assertEquals((await hello(port, 3))[0], HANDSHAKE);
  });
});
