import { assertEquals, assertMatch } from "@std/assert";
import { retry } from "@std/async";
import { serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { kubeContract, SPEC, testCrd } from "../../contract/kube/suite.ts";
import { findBinary, sharedKube } from "../support/kube.ts";
import { run } from "../support/process.ts";
import { LONG } from "../../support/long.ts";

const GROUP = "kubectl.example.com";

/** Runs everyday commands with the real kubectl and checks their output. */
async function checkKubectl(kubeconfig: string): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const home = cleanup.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const env = { HOME: home, KUBECONFIG: `${home}/config`, KUBE_EDITOR: "sed -i /sizeGb:/s/40/41/" };
  await Deno.writeTextFile(env.KUBECONFIG, kubeconfig);
  const binary = await findBinary("kubectl");
  async function kubectl(
    command: string,
    expected: RegExp,
    input: object = {},
    exitCode = 0,
  ): Promise<string> {
    const stdin = command.includes("-f -") ? { stdin: JSON.stringify(input) } : {};
    const args = ["-n", "everyday", ...command.split(" ")];
    const { code, stdout, stderr } = await run(binary, args, { env, timeoutMs: 60_000, ...stdin });
    assertEquals(code, exitCode, `kubectl ${command}: ${stderr}`);
    assertMatch(exitCode === 0 ? stdout : stderr, expected);
    return stdout;
  }
  const type = { apiVersion: `${GROUP}/v1`, kind: "TestDatabase" };
  const database = (spec: object) => ({ ...type, metadata: { name: "db" }, spec: { ...SPEC, ...spec } });
  const secret = (a: string) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "s" },
    stringData: { a },
  });

  await kubectl("apply -f -", /created/, testCrd(GROUP));
  // A real server publishes the schema of a new CRD asynchronously.
  await retry(() => kubectl("explain testdatabase.spec", /sizeGb\s+<integer> -required-/));
  await kubectl("create namespace everyday", /created/);
  await kubectl("describe namespace everyday", /Status: +Active/);
  await kubectl("apply -f -", /created/, database({}));
  await kubectl("apply -f -", /unchanged/, { apiVersion: "v1", kind: "List", items: [database({})] });
  await kubectl("apply -f -", /configured/, database({ sizeGb: 30 }));
  await kubectl("apply -f - --server-side", /serverside-applied/, database({ sizeGb: 31 }));
  await kubectl("apply -f -", /is invalid: spec.sizeGb: Invalid value: 0/, database({ sizeGb: 0 }), 1);
  await kubectl("apply -f -", /unknown field "spec.typo"/, database({ typo: 1 }), 1);
  await kubectl('patch tdb db --type=merge -p {"spec":{"sizeGb":40}}', /patched/);
  await kubectl("edit tdb db", /edited/);
  await kubectl("label tdb db team=a", /labeled/);
  await kubectl("annotate tdb db note=b", /annotated/);
  await kubectl("get tdb -A -l team=a -o wide", /^everyday +db +postgres +41 /m);
  await kubectl("get tdb db -w --request-timeout=2s", /^db +postgres/m);
  await kubectl("get tdb missing", /NotFound/, {}, 1);
  await kubectl(
    'patch tdb db --subresource=status --type=merge -p {"status":{"state":"Available"}}',
    /patched/,
  );
  await kubectl("wait tdb/db --for=jsonpath={.status.state}=Available", /condition met/);

  const uid = await kubectl("get tdb db -o jsonpath={.metadata.uid}", /^[-0-9a-f]{36}$/);
  await kubectl("create -f -", /created/, {
    apiVersion: "v1",
    kind: "Event",
    metadata: { name: "db.1" },
    involvedObject: { ...type, namespace: "everyday", name: "db", uid },
    reason: "Created",
    message: "Hello",
  });
  for (const command of ["describe tdb db", "get events", "events --for tdb/db"]) {
    await kubectl(command, /Created .* Hello/);
  }

  await kubectl("create secret generic s --from-literal=a=b", /created/);
  await kubectl("get secret s -o jsonpath={.data.a}", /^Yg==$/);
  await kubectl("apply -f -", /configured/, secret("abc"));
  await kubectl("describe secret s", /a: +3 bytes/);
  await kubectl("delete tdb db", /deleted/);
  await kubectl(`delete crd testdatabases.${GROUP}`, /deleted/);
  await kubectl("delete namespace everyday --wait=false", /deleted/);
}

Deno.test("A real API server satisfies the contract of the embedded API", { ignore: !LONG }, async (t) => {
  const kube = await sharedKube();
  try {
    await kubeContract(t, (path, init) => kube.fetch(path, init));
    const { stdout } = await kube.kubectl("config", "view", "--flatten");
    await t.step("everyday kubectl commands work", () => checkKubectl(stdout));
  } finally {
    kube.close();
  }
});

Deno.test("Everyday kubectl commands work against the embedded API", async () => {
  const served = await serveEmbeddedApi({ secretPath: "secret" });
  try {
    await checkKubectl(served.kubeconfig());
  } finally {
    await served.close();
  }
});
