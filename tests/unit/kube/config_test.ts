import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertObjectMatch,
  assertRejects,
} from "@std/assert";
import { systemClock } from "../../../src/util/clock.ts";
import {
  type ClusterConfig,
  ConfigError,
  loadClusterConfig,
  type LoadConfigOptions,
} from "../../../src/kube/config/load.ts";
import { fileToken } from "../../../src/kube/config/credentials.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { tempDirectory } from "../../support/subprocess.ts";

const PEM = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const KEY = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";

type Load = (options?: Partial<LoadConfigOptions>, env?: Record<string, string>) => Promise<ClusterConfig>;
/** Loads a kubeconfig with this text. */
type Open = (text: string, context?: string) => Promise<ClusterConfig>;

/** Runs a test in a temporary directory. `load` ignores the real environment. */
async function inDir(run: (dir: string, load: Load, open: Open) => Promise<void>): Promise<void> {
  await using directory = await tempDirectory();
  const dir = directory.path;
  const load: Load = (options = {}, env = {}) =>
    loadClusterConfig({
      clock: systemClock,
      env: (name) => env[name],
      serviceAccountDir: `${dir}/serviceaccount`,
      ...options,
    });
  await run(dir, load, (text, context) => {
    Deno.writeTextFileSync(`${dir}/config`, text);
    return load({ kubeconfig: `${dir}/config`, context });
  });
}

function kubeconfig(
  user: unknown,
  cluster: Record<string, unknown> = {},
  more: Record<string, unknown> = {},
): string {
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "c", cluster: { server: "https://10.1.2.3:6443/", ...cluster } }],
    users: [{ name: "u", user }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u", namespace: "team" } }],
    "current-context": "x",
    ...more,
  });
}

async function errorMessage(work: Promise<unknown>): Promise<string> {
  const error = await assertRejects(() => work, ConfigError);
  assertNotMatch(error.message, /\n/, "one line");
  return error.message;
}

Deno.test("~/.kube/config is used unless KUBECONFIG is set or the process runs in a pod", () =>
  inDir(async (dir, load) => {
    const env = { HOME: dir };
    assertMatch(await errorMessage(load({}, env)), /^(?=.*--kubeconfig)(?=.*KUBECONFIG).*demo/);
    await Deno.mkdir(`${dir}/.kube`);
    await Deno.writeTextFile(`${dir}/.kube/config`, kubeconfig({ token: "t" }));
    assertEquals((await load({}, env)).server, "https://10.1.2.3:6443");
    assertMatch(await errorMessage(load({}, { ...env, KUBECONFIG: "/nowhere" })), /nowhere/);
    const inPod = { ...env, KUBERNETES_SERVICE_HOST: "10.0.0.1" };
    assertMatch(await errorMessage(load({}, inPod)), /serviceaccount/);
  }));

Deno.test("a pod uses its service account unless KUBECONFIG is set, and rereads rotated files", () =>
  inDir(async (dir, load) => {
    await Deno.mkdir(`${dir}/serviceaccount`);
    await Deno.writeTextFile(`${dir}/serviceaccount/token`, "tok\n");
    await Deno.writeTextFile(`${dir}/serviceaccount/ca.crt`, PEM);
    await Deno.writeTextFile(`${dir}/serviceaccount/namespace`, "ops\n");
    const config = await load({}, { KUBERNETES_SERVICE_HOST: "fd00::1", KUBERNETES_SERVICE_PORT: "6443" });
    assertEquals([config.server, config.namespace, config.inCluster], [
      "https://[fd00::1]:6443",
      "ops",
      true,
    ]);
    const identity = await config.credentials.current();
    assertEquals(identity.headers["Authorization"], "Bearer tok");
    assertEquals((await config.readTls()).caCerts, [PEM]);
    await Deno.writeTextFile(`${dir}/serviceaccount/ca.crt`, `${PEM}${PEM}`);
    assertEquals((await config.readTls()).caCerts, [`${PEM}${PEM}`]);
    await Deno.writeTextFile(`${dir}/serviceaccount/token`, "new");
    assertEquals(await config.credentials.refresh(identity), true);
    assertEquals((await config.credentials.current()).headers["Authorization"], "Bearer new");

    // KUBECONFIG wins, as in kubectl. If it is unusable, the pod's own cluster must not take its place.
    const env = { KUBERNETES_SERVICE_HOST: "10.0.0.1", KUBECONFIG: `${dir}/config` };
    assertMatch(await errorMessage(load({}, env)), /KUBECONFIG/);
    await Deno.writeTextFile(env.KUBECONFIG, kubeconfig({ token: "t" }));
    assertObjectMatch(await load({}, env), { server: "https://10.1.2.3:6443", inCluster: false });
  }));

