/** Follows the guides to a role with an emulator of IAM, and checks the policies with an offline simulator. @module */
import { dirname } from "node:path";
import { runSimulation } from "npm:@cloud-copilot/iam-simulate@^0.1.173";
import { assert, assertEquals, assertThrows } from "@std/assert";
import { BucketError } from "../../../src/backups/bucket.ts";
import { sessionPolicy } from "../../../src/backups/role/session_policy.ts";
import { shellEnv } from "../../docs/run.ts";
import { codeBlocks, readSection } from "../../docs/support.ts";
import { tempDirectory } from "../../support/subprocess.ts";
import { Reader } from "../docs/reader.ts";
import { borrowKube } from "../support/borrowed_kube.ts";
import { NAME, SYSTEM } from "../support/installed.ts";
import { Namespace } from "../support/namespace.ts";
import { runOrThrow } from "../support/process.ts";
import { startRds } from "../support/rds.ts";
import { AUDIENCE, roleCommand } from "../support/sts.ts";

const ACCOUNT = "123456789012";
const ROLE_ARN = `arn:aws:iam::${ACCOUNT}:role/backups`;

Deno.test("the guides create a role that trusts only the operator, and then a new cluster's", async () => {
  await using stack = new AsyncDisposableStack();
  const [{ kube }, aws] = await Promise.all([borrowKube(stack), startRds()]);
  stack.defer(() => aws.stop());
  const { path: directory } = stack.use(await tempDirectory());
  const env = {
    ...shellEnv(dirname(kube.kubectlBin)),
    KUBECONFIG: kube.kubeconfig,
    AWS_ACCESS_KEY_ID: "administrator",
    AWS_SECRET_ACCESS_KEY: "administrator",
    AWS_ENDPOINT_URL: aws.url,
    AWS_REGION: "us-east-1",
    AWS_DEFAULT_REGION: "us-east-1",
    BUCKET: "bucket",
    ROLE: "backups",
    KEY_FILE: `${directory}/backups.key`,
  };
  const reader = new Reader({ directory, env }, (text) => text.replace(`-n ${SYSTEM}`, "-n default"));
  /** Runs commands in one shell, and returns the role afterward. */
  const roleAfter = async (...commands: string[]) => {
    const script = commands.map((text) => `{ ${text}\n} >&2\n[ $? = 0 ]\n`).join("");
    return JSON.parse(await reader.run(`${script}aws iam get-role --role-name backups`)).Role;
  };
  const trustOf = (issuer: string) => [{
    Effect: "Allow",
    Action: "sts:AssumeRoleWithWebIdentity",
    Principal: { Federated: `arn:aws:iam::${ACCOUNT}:oidc-provider/${issuer}` },
    Condition: {
      StringEquals: {
        [`${issuer}:aud`]: AUDIENCE,
        [`${issuer}:sub`]: `system:serviceaccount:${SYSTEM}:${NAME}`,
      },
    },
  }];

  const steps = await Promise.all(
    ["TRUST=", "create-role", "policy-name write", "create secret"].map(roleCommand),
  );
  const role = await roleAfter(...steps);
  assertEquals([role.AssumeRolePolicyDocument.Statement, role.MaxSessionDuration], [
    trustOf("kubernetes.default.svc"),
    43_200,
  ]);
  const { AWS_ROLE_ARN, ...others } = (await new Namespace(kube, "default").secret("backups"))!;
  assertEquals([AWS_ROLE_ARN, Object.keys(others).sort()], [ROLE_ARN, [
    "AWS_ENDPOINT_URL",
    "AWS_REGION",
    "ageIdentity",
  ]]);

  const section = await readSection("docs/tasks/administrator/recover.md", "If the bucket uses a role");
  const rebuild = codeBlocks(section).map(({ text }) => text);
  await reader.run("kubectl -n default delete secret backups");
  const newCluster =
    `kubectl() { echo '{"issuer":"https://new.example/id/1","jwks_uri":"https://new.example/keys"}'; }`;
  const recovered = await roleAfter(newCluster, steps[0]!, "unset -f kubectl", ...rebuild);
  assertEquals(recovered.AssumeRolePolicyDocument.Statement, trustOf("new.example/id/1"));
  assertEquals(await new Namespace(kube, "default").secret("backups"), { AWS_ROLE_ARN: ROLE_ARN, ...others });
});

