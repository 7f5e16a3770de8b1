/**
 * Reaches the cluster by running kubectl. Contexts, namespaces, credential helpers and proxies therefore work
 * exactly as they do there, and the plugin needs no access to the network or the kubeconfig.
 *
 * @module
 */
import { CRD_NAME } from "../api/constants.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { secretTexts } from "../kube/secrets_port.ts";
import type { Clock } from "../util/clock.ts";
import { withDeadline } from "../util/wait.ts";
import { spawn } from "./programs.ts";

/** kubectl has failed, and has printed the reason. */
export class KubectlFailed extends Error {
  constructor(readonly code: number) {
    super(`kubectl exited with code ${code}`);
  }
}

/** Runs kubectl with the user's flags. `timeoutMs` limits each run. */
export class Kubectl {
  constructor(readonly flags: readonly string[], readonly timeoutMs: number, readonly clock: Clock) {}

  /** Reads a resource that must exist. */
  async database(name: string): Promise<ExternalDatabase> {
    return JSON.parse(await this.#run("get", "--", CRD_NAME, name));
  }

  /** Reads a resource, or returns `undefined` if it is gone. */
  async find(name: string): Promise<ExternalDatabase | undefined> {
    const text = await this.#run("get", "--ignore-not-found", "--", CRD_NAME, name);
    return text === "" ? undefined : JSON.parse(text);
  }

  /** Sets an annotation, and returns the changed resource. */
  async annotate(name: string, key: string, value: string): Promise<ExternalDatabase> {
    const patch = JSON.stringify({ metadata: { annotations: { [key]: value } } });
    return JSON.parse(await this.#run("patch", "--type=merge", `--patch=${patch}`, "--", CRD_NAME, name));
  }

  /** Returns the decoded data of a Secret. */
  async secret(name: string): Promise<Record<string, string>> {
    return secretTexts(JSON.parse(await this.#run("get", "--", "secrets", name)).data);
  }

  /** Lists the Events whose object has these fields, such as `uid=…`. */
  async events(...fields: string[]): Promise<CoreEvent[]> {
    const selector = fields.map((field) => `involvedObject.${field}`).join();
    return JSON.parse(await this.#run("get", "events", `--field-selector=${selector}`)).items;
  }

  #run(verb: string, ...args: string[]): Promise<string> {
    const deadline = { clock: this.clock, ms: this.timeoutMs, action: `kubectl ${verb}` };
    return withDeadline(deadline, async (signal) => {
      const child = spawn("kubectl", {
        args: [verb, ...this.flags, "--output=json", ...args],
        // A credential helper can prompt on the terminal. Piped input is for the database client.
        stdin: Deno.stdin.isTerminal() ? "inherit" : "null",
        stdout: "piped",
        signal,
      });
      if (child === undefined) throw new Error("kubectl is not on the PATH. Install it, and try again.");
      const { code, stdout } = await child.output();
      if (code !== 0) throw new KubectlFailed(code);
      return new TextDecoder().decode(stdout);
    });
  }
}

/** The fields of a `v1.Event` that the plugin shows. */
export interface CoreEvent {
  readonly metadata: { readonly creationTimestamp: string };
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly eventTime?: string | null;
  readonly series?: { readonly count: number; readonly lastObservedTime: string };
}
