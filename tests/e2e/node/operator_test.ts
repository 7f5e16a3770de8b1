/** Runs the operator in single pods that differ from the chart's in one respect. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { client } from "../deploy/support.ts";
import { type Manifest, succeeds } from "../support/helm.ts";
import { NAME, PERMISSION_ERROR, SYSTEM } from "../support/installed.ts";
import { Namespace, until } from "../support/namespace.ts";
import { addPostgres, connect, installChart, ON_TEST_NODE, POD_TIMEOUT_MS } from "./cluster.ts";
import { Pod } from "./pod.ts";
import { provisionOn, startProviders } from "./providers.ts";
import { LONG } from "../../support/long.ts";

/** Runs the image's entry point instead of the chart's command. */
const PLAIN_START = { command: undefined, args: ["start"], env: [] };

Deno.test("the operator's pod", async (t) => {
  await using kube = await connect();
  const admin = client(kube);
  await installChart(kube, "--set=replicas=0");
  await admin.ok(`wait --for=delete pods -n ${SYSTEM} -l app=${NAME} --timeout=${POD_TIMEOUT_MS}ms`);
  const { spec } = JSON.parse(await admin.ok(`get deployment ${NAME} -n ${SYSTEM} -o json`)).spec.template;
  const start = (pod: Manifest = {}, container: Manifest = {}) =>
    Pod.start(kube, SYSTEM, { ...spec, ...pod, containers: [{ ...spec.containers[0], ...container }] });
  const assertStopsCleanly = async (pod: Pod) => {
    const [code, log] = [await pod.terminate(), await pod.log()];
    assertEquals(code, 0, log);
    assertNotMatch(log, PERMISSION_ERROR);
  };
  let firstChunk = "";

  for (
    const [name, options, container] of [
      ["the chart's command", {}, {}],
      ["the image's entry point with plain `start`", { shareProcessNamespace: false }, PLAIN_START],
    ] as const
  ) {
    await t.step(`${name} becomes ready, answers on IPv4 and IPv6, and stops on SIGTERM`, async () => {
      await using pod = await start(options, container);
      await pod.ready();
      const [statuses, chunks] = await pod.evaluate<[number[], string[]]>(`[
        await Promise.all(["127.0.0.1", "[::1]"].map(async (host) => (await fetch("http://" + host + ":8080/api/fleet")).status)),
        fs.globSync("/app/node_modules/operator/lib/run-*.js"),
      ]`);
      assertEquals(statuses, [200, 200]);
      firstChunk = chunks[0]!;
      await assertStopsCleanly(pod);
    });
  }

  await t.step("starts behind a proxy whose exceptions lack the API server's name", async () => {
    const proxy = [
      { name: "HTTPS_PROXY", value: "http://127.0.0.1:2" },
      { name: "NO_PROXY", value: "10.0.0.0/8,svc.cluster.local" },
    ];
    await using pod = await start({}, { env: [...spec.containers[0].env, ...proxy] });
    await pod.ready();
    await assertStopsCleanly(pod);
  });

  // The signal must arrive at a known point of the startup, so a file of the program is replaced by one that hangs.
  const hang = 'console.log("hanging"); await new Promise(() => setInterval(() => {}, 60_000));';
  await admin.ok(`apply -n ${SYSTEM} -f -`, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "hang" },
    data: { hang },
  });
  for (
    const [name, mountPath, options, container, code] of [
      ["the chart's pod before it has a signal handler", "/app/main.ts", {}, {}, 143],
      [
        "plain `start` as process 1 while its code is loading",
        firstChunk,
        { shareProcessNamespace: false },
        PLAIN_START,
        130,
      ],
    ] as const
  ) {
    await t.step(`SIGTERM ends ${name}`, async () => {
      await using pod = await start(
        { ...options, volumes: [{ name: "hang", configMap: { name: "hang" } }] },
        { ...container, volumeMounts: [{ name: "hang", subPath: "hang", mountPath }] },
      );
      await until("the program hangs", async () => (await pod.log()).includes("hanging"));
      assertEquals(await pod.terminate(), code);
    });
  }

  await t.step({
    name: "becomes ready with only an IPv6 address",
    // Only the test node has this RuntimeClass.
    ignore: !ON_TEST_NODE || !LONG,
    async fn() {
      await using pod = await start({ runtimeClassName: "ipv6-only" });
      await pod.ready();
      assertMatch((await pod.status()).podIPs.map(({ ip }: Manifest) => ip).join(), /^[\da-f:]+$/);
      const holder = `get lease ${NAME} -n ${SYSTEM} -o jsonpath={.spec.holderIdentity}`;
      await until("the pod leads", async () => (await admin.ok(holder)).startsWith(pod.name));
      await assertStopsCleanly(pod);
    },
  });

  await t.step({
    name: "manages a database on each provider",
    // The pod reaches this process's servers on the node's loopback address.
    ignore: !ON_TEST_NODE || !LONG,
    async fn() {
      await using stack = new AsyncDisposableStack();
      const providers = await startProviders(stack);
      const hosts = providers.map(({ port }) => `127.0.0.1:${port}`);
      const env = spec.containers[0].env.map((variable: Manifest) =>
        variable.name === "ALLOWED_HOSTS" ? { ...variable, value: `${variable.value},${hosts}` } : variable
      );
      await using pod = await start({ hostNetwork: true, dnsPolicy: "ClusterFirstWithHostNet" }, { env });
      const namespace = await Namespace.create(kube);
      const onPostgres = async () => {
        const className = await addPostgres(kube, 17);
        await namespace.provision("postgres", {
          className,
          version: "17",
          recoveryWindow: "0s",
          connectionSecretRef: {},
        });
      };
      try {
        await Promise.all([onPostgres(), ...providers.map((provider) => provisionOn(namespace, provider))]);
        await namespace.events("postgres", "Created");
        await namespace.deleteAll();
        for (const { name, leftovers } of providers) assertEquals(await leftovers(), [], name);
        const psql = [
          "psql",
          "-U",
          "postgres",
          "-Atc",
          "SELECT datname FROM pg_database WHERE datname LIKE 'db%'",
        ];
        assertEquals(
          await succeeds(kube.kubectl("exec", "-n", SYSTEM, "deployment/postgres-17", "--", ...psql)),
          "",
        );
        await admin.ok(`delete edbclass ${providers.map(({ name }) => name).join(" ")} --timeout=60s`);
      } catch (cause) {
        throw new Error(`Operator log:\n${(await pod.log()).slice(-4_000)}`, { cause });
      }
      await assertStopsCleanly(pod);
    },
  });
});