Deno.test("the guide's policies name the account's partition", async () => {
  const steps = await Promise.all(["TRUST=", "create-role", "policy-name write"].map(roleCommand));
  const script = `exec 3>&1; ROLE=backups BUCKET=bucket
    kubectl() { echo '{"issuer":"https://example.com"}'; }
    aws() {
      case "$*" in
        *"--query Arn"*) echo arn:aws-cn:iam::${ACCOUNT}:root ;;
        *) echo "$@" >&3 ;;
      esac
    }`;
  const calls = await runOrThrow("bash", ["-ec", [script, ...steps].join("\n")]);
  assertEquals(new Set(calls.match(/arn:[^:]*:\w+/g)), new Set(["arn:aws-cn:iam", "arn:aws-cn:s3"]));
});

Deno.test("on AWS, a Job can use a KMS key only through S3", async () => {
  const isAllowed = async (
    direction: "upload" | "download",
    action: string,
    resource: string,
    contextVariables = {},
  ) => {
    const everything = {
      Version: "2012-10-17",
      Statement: [{ Effect: "Allow", Action: "*", Resource: "*" }],
    };
    const keyPolicy = {
      ...everything,
      Statement: [{ ...everything.Statement[0], Principal: { AWS: `arn:aws:iam::${ACCOUNT}:root` } }],
    };
    const result = await runSimulation({
      identityPolicies: [{ name: "role", policy: everything }],
      sessionPolicy: JSON.parse(sessionPolicy(ROLE_ARN, "s3://bucket/backups", { direction, folder: "a" })),
      ...(action.startsWith("kms:") && { resourcePolicy: keyPolicy }),
      serviceControlPolicies: [],
      resourceControlPolicies: [],
      request: {
        principal: `arn:aws:sts::${ACCOUNT}:assumed-role/backups/job`,
        action,
        resource: { accountId: ACCOUNT, resource },
        contextVariables,
      },
    }, {});
    assert(result.resultType !== "error", JSON.stringify(result));
    return result.overallResult === "Allowed";
  };
  const key = `arn:aws:kms:eu-west-1:${ACCOUNT}:key/1`;
  const viaS3 = { "kms:ViaService": "s3.eu-west-1.amazonaws.com" };
  assert(await isAllowed("upload", "s3:PutObject", "arn:aws:s3:::bucket/backups/a/dump.age"));
  assert(await isAllowed("upload", "kms:GenerateDataKey", key, viaS3));
  for (const direction of ["upload", "download"] as const) {
    assert(await isAllowed(direction, "kms:Decrypt", key, viaS3));
    assert(!await isAllowed(direction, "kms:Decrypt", key));
  }
});

Deno.test("a path that would widen or overflow a session policy fails only its own backup", () => {
  const policyFor = (folder: string, url = "s3://bucket/backups") =>
    sessionPolicy(ROLE_ARN, url, { direction: "upload", folder });
  const longest = `${"c".repeat(63)}/${"n".repeat(63)}/${"a".repeat(253)}/${
    "0".repeat(20)
  }/20260301T093000Z-1a2b3c`;
  policyFor(longest, "s3://bucket/".padEnd(400, "p"));
  for (
    const refused of [["a/*"], ["a/?"], ["a/${aws:userid}"], [longest, "s3://bucket/".padEnd(512, "p")]] as [
      string,
      string?,
    ][]
  ) {
    assertEquals(assertThrows(() => policyFor(...refused), BucketError).kind, "unreadable");
  }
});
