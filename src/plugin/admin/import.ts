/**
 * `kubectl edb import` grants an existing database to a namespace, and prints the remaining steps.
 *
 * Only the manifest goes to the standard output, so that it can be saved for Git.
 *
 * @module
 */
import type { ClassServer, ExternalDatabaseClass } from "../../api/class_schema.ts";
import { API_VERSION, KIND, OWN_FIELD_MANAGER } from "../../api/constants.ts";
import { majorVersionParts } from "../../api/engines.ts";
import { databaseNameIn, isImportId, serverOf } from "../../api/provider_id.ts";
import { escapeUnsafe, shellWord } from "../../util/text.ts";
import type { Invocation } from "../invocation.ts";
import { mysqlImportSql, postgresImportSql } from "./import_sql.ts";
import { managingTool } from "./managing_tool.ts";
import { namedServer } from "./named_server.ts";
import { readServers } from "./server_secret.ts";
import { kubectlCommand } from "../terminal/shell.ts";

/** The form of an ID on a server, as opposed to a database's name. */
const ID = /^\d{15,20}\//;
const SIZE_GB = 20;

/** Can be repeated. If the class reports no servers, as on RDS, it only adds the grant. */
export async function importDatabase(invocation: Invocation): Promise<void> {
  const { kubectl, name: className, print } = invocation;
  const target = invocation.database!;
  const databaseClass = await kubectl.databaseClass(className);
  const namespace = await kubectl.namespace();
  const name = ID.test(target) ? databaseNameIn(target) : target;
  const server = likelyServer(invocation, databaseClass);
  if (server === undefined) {
    tell(
      `-- The class reports no server, so write the manifest yourself, with ${target} as spec.providerId.`,
    );
  } else {
    const isCreatedByOperator = ID.test(target) && !isImportId(target);
    if (!isCreatedByOperator) await tellSql(invocation, databaseClass, server, name);
    manifestOf(databaseClass, server, { namespace, name, target }).split("\n").forEach((line) => print(line));
  }
  const { spec } = await grant(invocation, databaseClass, namespace, target);
  tell(`-- The class ${className} lets the namespace ${namespace} take ${target}.`);
  const patch = shellWord(JSON.stringify(withdrawal(spec, namespace, target)));
  const command = kubectlCommand(
    invocation,
    `patch edbclass ${className} --type=json -p ${patch} ${OWN_FIELD_MANAGER}`,
  );
  tell(`-- The plugin cannot check that name. If it is wrong, withdraw the grant: ${command}`);
}

/** Returns a JSON patch that removes one grant. It fails instead of removing another if the lists have changed. */
function withdrawal(
  { adoption = [] }: ExternalDatabaseClass["spec"],
  namespace: string,
  target: string,
): object[] {
  const index = adoption.findIndex((each) =>
    each.namespace === namespace && each.providerIds.includes(target)
  );
  const { providerIds } = adoption[index]!;
  const entry = `/spec/adoption/${index}`;
  // The patch is valid even after the import was repeated with the right name.
  const path = `${entry}/providerIds/${providerIds.indexOf(target)}`;
  return [{ op: "test", path: `${entry}/namespace`, value: namespace }, { op: "test", path, value: target }, {
    op: "remove",
    path,
  }];
}

/** Prints a line on the standard error. Remarks are SQL comments, so that all lines can be pasted into a client. */
function tell(line: string): void {
  console.error(escapeUnsafe(line));
}

/** The plugin cannot search the servers. The operator does, so the choice only decides the version and the login. */
function likelyServer(
  { name, database = "", server }: Invocation,
  { status }: ExternalDatabaseClass,
): ClassServer | undefined {
  const servers = status?.servers?.filter(({ version }) => version !== undefined) ?? [];
  if (server !== undefined) return namedServer(name, servers, server);
  if (ID.test(database)) return servers.find(({ identity }) => identity === serverOf(database));
  if (servers.length > 1) {
    const address = servers[0]!.address;
    tell(
      `-- If the database is not on ${address}, repeat the command with its server as the last argument.`,
    );
  }
  return servers[0];
}

async function tellSql(
  invocation: Invocation,
  databaseClass: ExternalDatabaseClass,
  { address }: ClassServer,
  name: string,
): Promise<void> {
  const { user } = namedServer(
    invocation.name,
    (await readServers(invocation, databaseClass)).servers,
    address,
  );
  tell(`-- Run this on ${address} as its administrator, and then create the resource from the manifest.`);
  tell("-- The operator, and later the login in the resource's Secret, get full access to the database.");
  const sqlFor = databaseClass.spec.provider === "postgres" ? postgresImportSql : mysqlImportSql;
  sqlFor(name, user).forEach(tell);
}

function manifestOf(
  { metadata, spec }: ExternalDatabaseClass,
  { version = "" }: ClassServer,
  { namespace, name, target }: Record<"namespace" | "name" | "target", string>,
): string {
  const engine = version.startsWith("mariadb") ? "mariadb" : spec.provider;
  const major = version.match(/\d+/g)?.slice(0, majorVersionParts(engine)).join(".");
  const { min = 1, max = Infinity } = spec.allowed?.sizeGb ?? {};
  const resource = name.toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "imported";
  return `apiVersion: ${API_VERSION}
kind: ${KIND}
metadata:
  name: "${resource}"
  namespace: "${namespace}"
spec:
  className: "${metadata.name}"
  engine: ${engine}
  version: "${major}"
  sizeGb: ${Math.min(Math.max(SIZE_GB, min), max)}
  providerId: ${JSON.stringify(target)}`;
}

/** Appends to the lists, so that a grant that someone adds meanwhile stays. */
async function grant(
  { kubectl }: Invocation,
  databaseClass: ExternalDatabaseClass,
  namespace: string,
  target: string,
): Promise<ExternalDatabaseClass> {
  const { metadata, spec: { adoption = [] } } = databaseClass;
  const index = adoption.findIndex((each) => each.namespace === namespace);
  if (adoption[index]?.providerIds.includes(target)) return databaseClass;
  const entry = { namespace, providerIds: [target] };
  const tool = managingTool(metadata);
  if (tool !== undefined) {
    throw new Error(
      `The class ${metadata.name} is managed by ${tool}, which could revert the grant. ` +
        `Merge this into spec.adoption at its source: ${JSON.stringify(entry)}`,
    );
  }
  return await kubectl.patchClass(
    metadata.name,
    index < 0 ? [{ op: "add", path: "/spec/adoption/-", value: entry }] : [
      { op: "test", path: `/spec/adoption/${index}/namespace`, value: namespace },
      { op: "add", path: `/spec/adoption/${index}/providerIds/-`, value: target },
    ],
  );
}
