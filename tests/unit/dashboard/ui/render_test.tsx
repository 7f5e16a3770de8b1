import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { Fragment, h } from "preact";
import { renderToString } from "preact-render-to-string";
import { App } from "../../../../src/dashboard/ui/app.tsx";
import { commandsFor } from "../../../../src/dashboard/ui/reasons/help.tsx";
import { databasePath, parseRoute } from "../../../../src/dashboard/ui/route.ts";
import { allDiagrams } from "../../../../src/dashboard/chart/layout.ts";
import { apiRoutes } from "../../../../src/dashboard/server/api/routes.ts";
import type { DatabaseDetail, FleetOverview } from "../../../../src/dashboard/model/responses.ts";
import type { FleetView } from "../../../../src/dashboard/server/api/view.ts";
import { detailOf } from "../../../../src/dashboard/server/operator/detail.ts";
import { fleetRows } from "../../../../src/dashboard/server/operator/rows.ts";
import { type BackupRig, backupTest, DAY } from "../../../scenarios/backups/backup_rig.ts";
import { lossTest } from "../../../scenarios/recovery/loss_rig.ts";
import { systemClock } from "../../../../src/util/clock.ts";
import { provision } from "../../../support/fleet.ts";
import { requestTransfer } from "../../../support/transfers/requests.ts";
import { inWorld } from "../../../support/world.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { REASON_MEANINGS } from "../../../../src/resource/conditions/reasons.ts";
import { REASONS, TOP_STATES } from "../../../../src/resource/vocabulary.ts";
import { sampleDetail, sampleHistory } from "./sample_database.ts";
import {
  EVIL,
  NOW,
  poisoned,
  sampleFleet,
  sampleKept,
  sampleOrphans,
  sampleRow,
  sampleSummary,
} from "./samples.ts";
import { validateSpec } from "../../../../src/api/validate.ts";
import { escapeUnsafe, quote, withoutUnsafe } from "../../../../src/util/text.ts";
import { displayText } from "../../../../src/dashboard/ui/text/safe.ts";
import * as model from "../../../../src/dashboard/ui/live/model.ts";
import { oneLine } from "../../../../src/resource/conditions/condition.ts";

const chart = allDiagrams();

/** The operator that {@linkcode show} reads from. */
let view: FleetView;

/** Renders a path with the API's answers for it. */
async function show(path: string, detail?: DatabaseDetail | null): Promise<string> {
  const { pathname, search } = new URL(path, "http://localhost");
  const api = apiRoutes(view, systemClock);
  const overview: FleetOverview = await (await api.request(`/api/fleet${search}`)).json();
  model.overview.value = overview;
  model.summary.value = overview.summary;
  model.kept.value = (await (await api.request("/api/classes")).json()).kept;
  model.route.value = parseRoute(pathname);
  model.search.value = search;
  model.now.value = NOW;
  model.chart.value = chart;
  model.database.value = detail;
  return renderToString(<App />);
}

function fleet(rows = sampleFleet(500), overrides: Partial<FleetView> = {}): void {
  view = { ...viewOf(() => rows, () => sampleOrphans), summary: () => sampleSummary(rows), ...overrides };
}