Deno.test("a pod without a token reports the missing file, and refuses --context", () =>
  inDir(async (dir, load) => {
    const env = { KUBERNETES_SERVICE_HOST: "10.0.0.1" };
    assertMatch(await errorMessage(load({}, env)), new RegExp(`${dir}/serviceaccount/token`));
    assertMatch(await errorMessage(load({ context: "other" }, env)), /--context/);
  }));

Deno.test("--kubeconfig takes precedence over the service account and KUBECONFIG", () =>
  inDir(async (dir, load) => {
    await Deno.writeTextFile(`${dir}/config`, kubeconfig({ token: " t\n" }));
    const config = await load({ kubeconfig: `${dir}/config` }, {
      KUBERNETES_SERVICE_HOST: "10.0.0.1",
      KUBECONFIG: "/nowhere",
    });
    assertEquals(config.source, `kubeconfig ${dir}/config, context x`);
    assertEquals([config.server, config.namespace], ["https://10.1.2.3:6443", "team"]);
    assertEquals((await config.credentials.current()).headers, { Authorization: "Bearer t" });
  }));

Deno.test("a kubeconfig can use certificates, basic authentication, a token file and impersonation", () =>
  inDir(async (dir, _load, open) => {
    const tls = async (user: object, cluster = {}) => await (await open(kubeconfig(user, cluster))).readTls();
    const headers = async (user: object) =>
      (await (await open(kubeconfig(user))).credentials.current()).headers;
    const expected = { caCerts: [PEM], cert: PEM, key: KEY };
    const inline = { "client-certificate-data": btoa(PEM), "client-key-data": btoa(KEY) };
    assertEquals(await tls(inline, { "certificate-authority-data": btoa(PEM) }), expected);
    await Deno.writeTextFile(`${dir}/c.crt`, PEM);
    await Deno.writeTextFile(`${dir}/c.key`, KEY);
    const files = { "client-certificate": "c.crt", "client-key": "c.key" };
    assertEquals(await tls(files, { "certificate-authority": "c.crt" }), expected);
    assertEquals(await headers({ username: "ann", password: "pä" }), { Authorization: "Basic YW5uOnDDpA==" });
    await Deno.writeTextFile(`${dir}/tok`, "from-file\n");
    assertEquals(await headers({ tokenFile: "tok", token: "fixed", as: "bob" }), {
      "Impersonate-User": "bob",
      Authorization: "Bearer from-file",
    });
  }));

Deno.test("a credential plugin's result is cached until a 401 response", () =>
  inDir(async (dir, _load, open) => {
    const script = `echo run >> ${dir}/runs; n=$(wc -l < ${dir}/runs); ` +
      `printf '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"t%d"}}' $n`;
    const exec = { apiVersion: "client.authentication.k8s.io/v1", command: "sh", args: ["-c", script] };
    const { credentials } = await open(kubeconfig({ exec }));
    const [first, again] = await Promise.all([credentials.current(), credentials.current()]);
    assertEquals([first.headers["Authorization"], again.headers["Authorization"]], [
      "Bearer t1",
      "Bearer t1",
    ]);
    assertEquals(await credentials.refresh(first), true);
    assertEquals((await credentials.current()).headers["Authorization"], "Bearer t2");
    assertEquals(await credentials.refresh(first), true, "refreshed by another request meanwhile");
    assertEquals((await Deno.readTextFile(`${dir}/runs`)).trim().split("\n").length, 2);
  }));

Deno.test("a credential plugin's error includes its command and first line of output", () =>
  inDir(async (_dir, _load, open) => {
    const exec = { command: "sh", args: ["-c", "echo 'login first' >&2; echo more >&2; exit 3"] };
    const { credentials } = await open(kubeconfig({ exec }));
    const message = await errorMessage(credentials.current());
    assertMatch(message, /"sh".*"u".*login first$/);
  }));

