/** Installs, upgrades and removes the manifests on a real API server. No pods run. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { OPERATOR_VERSION } from "../../../tools/release/versions.ts";
import { awaitCrdDeletion } from "../support/crd.ts";
import {
  applyAll,
  CHART,
  EXAMPLES,
  exampleValues,
  findKind,
  helm,
  installManifest,
  parseManifests,
  renderChart,
  ROOT,
  succeeds,
} from "../support/helm.ts";
import { NAME, startTenantKube, SYSTEM } from "../support/installed.ts";
import type { Kube } from "../support/kube.ts";
import { manifest, read } from "../support/operator.ts";
import { runOrThrow } from "../support/process.ts";
import { inOrder } from "../support/steps.ts";
import { assertSecretWritesAreLimited, client, documentedCommands, post, shell } from "./support.ts";
import { LONG } from "../../support/long.ts";

const CRD = "externaldatabases.crd.my.domain";
const INSTALL_YAML = { stdin: await installManifest() };
const WAIT_FOR_CRDS = "wait --for=condition=Established crd --all --timeout=30s";

/** Returns a schemaless substitute for a CRD of the Prometheus Operator. */
function monitoringCrd(kind: string) {
  const [group, plural] = ["monitoring.coreos.com", `${kind.toLowerCase()}s`];
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      names: { kind, plural },
      scope: "Namespaced",
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}

/** Asserts that the Deployment has the image that the examples in docs/tasks/administrator/install.md set. */
async function assertDocumentedSettings(
  kube: Kube,
  tag = OPERATOR_VERSION,
): Promise<void> {
  const { items } = JSON.parse(await client(kube).ok(`get deployments -n ${SYSTEM} -o json`));
  const [{ image }] = items[0].spec.template.spec.containers;
  assertEquals(image, `registry.example/${NAME}:${tag}`);
}

Deno.test("installing with kubectl", async (t) => {
  await using kube = await startTenantKube();
  const admin = client(kube);
  await t.step("install.yaml applies twice without warnings", async () => {
    for (const result of ["created", "unchanged"]) {
      const { code, stdout, stderr } = await kube.kubectlWith(
        INSTALL_YAML,
        "apply",
        "--validate=strict",
        "-f-",
      );
      assertEquals([code, stderr], [0, ""]);
      assertStringIncludes(stdout, `deployment.apps/${NAME} ${result}`);
    }
    assertStringIncludes(await admin.ok("get ns -l pod-security.kubernetes.io/enforce=restricted"), SYSTEM);
  });
  await applyAll(kube, ["ServiceMonitor", "PrometheusRule"].map(monitoringCrd));
  await admin.ok(WAIT_FOR_CRDS);
  await t.step("crds/ and the example classes are valid", async () => {
    await shell(kube, "kubectl apply --validate=strict -f crds/ -f examples/classes.yaml");
  });
  await t.step("the quickstart's pods meet the restricted Pod Security Standard", async () => {
    for (const name of ["postgres", "app"]) {
      const objects = parseManifests(await Deno.readTextFile(`${ROOT}examples/quickstart/${name}.yaml`));
      const { spec } = findKind(objects, "Deployment").spec.template;
      const pod = { metadata: { name }, spec: { ...spec, serviceAccountName: NAME } };
      await post(kube, `/api/v1/namespaces/${SYSTEM}/pods?dryRun=All`, pod);
    }
  });
  for (const example of LONG ? EXAMPLES : ["everything"]) {
    await t.step(
      `the ${example} example is valid and meets the restricted Pod Security Standard`,
      async () => {
        const objects = await renderChart(exampleValues(example), "--set=crds.install=false");
        await applyAll(kube, objects, "--dry-run=server");
        const { spec } = findKind(objects, "Deployment").spec.template;
        await post(kube, `/api/v1/namespaces/${SYSTEM}/pods?dryRun=All`, {
          metadata: { name: "operator" },
          spec,
        });
        const [{ securityContext, env }] = spec.containers;
        assertEquals(securityContext.readOnlyRootFilesystem, true);
        const provider = { everything: "http", http: "http", simulated: "simulated" }[example] ?? "none";
        assertEquals(env.find(({ name }: { name: string }) => name === "EDB_PROVIDER").value, provider);
      },
    );
  }
  await t.step("install.yaml can be deleted", async () => {
    await awaitCrdDeletion(
      kube,
      succeeds(kube.kubectlWith(INSTALL_YAML, "delete", "-f-", "--timeout=180s")),
    );
  });
  await t.step("the documented commands render and apply the chart", async () => {
    for (
      const command of documentedCommands("docs/tasks/administrator/install.md").filter((line) =>
        /(>|apply -f) install.yaml/.test(line)
      )
    ) {
      const file = `${kube.dir}/install.yaml`;
      await shell(kube, command.replace("REGISTRY", "registry.example").replace("install.yaml", file));
    }
    await assertDocumentedSettings(kube);
    await assertSecretWritesAreLimited(kube);
  });
});

