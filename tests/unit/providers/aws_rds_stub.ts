/**
 * Scripted RDS and STS responses for unit tests.
 *
 * @module
 */
import { type RdsParameters, rdsParametersSchema } from "../../../src/providers/aws-rds/parameters.ts";
import { parseParameters } from "../../../src/providers/definition.ts";
import { createRdsProvider, type RdsProviderOptions } from "../../../src/providers/aws-rds/provider.ts";
import type { DatabaseProvider } from "../../../src/providers/provider.ts";
import { systemClock } from "../../../src/util/clock.ts";

export const KEYS = { AWS_ACCESS_KEY_ID: "AKIATEST", AWS_SECRET_ACCESS_KEY: "very-secret-key-0123456789" };

export interface StubRequest {
  readonly action: string;
  readonly url: string;
  readonly parameters: URLSearchParams;
  readonly headers: Headers;
}

/** A string is sent with status 200. */
export type StubResponse = string | Response | Promise<string | Response>;

/** Creates a provider whose requests go to `respond` and are recorded in `requests`. */
export function stubRds(
  respond: (request: StubRequest) => StubResponse,
  options: Partial<Omit<RdsProviderOptions, "parameters">> & { parameters?: Record<string, unknown> } = {},
): { readonly provider: DatabaseProvider; readonly requests: StubRequest[] } {
  const requests: StubRequest[] = [];
  const { parameters, ...rest } = options;
  const provider = createRdsProvider({
    clock: systemClock,
    credentials: () => Promise.resolve(KEYS),
    env: () => undefined,
    fetch: async (url, init) => {
      const body = new URLSearchParams(String(init.body ?? ""));
      const request: StubRequest = {
        action: body.get("Action") ?? "",
        url,
        parameters: body,
        headers: new Headers(init.headers),
      };
      requests.push(request);
      const given = await respond(request);
      return typeof given === "string" ? new Response(given) : given;
    },
    ...rest,
    parameters: parseRdsParameters({ region: "eu-west-1", ...parameters }),
  });
  return { provider, requests };
}

/** Builds the body of a successful response. */
export function ok(action: string, result = ""): string {
  return `<${action}Response xmlns="http://rds.amazonaws.com/doc/2014-10-31/"><${action}Result>${result}</${action}Result>` +
    `<ResponseMetadata><RequestId>r</RequestId></ResponseMetadata></${action}Response>`;
}

/** Builds an AWS error response. */
export function awsError(status: number, code: string, message = "No."): Response {
  const body =
    `<ErrorResponse><Error><Type>Sender</Type><Code>${code}</Code><Message>${message}</Message></Error>` +
    `<RequestId>r</RequestId></ErrorResponse>`;
  return new Response(body, { status });
}

/** Builds an instance's XML. `fields` override the defaults, and `undefined` omits a field. */
export function instance(fields: Readonly<Record<string, string | undefined>> = {}): string {
  const all: Record<string, string | undefined> = {
    DBInstanceIdentifier: "edb-one",
    DBInstanceClass: "db.t4g.micro",
    Engine: "postgres",
    EngineVersion: "16.4",
    DBInstanceStatus: "available",
    MasterUsername: "dbadmin",
    DBName: "app",
    Endpoint: "<Address>edb-one.abc.eu-west-1.rds.amazonaws.com</Address><Port>5432</Port>",
    AllocatedStorage: "20",
    InstanceCreateTime: "2026-01-02T03:04:05.000Z",
    DbiResourceId: "db-AAAA",
    DBInstanceArn: "arn:aws:rds:eu-west-1:123456789012:db:edb-one",
    DeletionProtection: "false",
    TagList: "",
    ...fields,
  };
  return `<DBInstance>${
    Object.entries(all).map(([name, value]) => value === undefined ? "" : `<${name}>${value}</${name}>`).join(
      "",
    )
  }</DBInstance>`;
}

/** A `TagList`'s content. */
export function tagList(tags: Readonly<Record<string, string>>): string {
  return Object.entries(tags).map(([key, value]) => `<Tag><Key>${key}</Key><Value>${value}</Value></Tag>`)
    .join("");
}

/** Builds a DescribeDBInstances response. */
export function described(...instances: readonly string[]): string {
  return ok("DescribeDBInstances", `<DBInstances>${instances.join("")}</DBInstances>`);
}

/** Builds a DescribeDBEngineVersions response. */
export function upgradeTargets(version: string, target: string): string {
  return ok(
    "DescribeDBEngineVersions",
    `<DBEngineVersions><DBEngineVersion><EngineVersion>${version}</EngineVersion><ValidUpgradeTarget>
      <UpgradeTarget><EngineVersion>${target}</EngineVersion></UpgradeTarget>
    </ValidUpgradeTarget></DBEngineVersion></DBEngineVersions>`,
  );
}

/** Parses values as the strings that a class would hold. Throws an error that names the invalid ones. */
export function parseRdsParameters(values: Readonly<Record<string, unknown>>): RdsParameters {
  const set = Object.entries(values).filter(([, value]) => value !== undefined);
  return parseParameters(
    rdsParametersSchema,
    Object.fromEntries(set.map(([name, value]) => [name, `${value}`])),
  );
}