Deno.test("merging kubeconfigs prefers the first definition and skips missing files", () =>
  inDir(async (dir, load) => {
    await Deno.writeTextFile(`${dir}/one`, kubeconfig({ token: "one" }));
    await Deno.writeTextFile(
      `${dir}/two`,
      kubeconfig({ token: "two" }, {}, {
        contexts: [{ name: "y", context: { cluster: "c", user: "u" } }],
        "current-context": "y",
      }),
    );
    const paths = `${dir}/none:${dir}/one:${dir}/two`;
    const first = await load({}, { KUBECONFIG: paths });
    assertEquals(first.source, `kubeconfig ${dir}/one:${dir}/two, context x`);
    const second = await load({ context: "y" }, { KUBECONFIG: paths });
    assertEquals((await second.credentials.current()).headers, { Authorization: "Bearer one" });
  }));

Deno.test("each kubeconfig error is one line that names the file or field", () =>
  inDir(async (dir, load, open) => {
    assertMatch(await errorMessage(load({ kubeconfig: `${dir}/config` })), /--kubeconfig.*".*\/config"/);
    const cases: readonly [text: string, message: RegExp, context?: string][] = [
      ["a: [b\n c: }", /".*\/config" is malformed: /],
      ["", /config".*mapping/],
      ["hello", /config".*mapping/],
      ['{"clusters": {"a": 1}}', /is malformed: clusters is not a list/],
      [
        '{"clusters": [{"name": "c", "cluster": {}}]}',
        /malformed: clusters\[0\]\.cluster\.server is missing/,
      ],
      [kubeconfig({}, {}, { "current-context": "" }), /--context.*"x"/],
      [kubeconfig({}), /\/config.*"z".*"x"/, "z"],
      [kubeconfig({}, {}, { clusters: [] }), /cluster "c"/],
      [kubeconfig({}, {}, { users: [] }), /user "u"/],
      [kubeconfig({}, { server: "10.1.2.3" }), /server "10\.1\.2\.3" of cluster "c" is not an http or https/],
      [kubeconfig({}, { "certificate-authority": "no.crt" }), /certificate-authority.*\/no\.crt"/],
      [kubeconfig({}, { "certificate-authority-data": btoa("garbage") }), /PEM certificate/],
      [kubeconfig({}, { "certificate-authority-data": "%%%" }), /not base64/],
      [kubeconfig({ "client-certificate-data": btoa(PEM) }), /client-certificate and client-key together/],
      [kubeconfig({}, { "tls-server-name": "k" }), /tls-server-name of cluster "c" is not supported/],
    ];
    for (const [text, message, context] of cases) {
      assertMatch(await errorMessage(open(text, context)), message);
    }
  }));

Deno.test("a token file is reread every minute, and the old token is used while the file is missing", () =>
  inDir(async (dir) => {
    const clock = new ManualClock();
    const token = async () => (await credentials.current()).headers["Authorization"];
    const credentials = fileToken(`${dir}/token`, clock);
    assertMatch(await errorMessage(credentials.current()), /token"/);
    await Deno.writeTextFile(`${dir}/token`, "\n");
    assertMatch(await errorMessage(credentials.current()), /is empty/);
    await Deno.writeTextFile(`${dir}/token`, "a");
    assertEquals(await token(), "Bearer a");
    await Deno.writeTextFile(`${dir}/token`, "b");
    await clock.advance(59_000);
    assertEquals(await token(), "Bearer a");
    await clock.advance(1_000);
    assertEquals(await token(), "Bearer b");
    await Deno.remove(`${dir}/token`);
    await clock.advance(60_000);
    assertEquals(await token(), "Bearer b");
    assert(
      await credentials.refresh({ headers: {} }),
      "the cached token differs from the rejected one",
    );
  }));

Deno.test("insecure-skip-tls-verify applies only to HTTPS servers", () =>
  inDir(async (_dir, _load, open) => {
    for (const server of ["https://10.1.2.3:6443", "http://127.0.0.1:8001"]) {
      const config = await open(kubeconfig({}, { server, "insecure-skip-tls-verify": true }));
      assertEquals(config.skipTlsVerify, server.startsWith("https"), server);
    }
  }));
