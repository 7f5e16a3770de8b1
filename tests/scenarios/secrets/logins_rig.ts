/**
 * A simulated provider whose database has several logins.
 *
 * @module
 */
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { secretTexts } from "../../../src/kube/secrets_port.ts";
import {
  type CallOptions,
  type Database,
  type DatabaseProvider,
  type DisableRequest,
  type Login,
  MAIN_LOGIN,
  type PasswordRequest,
  ProviderError,
} from "../../../src/providers/provider.ts";
import { equal } from "../../../src/util/equal.ts";
import { HOUR, MINUTE, provision } from "../../support/fleet.ts";
import type { FakeClasses } from "../../support/kube/classes.ts";
import { showing } from "../../support/overlay.ts";
import { inWorld, type Process, type World } from "../../support/world.ts";

export const [MAIN, READER] = ["orders-connection", "orders-reports"];
export const REPORTS = { name: "reports", access: "ReadOnly" } as const;
export const ROTATION = { interval: "6h", overlap: "1h" };

type LoginRequest = Partial<PasswordRequest & DisableRequest>;
type Secret = Record<string, string>;

function usernameOf({ user, access, alternate }: Login): string {
  if (user === undefined) return alternate ? "alternate" : "primary";
  return `${user}_${access}${alternate ? "_alt" : ""}`;
}

/**
 * Runs an operator on a simulated cloud with one database. The provider is extended to give that database
 * several users ("logins"), as the PostgreSQL and MySQL providers do.
 */
export class LoginsRig {
  /** The password of each enabled login. */
  readonly passwords = new Map<string, string>();
  /** The logins whose sessions were ended. */
  readonly ended = new Set<string>();
  readonly #known = new Map([["primary", MAIN_LOGIN]]);
  #knownUsers: readonly string[] = [];
  readonly requests: LoginRequest[] = [];
  /** The times at which the operator verified a password with `logins.test`, in monotonic milliseconds. */
  readonly logins: number[] = [];
  /** Makes every `logins.test` call fail. */
  locked = false;
  /** The login for which `logins.test` throws, as it does when the connection breaks. */
  unreachable: string | undefined;
  refuses: (request: LoginRequest) => boolean = () => false;
  /** The class of the error with which a refused request fails. */
  refusal: ProviderError["errorClass"] = "retryable";
  process: Process;

  /** With `classes`, the provider belongs to those instead of the shorthand class. */
  constructor(readonly world: World, private readonly classes?: FakeClasses) {
    world.waive("ready-credentials", "The logins exist in this rig, not in the cloud");
    this.process = this.#start();
  }

  restart(): void {
    this.process.crash();
    this.process = this.#start();
  }

  secret(name = MAIN): Secret {
    return this.world.secrets.read(name) ?? {};
  }

  /** The names of all Secrets. */
  get names(): string[] {
    return this.world.secrets.store.all().map(({ metadata }) => metadata.name).sort();
  }

  /** Returns a list that collects the Secret's data after each change to it. A deletion adds `{}`. */
  watch(name = MAIN): Secret[] {
    const changes: Secret[] = [];
    this.world.secrets.store.listen(({ object, before, type }) => {
      const changed = type === "DELETED" || !equal(object.data, before?.data);
      if (object.metadata.name === name && changed) {
        changes.push(type === "DELETED" ? {} : secretTexts(object.data));
      }
    });
    return changes;
  }

  works({ username = "", password = "" }: Secret): boolean {
    return this.passwords.get(username) === password;
  }

  edit(spec: Partial<ExternalDatabaseSpec>): void {
    this.world.cluster.edit("default", "orders", spec);
  }

  request(value: string): void {
    this.world.cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: value });
  }

  /** Waits for new credentials and returns the previous ones. */
  async rotated(limitMs = 7 * HOUR): Promise<Secret> {
    const before = this.secret();
    await this.world.waitFor(
      () => this.secret().password !== before.password,
      limitMs,
      Math.min(limitMs / 10, MINUTE),
    );
    return before;
  }

  #start(): Process {
    const cloud = this.world.provider();
    const withLogins = (database: Database): Database => {
      const logins = [...this.passwords.keys()].map((username) => ({
        ...this.#known.get(username)!,
        username,
      }));
      const configuration = { ...database.configuration, knownUsers: this.#knownUsers };
      return { ...database, configuration, access: { type: "postgresql", username: "primary", logins } };
    };
    const change = async (id: string, request: LoginRequest, call: CallOptions) => {
      const { password, login = MAIN_LOGIN, logins = [] } = request;
      call.beforeSend?.();
      this.requests.push(request);
      if (this.refuses(request)) throw new ProviderError(this.refusal, "refused");
      this.#knownUsers = request.knownUsers ?? this.#knownUsers;
      this.#known.set(usernameOf(login), login);
      if (password !== undefined) this.passwords.set(usernameOf(login), password);
      for (const username of logins.map(usernameOf)) {
        this.passwords.delete(username);
        if (request.endSessions) this.ended.add(username);
      }
      return withLogins(await cloud.get(id, { signal: call.signal }));
    };
    const provider: DatabaseProvider = {
      ...showing(cloud, withLogins),
      info: async (call) => ({
        ...await cloud.info(call),
        fields: ["users", "passwordSecretRef", "rotation.overlap"],
      }),
      create: (request, call) => {
        this.passwords.clear();
        this.passwords.set("primary", request.password!);
        return cloud.create(request, call).then(withLogins);
      },
      logins: {
        setPassword: change,
        disable: change,
        test: (_id, { user: username, password }) => {
          this.logins.push(this.world.clock.monotonic());
          if (username === this.unreachable) return Promise.reject(new ProviderError("retryable", "reset"));
          return Promise.resolve(!this.locked && this.works({ username, password }) ? undefined : "denied");
        },
      },
    };
    if (this.classes !== undefined) {
      const classes = { port: this.classes, ownNamespace: "operator", createProvider: () => provider };
      return this.world.start({ provider: undefined, classes });
    }
    return this.world.start({ provider, allowAdoption: true });
  }
}

/** Runs a test that starts with a Ready resource named `orders`. */
export function loginsTest(
  name: string,
  spec: Partial<ExternalDatabaseSpec>,
  body: (rig: LoginsRig, world: World) => Promise<void>,
) {
  Deno.test(name, () =>
    inWorld({ passwords: "always" }, async (world) => {
      const rig = new LoginsRig(world);
      await provision(world, "orders", spec);
      await body(rig, world);
    }));
}
