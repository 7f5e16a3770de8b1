/**
 * An embedded Kubernetes API for testing the operator against real providers.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import type { ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { ANNOTATION, PASSWORD_LABEL } from "../../../src/api/constants.ts";
import { classResourceDefinition, customResourceDefinition } from "../../../src/api/crd.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { type ServedApi, serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { secretTexts } from "../../../src/kube/secrets_port.ts";
import { equal } from "../../../src/util/equal.ts";
import { waitFailed } from "../../support/conditions.ts";
import { type Cut, FaultProxy } from "../../support/fault_proxy.ts";
import { waitFor } from "../../support/provider_calls.ts";
import { startOperator } from "../../support/operator_process.ts";
import { SKIP_GUIDE } from "../../../src/api/skip_request.ts";
import { advisedSkip } from "../../support/skips.ts";
import type { Child } from "../../support/subprocess.ts";
import { PROVIDERS } from "../../../src/providers/index.ts";

export const RESOURCES = "/apis/crd.my.domain/v1/namespaces/default/externaldatabases";
export const SECRETS = "/api/v1/namespaces/default/secrets";
export const CLASSES = "/apis/crd.my.domain/v1/externaldatabaseclasses";

type Status = NonNullable<ExternalDatabase["status"]>;

/** A cluster whose resources are all in the `default` namespace. */
export class TestCluster {
  /** A temporary folder that the operator can read. */
  readonly dir = Deno.makeTempDirSync();
  readonly kubeconfig = `${this.dir}/kubeconfig`;
  /** The default `spec.version`. */
  version = "16";
  /** Defaults for other spec fields. */
  spec: object = {};
  /** The environment variables of the operator process. */
  env: Record<string, string> = {};
  readonly #processes: Child[] = [];

  protected constructor(protected readonly served: ServedApi) {
    Deno.writeTextFileSync(this.kubeconfig, served.kubeconfig());
  }

  /** Starts the API without an operator. */
  static async open(): Promise<TestCluster> {
    return await new TestCluster(await serveEmbeddedApi()).installCrds();
  }

