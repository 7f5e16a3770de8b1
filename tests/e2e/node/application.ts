/** The quickstart's application, which reads the `uri` of `orders-connection` when it starts. */
import { assertEquals } from "@std/assert";
import { client } from "../deploy/support.ts";
import { type Manifest, ROOT, succeeds } from "../support/helm.ts";
import type { Kube } from "../support/kube.ts";
import { settledPods } from "./pod.ts";

const NAME = "orders-app";

/** Writes a row at each check, and expects to find all earlier ones. */
export class Application {
  #rows = 0;

  constructor(private readonly kube: Kube) {}

  async deploy(): Promise<void> {
    await client(this.kube).ok(`apply -f ${ROOT}examples/quickstart/app.yaml`);
    await this.query("CREATE TABLE orders (id int PRIMARY KEY)");
  }

  /** Merges `spec` into that of the pod, which replaces the pod. */
  async patch(spec: Manifest): Promise<void> {
    await client(this.kube).ok(
      `patch deployment ${NAME} -p ${JSON.stringify({ spec: { template: { spec } } })}`,
    );
  }

  async restart(): Promise<void> {
    await client(this.kube).ok(`delete pods -l app=${NAME}`);
  }

  async assertWorks(): Promise<void> {
    const count = await this.query(
      `INSERT INTO orders VALUES (${++this.#rows}); SELECT count(*) FROM orders`,
    );
    assertEquals(count, `${this.#rows}`);
  }

  async sslmode(): Promise<string | null> {
    return new URL(await this.#shell('echo "$DATABASE_URL"')).searchParams.get("sslmode");
  }

  query(text: string): Promise<string> {
    return this.#shell('psql "$DATABASE_URL" -XAtqc "$0"', text);
  }

  async #shell(...script: string[]): Promise<string> {
    const [pod] = await settledPods(this.kube, "default", NAME);
    return (await succeeds(pod!.exec("sh", "-c", ...script))).trim();
  }
}
