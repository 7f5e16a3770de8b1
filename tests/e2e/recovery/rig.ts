/** An operator process whose class has a bucket, and the disasters that can befall its servers and its cluster. @module */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { secretName } from "../../../src/resource/model/users.ts";
import { type Secret, startRig } from "../move/rig.ts";
import { newServer, sql } from "../postgres/support.ts";
import { applyAll, succeeds } from "../support/helm.ts";
import { Namespace, request } from "../support/namespace.ts";
import { messageOf } from "../support/operator.ts";
import type { PostgresServer } from "../support/postgres.ts";
import { startS3 } from "../support/s3.ts";

export type Site = Awaited<ReturnType<typeof startSite>>;

/** The ID of the first cluster. Later ones count up. */
export const FIRST_CLUSTER = "cluster-1";

/** Starts a site with one namespace. `rig.from` runs PostgreSQL 15, and `rig.to` 18. It has no backups until `list` is called. */
export async function startSite(stack: AsyncDisposableStack) {
  const bucket = await stack.use(await startS3()).newBucket();
  const rig = await startRig(stack, 15, "10s", [`--cluster-id=${FIRST_CLUSTER}`]);
  const { kube } = rig;
  const ns = await Namespace.create(kube);
  const secretRef = { namespace: "default", name: "bucket" };
  await applyAll(kube, [{
    apiVersion: "v1",
    kind: "Secret",
    metadata: secretRef,
    stringData: bucket.secret,
  }]);
  let [clusters, classSpec] = [1, {}];
  const site = {
    rig,
    ns,
    bucket,
    /** The class's `spec.backups`, without trials. */
    backups: { url: bucket.url, secretRef, verifyInterval: "0s" },
    /** Sets the class's servers. Each change of its spec stays. */
    list(servers: PostgresServer[], change: object = {}): Promise<void> {
      classSpec = { backups: site.backups, ...classSpec, ...change };
      return rig.configure(undefined, classSpec, servers);
    },
    /** Kills the operator, and starts another in the same cluster. */
    restart: (meanwhile?: () => Promise<unknown>) =>
      rig.restart(meanwhile, [`--cluster-id=cluster-${clusters}`]),
    /** Puts an empty server with another identity at this one's address. */
    async replace(server: PostgresServer): Promise<void> {
      await using empty = await newServer(server.major);
      await Promise.all([empty.halt(), server.halt("SIGQUIT")]);
      await Deno.remove(`${server.dir}/data`, { recursive: true });
      await Deno.rename(`${empty.dir}/data`, `${server.dir}/data`);
      await server.start();
    },
    /** Leaves only the class and an empty namespace with a new UID, under a new cluster ID. */
    loseCluster(meanwhile?: () => Promise<unknown>): Promise<void> {
      clusters++;
      return site.restart(async () => {
        for (const { metadata } of await ns.list()) {
          await ns.patch(metadata.name, { metadata: { finalizers: null } });
        }
        await ns.deleteAll();
        const path = `/api/v1/namespaces/${ns.name}`;
        await request(kube, "DELETE", `${path}/secrets`);
        // No controller runs that would finish the deletion.
        const { body } = await request(kube, "DELETE", path);
        await request(kube, "PUT", `${path}/finalize`, { ...body, spec: {} });
        assertEquals(
          (await request(kube, "POST", "/api/v1/namespaces", { metadata: { name: ns.name } })).status,
          201,
        );
        await meanwhile?.();
      });
    },
    edb: (line: string) => succeeds(rig.shell(`kubectl edb ${line} -n ${ns.name}`)),
    /** Runs a command that must fail, and returns all of its output. */
    async refused(line: string): Promise<string> {
      const { code, stdout, stderr } = await rig.shell(`kubectl edb ${line} -n ${ns.name}`);
      assertEquals(code, 1, stdout + stderr);
      return stdout + stderr;
    },
    /** Sets a request without the plugin, and does not wait. */
    async request(name: string, fields: object): Promise<void> {
      const { metadata: { uid }, status } = (await ns.get(name))!;
      await ns.annotate(
        name,
        ANNOTATION.transfer,
        JSON.stringify({ ...fields, uid, providerId: status?.providerId, time: new Date() }),
      );
    },
    awaitsRecovery: (name: string) => ns.reaches(name, "Ready", "False/AwaitingRecovery"),
    /** Runs the command that a resource's condition recommends. */
    async followAdvice(name: string, flags = ""): Promise<string> {
      const resource = await ns.waitFor(name, ({ status }) => status?.recoveryPoint !== undefined);
      const [, command] = /"(kubectl edb restore .*?)"/.exec(messageOf(resource, "Ready")) ?? [];
      assert(command, messageOf(resource, "Ready"));
      return await succeeds(rig.shell(`${command} --yes ${flags}`));
    },
    /** Returns the connection Secret of `RESOURCE` or `RESOURCE/USER`. */
    async secret(login: string): Promise<Secret> {
      const [name = "", user] = login.split("/");
      return (await ns.secret(secretName((await ns.get(name))!, user)!))!;
    },
    /** Runs SQL on whichever server a Secret names. */
    async query(as: string | Secret, text: string) {
      const { username, password, database, port } = typeof as === "string" ? await site.secret(as) : as;
      return await sql(rig.from, text, {
        user: username!,
        password: password!,
        database,
        port: Number(port),
      });
    },
  };
  return site;
}
