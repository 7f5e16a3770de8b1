/**
 * The Amazon RDS provider. Each database is one DB instance.
 *
 * A new instance can be missing from RDS lists for a while, so the operator allows 30 seconds for it to
 * appear (`readLagSeconds`). A delayed request can take effect for up to five minutes, until its signature
 * expires (`effectBoundSeconds`).
 *
 * @module
 */
import { GetCallerIdentityCommand } from "@aws-sdk/client-sts";
import { type Entropy, systemEntropy } from "../../util/passwords.ts";
import { withDeadline } from "../../util/wait.ts";
import type { CallVerb } from "../classify.ts";
import { InvalidResponseError } from "../response_body.ts";
import { type CallOptions, type Database, type DatabaseProvider, ProviderError } from "../provider.ts";
import { createTransport, type Fetch } from "../transport.ts";
import { Call } from "../aws/call.ts";
import { AwsClients, type AwsClientsOptions } from "./clients.ts";
import { create, validate } from "./create.ts";
import { byIdOrName } from "./describe.ts";
import { asProviderError } from "../aws/errors.ts";
import { recentEvents } from "./events.ts";
import { listPage } from "./list.ts";
import { modify, type ModifyRequest } from "./modify.ts";
import { databaseOf } from "./record.ts";
import { remove } from "./remove.ts";
import { withSettings } from "./settings.ts";
import { snapshotByName } from "./snapshot.ts";

/** Options for {@linkcode createRdsProvider}. */
export interface RdsProviderOptions extends Omit<AwsClientsOptions, "env" | "transport"> {
  /** Timeout of each call. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** Sends requests. It must never retry. @default `createTransport()` */
  readonly fetch?: Fetch | undefined;
  /**
   * Reads an environment variable.
   * @default Deno.env.get
   */
  readonly env?: ((name: string) => string | undefined) | undefined;

  /** Generates the password if a create request has none. @default systemEntropy */
  readonly entropy?: Entropy | undefined;
}

/** Creates the provider. It performs no I/O until the first call. */
export function createRdsProvider(options: RdsProviderOptions): DatabaseProvider {
  const { clock, parameters, timeoutMs = 30_000, entropy = systemEntropy } = options;
  const clients = new AwsClients({
    ...options,
    env: options.env ?? ((name) => Deno.env.get(name)),
    transport: createTransport(options.fetch),
  });
  const now = () => clock.now();

  /** Runs a call with a timeout and classifies its errors. */
  async function perform<T>(
    verb: CallVerb,
    { signal, beforeSend }: CallOptions,
    work: (call: Call) => Promise<T>,
    secrets: readonly (string | undefined)[] = [],
  ): Promise<T> {
    const hidden = secrets.filter((secret) => secret !== undefined);
    let call = new Call(verb, signal, beforeSend, hidden);
    try {
      return await withDeadline({ clock, ms: timeoutMs, action: "The request", signal }, (inner) => {
        call = new Call(verb, inner, beforeSend, hidden);
        return work(call);
      });
    } catch (cause) {
      const error = asProviderError(call, cause, now());
      if (error instanceof ProviderError && error.errorClass === "unauthorized") {
        clients.credentials.invalidate(call.keys);
      }
      throw error;
    }
  }

  /** Lets applications verify the server if the class's Secret has a CA bundle. */
  function withCa(database: Database): Database {
    const { caCert } = clients.credentials;
    if (caCert === undefined || database.access === undefined) return database;
    return { ...database, access: { ...database.access, sslmode: "verify-full", caCert } };
  }

  async function change(id: string, request: ModifyRequest, options: CallOptions): Promise<Database> {
    const own = withSettings(parameters, request.settings);
    const work = (call: Call) => modify(clients, call, id, request, own, now, options.identifier);
    return withCa(await perform("modify", options, work, [request.password]));
  }

  const warnings = [
    !parameters.subnetGroup && "Without parameters.subnetGroup, RDS creates instances in the default VPC.",
    !parameters.securityGroups &&
    "Without parameters.securityGroups, instances get the VPC's default security group.",
  ].filter((warning) => warning !== false);

  return {
    name: "aws-rds",
    async info(call) {
      return await perform("info", call, async (call) => {
        const command = new GetCallerIdentityCommand({});
        const { Account } = await clients.sts(call, (client, send) => client.send(command, send));
        if (Account === undefined || !/^\d{12}$/.test(Account)) {
          throw new InvalidResponseError("the response has no account id");
        }
        return {
          account: `aws/${Account}/${clients.region}`,
          clientTokens: true,
          readLagSeconds: parameters.readLagSeconds,
          effectBoundSeconds: parameters.effectBoundSeconds,
          passwords: parameters.managedMasterPassword ? undefined : "always",
          snapshots: true,
          defaultDeletionPolicy: "Snapshot",
          defaultOnMissing: "Report",
          deletionProtection: true,
          warnings,
          validate: (spec) => void validate(spec, parameters),
          fields: [
            "tags",
            "restoreFrom.snapshot",
            "restoreFrom.database",
            "restoreFrom.time",
          ],
        };
      });
    },
    async get(id, options) {
      return await perform("get", options, async (call) => {
        return withCa(databaseOf((await byIdOrName(clients, call, id)).instance, parameters, now()));
      });
    },
    async list(options) {
      const page = await perform(
        "list",
        options,
        (call) => listPage(clients, call, options, parameters, now),
      );
      return { ...page, items: page.items.map(withCa) };
    },
    async events(id, seconds, options) {
      return await perform("get", options, (call) => recentEvents(clients, call, id, seconds));
    },
    snapshots: {
      get: (name, options) => perform("get", options, (call) => snapshotByName(clients, call, name)),
    },
    async create(request, options) {
      const own = withSettings(parameters, request.settings);
      const work = (call: Call) => create(clients, call, request, own, { now, entropy });
      return withCa(await perform("create", options, work, [request.password]));
    },
    update: change,
    tag: (id, tags, options) => change(id, { tags }, options),
    logins: { setPassword: change },
    async delete(id, options) {
      await perform("delete", options, (call) => {
        return remove(clients, call, id, options.finalSnapshot, parameters, now, options.identifier);
      });
    },
  };
}