Deno.test("installing with Helm", async (t) => {
  await using kube = await startTenantKube();
  const step = inOrder(t);
  const admin = client(kube);
  const release = (verb: string, ...args: string[]) => helm([verb, NAME, ...args, "-n", SYSTEM], kube);
  const hasOldColumn = async () => (await admin.ok(`get crd ${CRD} -o json`)).includes("OldColumn");
  const runDocumented = (page: string, prefix: string) => {
    const command = documentedCommands(page).find((command) => command.startsWith(prefix));
    assert(command, `${page} has no "${prefix}" command`);
    return shell(kube, command.replace("REGISTRY", "registry.example").replace("TAG", "rebuilt"));
  };

  await step("an upgrade updates the CRD and keeps resources", async () => {
    const oldChart = `${kube.dir}/old-chart`;
    await runOrThrow("cp", ["-R", CHART, oldChart]);
    const file = `${oldChart}/files/crds/${CRD}.yaml`;
    await Deno.writeTextFile(file, Deno.readTextFileSync(file).replace("name: Version", "name: OldColumn"));
    await succeeds(release("install", oldChart, "--create-namespace"));
    assert(await hasOldColumn());
    await admin.ok(WAIT_FOR_CRDS);
    const metadata = { name: "orders", finalizers: ["db.my.domain/finalizer"] };
    await applyAll(kube, [{ ...manifest("default", "orders"), metadata }]);

    await succeeds(release("upgrade", CHART, "--set=replicas=3"));
    assert(!await hasOldColumn());
    assertEquals(await admin.ok(`get deployment ${NAME} -n ${SYSTEM} -o jsonpath={.spec.replicas}`), "3");
    assert(await read(kube, "default", "orders"));
  });
  await step("the notes of an upgrade follow its values, and do not ask for a first class", async () => {
    const values = "connectionSecrets.scope=none,tls.secretName=tls,crds.install=false,crds.keep=false";
    const output = await succeeds(release("upgrade", CHART, "--dry-run=client", "-o=json", "--set", values));
    const { notes } = JSON.parse(output).info;
    assertStringIncludes(notes, `${NAME}-connections`);
    assertNotMatch(notes, /set-up-server|http:|crds\.keep/);
  });
  await step("the commands in the notes select the leader's pod", async () => {
    const notes = await succeeds(
      release("upgrade", CHART, "--dry-run=client"),
    );
    const spec = { holderIdentity: `leader-x7k2p_${crypto.randomUUID()}` };
    const metadata = { name: NAME, namespace: SYSTEM };
    await applyAll(kube, [{ apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec }]);
    for (const verb of ["port-forward", "logs"]) {
      const [command] = new RegExp(`kubectl -n ${SYSTEM} ${verb} .*`).exec(notes)!;
      // No pods run here, so the error shows which pod kubectl looked for.
      await assertRejects(() => shell(kube, command), Error, 'pods "leader-x7k2p" not found');
    }
  }, { ignore: !LONG });
  await step("a rollback restores the CRD of that revision", async () => {
    for (const revision of ["1", "2"]) {
      await succeeds(release("rollback", revision));
      assertEquals(await hasOldColumn(), revision === "1");
    }
  }, { ignore: !LONG });
  await step("uninstalling keeps the CRDs, resources and finalizers", async () => {
    await succeeds(release("uninstall"));
    assert(!(await admin.ok("get deployments,clusterroles -A -o name")).includes(NAME));
    assertEquals((await read(kube, "default", "orders"))?.metadata.finalizers, ["db.my.domain/finalizer"]);
  });
  await step(
    "the documented commands reinstall the release and upgrade it to a new image with the same values",
    async () => {
      await runDocumented("docs/tasks/administrator/install.md", "helm install");
      await assertDocumentedSettings(kube);
      const check = () => runDocumented("docs/tasks/administrator/install.md", "kubectl get deployment");
      await assertRejects(check);
      await runDocumented("docs/tasks/administrator/install.md", "helm upgrade");
      await check();
      await assertDocumentedSettings(kube, "rebuilt");
      await succeeds(release("uninstall"));
    },
  );
  await step("Helm takes over objects from install.yaml only with --take-ownership", async () => {
    await succeeds(kube.kubectlWith(INSTALL_YAML, "apply", "-f-"));
    assertMatch((await release("install", CHART)).stderr, /invalid ownership metadata/);
    await succeeds(release("install", CHART, "--take-ownership", "--force-conflicts"));
  });
  await step("the documented command deletes both CRDs", async () => {
    await admin.ok('patch edb orders --type=merge -p {"metadata":{"finalizers":null}}');
    await awaitCrdDeletion(kube, runDocumented("docs/tasks/administrator/install.md", "kubectl delete crd"));
    assertEquals(await admin.ok("get crd -o name"), "");
  });
});