  protected async installCrds(): Promise<this> {
    for (const crd of [customResourceDefinition(), classResourceDefinition(PROVIDERS)]) {
      await this.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd);
    }
    return this;
  }

  /** Starts the API and an operator with a default class. `credentials` is the content of the class's Secret. */
  static async start(classSpec: object, credentials: Record<string, string>): Promise<TestCluster> {
    const cluster = await TestCluster.open();
    await cluster.addClass(classSpec, credentials);
    await cluster.restart();
    return cluster;
  }

  /** Creates the default class `production`. `credentials` is the content of its Secret, if it has one. */
  async addClass(spec: object, credentials?: Record<string, string>): Promise<void> {
    await this.request("POST", SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { name: "account" } });
    await this.setCredentials(credentials ?? {});
    await this.request("POST", CLASSES, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabaseClass",
      metadata: { name: "production", annotations: { "db.my.domain/is-default-class": "true" } },
      spec: { ...spec, credentialsSecretRef: credentials && { name: "account", namespace: "default" } },
    });
  }

  /** The most recently started operator process. */
  get operator(): Child | undefined {
    return this.#processes.at(-1);
  }

  /** Kills any running operator and starts a new one, with the container image's Deno permissions. */
  async restart({ callTimeout = "8s" } = {}): Promise<void> {
    await this.operator?.end();
    const permissions = [
      "--allow-env=EDB_*,AWS_*,KUBERNETES_SERVICE_HOST,KUBERNETES_SERVICE_PORT,KUBECONFIG,HOME,POD_NAME,POD_NAMESPACE,HTTP_PROXY,HTTPS_PROXY,ALL_PROXY,NO_PROXY,http_proxy,https_proxy,all_proxy,no_proxy",
      "--ignore-env",
      `--allow-read=${this.dir}`,
      "--allow-net=127.0.0.1,0.0.0.0",
    ];
    const flags = [
      "--poll-interval=10s",
      "--cache-ttl=1s",
      `--call-timeout=${callTimeout}`,
      "--missing-grace-period=1s",
      "--log-level=debug",
    ];
    this.#processes.push(startOperator(this.kubeconfig, flags, { permissions, env: this.env }));
  }

  /** Runs `trigger`, kills the operator when it sends a matching request, and starts a new operator. */
  async killAt<R>(
    proxy: FaultProxy<R>,
    matches: (request: R) => boolean,
    cut: Cut,
    trigger?: () => Promise<unknown>,
  ): Promise<void> {
    let killed = false;
    proxy.cut = (request) => {
      if (killed || !matches(request)) return "pass";
      killed = true;
      this.operator!.kill("SIGKILL");
      return cut;
    };
    await trigger?.();
    await this.until("the request that triggers the kill", () => killed);
    await this.restart();
  }

  /** Stops the operator gracefully, and checks that no log or Event contains any of `secrets`. */
  async stop(secrets: readonly string[] = []): Promise<void> {
    this.operator!.kill("SIGTERM");
    assertEquals([await this.operator!.code(), this.operator!.err], [0, ""]);
    const logs = this.#processes.map(({ out, err }) => out + err).join("");
    const events = JSON.stringify(await this.request("GET", "/apis/events.k8s.io/v1/events"));
    for (const text of [logs, events]) {
      assert(text.includes("orders"), "expected logs and Events about the resource");
      for (const secret of secrets) assert(!text.includes(secret), "a secret was leaked");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.operator?.end();
    await this.served.close();
    await Deno.remove(this.dir, { recursive: true });
  }

  /** Returns the response body, or `undefined` after a 404. */
  async request<T>(method: string, path: string, body?: unknown): Promise<T | undefined> {
    const response = await this.served.api.fetch(
      new Request(`http://embedded${path}`, {
        method,
        headers: { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" },
        body: body === undefined ? null : JSON.stringify(body),
      }),
    );
    const text = await response.text();
    if (response.status === 404 && method === "GET") return undefined;
    assert(response.ok, `${method} ${path}: ${text}`);
    return JSON.parse(text);
  }

  async setCredentials(credentials: Record<string, string>): Promise<void> {
    const data = Object.fromEntries(Object.entries(credentials).map(([key, value]) => [key, btoa(value)]));
    await this.request("PATCH", `${SECRETS}/account`, { data });
  }

  /** Waits until a class has a condition with this reason that includes `mention`, and returns its message. */
  async classReports(reason: string, mention = "", name = "production"): Promise<string> {
    let message: string | undefined;
    await this.until(`class ${name}: ${reason} ${mention}`, async () => {
      const { metadata, status } = (await this.request<ExternalDatabaseClass>("GET", `${CLASSES}/${name}`))!;
      message = status?.conditions?.find((c) => c.reason === reason && c.message.includes(mention))?.message;
      return message !== undefined && status?.observedGeneration === metadata.generation;
    });
    return message!;
  }

  /** Creates a further class, with a Secret of the same name. */
  async addNamedClass(name: string, spec: object, credentials: Record<string, string>): Promise<void> {
    const data = Object.fromEntries(Object.entries(credentials).map(([key, value]) => [key, btoa(value)]));
    await this.request("POST", SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { name }, data });
    await this.request("POST", CLASSES, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabaseClass",
      metadata: { name },
      spec: { ...spec, credentialsSecretRef: { name, namespace: "default" } },
    });
  }

  async setParameters(parameters: Record<string, string | null>, name = "production"): Promise<void> {
    await this.request("PATCH", `${CLASSES}/${name}`, { spec: { parameters } });
  }

  async allow(allowed: object): Promise<void> {
    await this.request("PATCH", `${CLASSES}/production`, { spec: { allowed } });
  }

  /** Writes the Secret `vault`, which a `passwordSecretRef` may name. */
  async choosePassword(password: string): Promise<void> {
    const data = { password: btoa(password) };
    const metadata = { name: "vault", labels: { [PASSWORD_LABEL]: "true" } };
    if (await this.request("GET", `${SECRETS}/vault`)) {
      await this.request("PATCH", `${SECRETS}/vault`, { data });
    } else await this.request("POST", SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data });
  }

  /** Edits the class so that resources can adopt the database `id` and no other. */
  async grant(id: string): Promise<void> {
    const adoption = [{ namespace: "default", providerIds: [id] }];
    await this.request("PATCH", `${CLASSES}/production`, { spec: { adoption } });
  }

  /** Creates a resource and returns the ID of its database once it is ready. */
  async create(name: string, spec: object = {}): Promise<string> {
    await this.apply(name, spec);
    return (await this.ready(name)).providerId!;
  }

  /** Creates a resource without waiting. */
  async apply(name: string, spec: object = {}): Promise<void> {
    await this.request("POST", RESOURCES, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabase",
      metadata: { name },
      spec: {
        engine: "postgres",
        version: this.version,
        sizeGb: 20,
        connectionSecretRef: {},
        ...this.spec,
        ...spec,
      },
    });
  }

  get(name: string): Promise<ExternalDatabase | undefined> {
    return this.request("GET", `${RESOURCES}/${name}`);
  }

  async annotate(name: string, key: string, value: string): Promise<void> {
    await this.request("PATCH", `${RESOURCES}/${name}`, { metadata: { annotations: { [key]: value } } });
  }

  rotatePassword(name: string, value: string): Promise<void> {
    return this.annotate(name, ANNOTATION.rotatePassword, value);
  }

  /** Makes the operator read the resource's database now. */
  async reconcile(name: string): Promise<void> {
    const value = crypto.randomUUID();
    await this.annotate(name, ANNOTATION.reconcile, value);
    await this.#until(name, "reconciled", (resource) => resource?.status?.lastHandledReconcile === value);
  }

  async edit(name: string, spec: object): Promise<void> {
    await this.request("PATCH", `${RESOURCES}/${name}`, { spec });
  }

  async wipeStatus(name: string): Promise<void> {
    await this.request("PATCH", `${RESOURCES}/${name}/status`, { status: null });
  }

  /** Deletes a resource and, by default, waits until it is gone. */
  async delete(name: string, { wait = true } = {}): Promise<void> {
    await this.request("DELETE", `${RESOURCES}/${name}`);
    if (wait) await this.gone(name);
  }

  async gone(name: string): Promise<void> {
    await this.#until(name, "deleted", (resource) => resource === undefined);
  }

  /** Waits until the resource is Ready and Synced at its current generation, and `also` holds. */
  async ready(name: string, also: (status: Status) => boolean | undefined = () => true): Promise<Status> {
    return await this.#until(name, "ready", (resource) => {
      const status = resource?.status;
      const isTrue = (type: string) =>
        status?.conditions?.some((c) => c.type === type && c.status === "True");
      return isTrue("Ready") && isTrue("Synced") &&
        status?.observedGeneration === resource?.metadata.generation && also(status!);
    });
  }

  /** Waits for a condition with one of these reasons whose message includes `mention`. */
  async reports(name: string, reason: string | string[], mention = ""): Promise<Status> {
    return await this.#until(
      name,
      String(reason),
      (resource) =>
        resource?.status?.conditions?.some((c) =>
          [reason].flat().includes(c.reason) && c.message.includes(mention)
        ),
    );
  }

  /** Waits until a resource's `Synced` condition links to "Skipping data", and does what that section does. */
  async followSkipAdvice(name: string): Promise<void> {
    const messageIn = (status?: Status) =>
      status?.conditions?.find(({ type }) => type === "Synced")?.message ?? "";
    const status = await this.#until(
      name,
      "advice to skip",
      (each) => messageIn(each?.status).includes(SKIP_GUIDE),
    );
    const object = await this.request<ExternalDatabase>("GET", `${RESOURCES}/${name}`);
    const annotations = advisedSkip(object!, messageIn(status));
    await this.request("PATCH", `${RESOURCES}/${name}`, { metadata: { annotations } });
  }

  /** Returns the decoded connection Secret of a resource, or an empty object. */
  async secret(name: string, suffix = "-connection"): Promise<Record<string, string>> {
    const secret = await this.request<{ data: Record<string, string> }>(
      "GET",
      `${SECRETS}/${name}${suffix}`,
    );
    return Object.fromEntries(Object.entries(secret?.data ?? {}).map(([key, value]) => [key, atob(value)]));
  }

  /** Replays the watch of a Secret, and returns each version of its decoded data up to `last`. */
  async secretHistory(name: string, last: object): Promise<object[]> {
    const response = await this.served.api.fetch(
      new Request(`http://embedded${SECRETS}?watch=true&resourceVersion=1`),
    );
    const history: object[] = [];
    let rest = "";
    for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + chunk).split("\n");
      rest = lines.pop()!;
      for (const { object } of lines.map((line) => JSON.parse(line))) {
        const data = secretTexts(object.data);
        if (object.metadata.name === name && !equal(data, history.at(-1))) history.push(data);
      }
      if (equal(history.at(-1), last)) break;
    }
    return history;
  }

  async #until(
    name: string,
    what: string,
    holds: (resource?: ExternalDatabase) => boolean | undefined,
  ): Promise<Status> {
    let resource: ExternalDatabase | undefined;
    const check = async () => holds(resource = await this.request("GET", `${RESOURCES}/${name}`)) === true;
    await this.until(`${name}: ${what}`, check);
    return resource?.status ?? {};
  }

  /** Waits for a condition. A timeout reports the status of all resources. */
  async until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    await waitFor(what, holds, () => delay(100)).catch(async (cause: unknown) => {
      const list = await this.request<{ items: ExternalDatabase[] }>("GET", RESOURCES);
      const items = list?.items ?? [];
      const statuses = JSON.stringify(items.map(({ status }) => status));
      throw waitFailed(what, items, `${statuses}\n${this.operator?.err ?? ""}`, cause);
    });
  }
}