function assertHarmless(html: string): void {
  assert(!/<(script|img)/i.test(html), "text was rendered as an element");
  assert(
    !/\son\w+=/i.test(html.replaceAll("&quot;", "").replace(/&lt;[^<]*/g, "")),
    "text was rendered as an event handler",
  );
  // Look for an unescaped right-to-left override (U+202E). Ignore `value` attributes, which are not
  // displayed.
  const turned = /.{60}\u202e/.exec(html.replace(/ value="[^"]*"/g, ""))?.[0];
  assert(turned === undefined, `unescaped bidirectional character: ${turned}`);
  assertStringIncludes(html, "&lt;script>alert(2)&lt;/script>");
}

Deno.test("escapes every field of rows, orphans and accounts", async () => {
  const rows = sampleFleet(3).map((row, index) => ({
    ...poisoned(row),
    uid: String(index),
    attention: true,
  }));
  fleet(rows, {
    summary: () => poisoned(sampleSummary(rows)),
    orphans: () => poisoned(sampleOrphans),
    kept: () => poisoned(sampleKept()),
  });
  assertHarmless(await show("/"));
  assertHarmless(await show("/classes"));
});

Deno.test("escapes every field of a database and its history", async () => {
  fleet();
  assertHarmless(await show("/databases/shop/orders", poisoned(sampleDetail())));
  assertHarmless(await show(`/databases/${encodeURIComponent(EVIL)}/x`, null));
});

Deno.test("the chart links each state to the filtered list, and an opened state counts its nested states", async () => {
  fleet(
    ["Drifted.spec.updating", "Drifted.spec.reported", "Drifted.unhealthy"].map((detail) =>
      sampleRow({ uid: detail, state: "Drifted", detail })
    ),
  );
  for (const state of TOP_STATES) assertStringIncludes(await show("/chart"), `href="/?state=${state}"`);
  assertStringIncludes(await show("/chart?state=Drifted"), '"2 databases in Drifted.spec"');
  assertStringIncludes(await show("/?state=Drifted&detail=Drifted.spec"), "2 of 3");
});

Deno.test("the list calls a suspended resource by the name of its state", async () => {
  const synced = { status: "False", reason: "InvalidSpec" } as const;
  fleet([
    sampleRow({ state: "Pending", detail: "Pending.suspended", ready: "False", attention: true, synced }),
  ]);
  assertStringIncludes(await show("/"), "Pending (suspended)");
});

Deno.test("a choice that has its own diagram counts and highlights the states drawn there", async () => {
  const row = sampleRow({ state: "Deleting", detail: "Deleting.blocked" });
  fleet([row]);
  assertStringIncludes(await show("/chart?state=Deleting"), '"1 database in Deleting.present"');
  assertStringIncludes(await show("/chart?state=Deleting.present"), '"1 database in Deleting.blocked"');
  assertStringIncludes(
    await show("/databases/shop/orders?state=Deleting", sampleDetail(row)),
    'data-state="Deleting.present" class="active"',
  );
});

Deno.test("the transfer's diagram counts, lists and highlights its steps, whichever state runs it", async () => {
  const rows = (["Creating", "Available"] as const).map((state) =>
    sampleRow({ uid: state, state, detail: `${state}.transferring.filling` })
  );
  fleet([...rows, sampleRow()]);
  assertStringIncludes(await show("/chart?state=Available"), '"1 database in Available.transferring"');
  const html = await show("/chart?state=transfer");
  assertStringIncludes(html, '"2 databases in transfer.filling"');
  assertStringIncludes(html, 'href="/?detail=transfer.filling"');
  assertStringIncludes(await show("/?detail=transfer.filling"), "2 of 3");
  for (
    const [diagram, active] of [["Available", "Available.transferring"], ["transfer", "transfer.filling"]]
  ) {
    const page = await show(`/databases/shop/orders?state=${diagram}`, sampleDetail(rows[1]!));
    assertEquals(page.match(/data-state="[^"]*" class="active"/g), [`data-state="${active}" class="active"`]);
  }
});

Deno.test("the database view shows the active state, fields, conditions, next action and history", async () => {
  fleet();
  const row = sampleRow({ state: "Drifted", detail: "Drifted.spec.updating" });
  const html = await show("/databases/shop/orders", sampleDetail(row));
  const active = /(?<=data-state=")[\w.]+(?=" class="active")/g;
  assertEquals(html.match(active), ["Drifted"]);
  assertEquals((await show("/databases/shop/orders?state=Drifted.spec", sampleDetail(row))).match(active), [
    "Drifted.spec.updating",
  ]);
  for (
    const text of [
      "sizeGb is 20 and is being changed to 40",
      "status update pending",
      "in 42 s",
      ">9 s<",
      "differs",
      "Rate exceeded",
    ]
  ) {
    assertStringIncludes(html, text);
  }
  for (const { n, from, to } of sampleHistory()) {
    if (from !== to) assertStringIncludes(html, `data-step="${n}"`);
  }
});

/** Returns what the API says about the first resource. */
function detailIn({ world, history }: Pick<BackupRig, "world" | "history">): DatabaseDetail {
  const [runner] = world.processes[0]!.operator.supervisor.runners;
  return detailOf(runner!, history.of(runner!.object.metadata.uid)!.toJSON(), world.clock);
}

backupTest("no step of a scheduled backup or its trial looks like a problem", {}, async (rig) => {
  const details: DatabaseDetail[] = [];
  // Each step writes its phase to the status.
  rig.world.cluster.fault = ({ verb }) => {
    if (verb === "patchStatus" && rig.status().internal?.wasReady) details.push(detailIn(rig));
  };
  await rig.createWithBackup();
  const commits = details.filter(({ activeState }) => activeState.endsWith(".committing"));
  assertEquals(
    new Set(commits.map(({ transfers }) => transfers![0]!.kind)),
    new Set(["ScheduledBackup", "Trial"]),
  );
  for (const detail of details) {
    fleet([detail.row]);
    const html = await show("/databases/default/orders", detail);
    assertEquals(html.match(/panel lead|class="False"|no-return/g), null, detail.activeState);
  }
});

backupTest("a restore's page gives its progress once, in the transfer's panel", {}, async (rig) => {
  requestTransfer(rig.transfers, "orders", {
    kind: "Restore",
    point: `backup/${await rig.createWithBackup()}`,
  });
  await rig.world.waitFor(() => rig.status().transfer?.phase === "Filling");
  const detail = detailIn(rig);
  fleet([detail.row]);
  const html = await show("/databases/default/orders", detail);
  assertEquals(html.split(detail.transfers![0]!.message!).length - 1, 1);
  assertEquals(html.match(/panel lead|no-return/g), ["no-return"]);
});

Deno.test("the chart shows a crashed actor before the status does", async () => {
  fleet();
  const html = await show("/databases/shop/orders", { ...sampleDetail(sampleRow()), actor: "crashed" });
  assertStringIncludes(html, 'class="active down"');
});

lossTest("a lost database's page gives the cause once, and claims no field to be in sync", async (rig) => {
  await rig.runTransfer({ kind: "Backup" });
  await rig.lose();
  const detail = detailIn(rig);
  fleet([detail.row]);
  const html = await show("/databases/default/orders", detail);
  assertNotMatch(html, /panel transfer|database found/);
  const cause = renderToString(h(Fragment, {}, detail.row.message.slice(0, 80)));
  assertEquals([html.split(cause).length - 1, html.includes("in sync"), html.includes("last seen")], [
    1,
    false,
    true,
  ]);
});

lossTest("the list shows the last backup, and warns if the next one fails", async (rig) => {
  rig.bucket.fault = "down";
  await rig.passTime(DAY);
  fleet(fleetRows(rig.process.operator, rig.world.clock));
  const html = await show("/");
  assertEquals(/class="last-backup"><time datetime="(.*?)"/i.exec(html)![1], rig.status().lastBackupAt);
  assertEquals(model.overview.value!.problems.map(({ level }) => level.key), ["warning"]);
});

Deno.test("no page claims that a database lacks a backup if the operator takes none, as on RDS", () =>
  inWorld({}, async (world) => {
    world.start();
    await provision(world, "orders");
    const rows = fleetRows(world.processes[0]!.operator, world.clock);
    fleet(rows);
    for (const html of [await show("/"), await show("/databases/default/orders", sampleDetail(rows[0]))]) {
      assertStringIncludes(html, 'class="last-backup"><span class="muted"');
      assertNotMatch(html, /no backup/i);
    }
  }));

Deno.test("the list warns of a database whose first backup has failed", async () => {
  fleet([sampleRow({ notBackedUp: { reason: "BackupFailed" } })]);
  assertStringIncludes(await show("/"), 'class="last-backup"><b class="warning"');
});

Deno.test("a ready class shows nothing red for a call that is repeated", async () => {
  const summary = sampleSummary([]);
  const account = {
    ...summary.accounts[0]!,
    problem: undefined,
    servers: [],
    failuresLastMinute: { busy: 1 },
  };
  fleet([], { summary: () => ({ ...summary, accounts: [account] }) });
  const html = await show("/classes");
  assertEquals([html.includes("busy 1"), html.includes("danger")], [true, false]);
});

Deno.test("every reason has a linkable help entry", async () => {
  fleet(sampleFleet(4_000));
  const html = await show("/reasons/Conflict");
  for (const reason of Object.keys(REASONS)) {
    assertStringIncludes(html, `id="reason-${reason}"`);
    assertStringIncludes(html, `href="/reasons/${reason}"`);
  }
  assertEquals(html.match(/class="panel entry selected"/g)?.length, 1);
  assertStringIncludes(html, 'href="/?reason=DeletionProtected"');
  assert(!html.includes("`"), "backticks are rendered as code");
  assertStringIncludes(await show("/reasons/Nosuch"), '<p class="danger">');
});

Deno.test("an unknown reason has no link to the help", async () => {
  fleet();
  const detail = sampleDetail();
  const conditions = detail.conditions.map((each) => ({ ...each, reason: "constructor" }));
  assertNotMatch(await show("/databases/shop/orders", { ...detail, conditions }), /\/reasons\/constructor/);
});

Deno.test("never inserts a shell-unsafe name into a command", () => {
  const meaning = REASON_MEANINGS.DeleteFailed;
  assertEquals(
    commandsFor(meaning, { namespace: "a", name: "b" }),
    ['kubectl -n a annotate edb b --field-manager=edb db.my.domain/abandon="$(kubectl -n a get edb b -o jsonpath={.metadata.uid})"'],
  );
  for (const name of ["$(reboot)", "a b", "-o", "A", ""]) {
    assertEquals(commandsFor(meaning, { namespace: "a", name }), meaning.commands);
  }
});

Deno.test("no command guesses a value or lifts a safeguard", () => {
  const harmless = /^kubectl edit |\/(reconcile|abandon)=|'{"spec":{"deletionPolicy":"Retain"}}'$/;
  const commands = Object.values(REASON_MEANINGS).flatMap((meaning) => commandsFor(meaning));
  assertEquals(commands.filter((command) => !harmless.test(command)), []);
});

Deno.test("the first advice for an orphan is to apply its manifest", async () => {
  fleet();
  assertMatch(await show("/"), /is gone\. Apply its manifest again/);
});

Deno.test("a command keeps a namespace and a name that contain the example's words", () => {
  const words = ["db", "orders", "orders-prod", "eu-orders", "kubectl", "edb"];
  for (const namespace of words) {
    for (const name of words) {
      const [command] = commandsFor(REASON_MEANINGS.DeleteFailed, { namespace, name });
      assertStringIncludes(command!, `kubectl -n ${namespace} annotate edb ${name} --`);
      assertStringIncludes(command!, `$(kubectl -n ${namespace} get edb ${name} -o`);
    }
  }
});

Deno.test("the dashboard shows a replaced database and its copies", async () => {
  const row = sampleRow({ replaced: { providerId: "db-lost", at: new Date(NOW).toISOString() } });
  fleet([row]);
  assertStringIncludes(await show("/"), "Replaced");
  const html = await show(databasePath(row.namespace, row.name), {
    ...sampleDetail(row, NOW),
    copies: ["db-copy"],
  });
  for (const id of ["db-lost", "db-copy"]) assertStringIncludes(html, id);
});

Deno.test("a missing database's page offers the newest usable restore point, and never Recreate", async () => {
  const row = sampleRow({ state: "Drifted", ready: "False", reason: "ExternalMissing" });
  fleet([row]);
  const commandsOf = async (detail: DatabaseDetail) =>
    [...(await show("/databases/shop/orders", detail)).matchAll(/<pre><code>(.*?)</g)].map(([, text]) =>
      text
    );
  const detail = sampleDetail(row);
  assertEquals(await commandsOf(detail), [detail.restorePoints!.items[1]!.command]);
  assertEquals(await commandsOf({ ...detail, restorePoints: { total: 0, items: [] } }), []);

  const lost = { ...row, reason: "AwaitingRecovery" } as const;
  fleet([lost]);
  assertEquals(await commandsOf(sampleDetail(lost)), [detail.restorePoints!.items[1]!.command]);
});

Deno.test("a drifted database shows its Synced message as the problem, and can be found by it", async () => {
  const synced = { status: "False", reason: "DriftReported", message: "synced-message" } as const;
  fleet([sampleRow({ state: "Drifted", attention: true, message: "ready-message", synced })]);
  const page = await show("/?q=synced-mess");
  const [attentionPanel = "", table = ""] = page.split('role="table"');
  for (const html of [attentionPanel, table]) {
    assertStringIncludes(html, "synced-message");
    assert(!html.includes("ready-message"));
  }
});

// deno-lint-ignore no-control-regex
const UNSAFE = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/;
const TEXTS = ["\u202egnp.exe", "\ufeff", "\u009b31m", "a\nb", "\u0000", "\u2066x\u2069"];

Deno.test("escapes invisible and bidirectional characters in the dashboard, conditions and validation errors", () => {
  for (const text of TEXTS) {
    const invalid = validateSpec({ engine: text, version: "1", sizeGb: 1 });
    const outputs = [displayText(text), quote(text), oneLine(text), invalid.ok ? "" : invalid.message];
    for (const output of outputs) assertNotMatch(output, UNSAFE, JSON.stringify(text));
    assertEquals(JSON.parse(escapeUnsafe(JSON.stringify(text))), text);
  }
  assertEquals(withoutUnsafe("a\r\n\u202eb"), "a b");
});

Deno.test("only a running leader shows an all-clear or reports a resource as missing", async () => {
  for (const phase of ["standby", "starting", "stopping", "leading"] as const) {
    fleet([], {
      summary: () => ({ ...sampleSummary([]), orphans: 0, accounts: [], phase }),
      orphans: () => [],
    });
    const claims = [
      /attention healthy/.test(await show("/")),
      /not found/.test(await show(databasePath("a", "b"), null)),
      /No class exists/.test(await show("/classes")),
      /Databases by state/.test(await show("/chart")),
    ];
    assertEquals(claims, claims.map(() => phase === "leading"), phase);
  }
});

Deno.test("a copy is listed under its source, but not under a later database of that name", async () => {
  const copy = (name: string, providerId: string) =>
    sampleRow({ uid: name, name, source: { namespace: "shop", name: "orders", providerId } });
  fleet([copy("a", "db-1"), copy("b", "db-0"), sampleRow({ providerId: "db-1" })]);
  await show("/");
  assertEquals(model.overview.value?.list.items.map(({ name }) => name), ["b", "orders", "a"]);
});
