import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { renderToString } from "preact-render-to-string";
import { App } from "../../../../src/dashboard/ui/app.tsx";
import { commandsFor } from "../../../../src/dashboard/ui/reasons/help.tsx";
import { databasePath, parseRoute } from "../../../../src/dashboard/ui/route.ts";
import { allDiagrams } from "../../../../src/dashboard/chart/layout.ts";
import type { DatabaseDetail } from "../../../../src/dashboard/server/api/types.ts";
import { REASON_MEANINGS } from "../../../../src/statechart/conditions/reasons.ts";
import { REASONS, TOP_STATES } from "../../../../src/statechart/vocabulary.ts";
import { sampleDetail, sampleHistory } from "./sample_database.ts";
import { NOW, sampleFleet, sampleKept, sampleOrphans, sampleRow, sampleSummary } from "./samples.ts";
import { validateSpec } from "../../../../src/api/validate.ts";
import { escapeUnsafe, quote, withoutUnsafe } from "../../../../src/util/text.ts";
import { displayText } from "../../../../src/dashboard/ui/text/safe.ts";
import * as model from "../../../../src/dashboard/ui/live/model.ts";
import { oneLine } from "../../../../src/statechart/conditions/condition.ts";

const chart = allDiagrams();

function show(path: string, detail?: DatabaseDetail | null): string {
  const { pathname, search } = new URL(path, "http://localhost");
  model.route.value = parseRoute(pathname);
  model.search.value = search;
  model.now.value = NOW;
  model.chart.value = { state: "loaded", value: chart };
  model.database.value = detail;
  return renderToString(<App />);
}

function fleet(rows = sampleFleet(500)): void {
  model.rows.value = rows;
  model.summary.value = sampleSummary(rows);
  model.orphans.value = sampleOrphans;
  model.search.value = "";
}

const EVIL = `"><img src=x onerror=alert(1)><script>alert(2)</script>'&\u202e`;

/** Replaces every string in `value` with an XSS payload, except timestamps, UIDs and enums. */
function poisoned<T>(value: T): T {
  if (typeof value === "string") return EVIL as T;
  if (Array.isArray(value)) return value.map(poisoned) as T;
  if (typeof value !== "object" || value === null) return value;
  const kept = new Set([
    "at",
    "retryAt",
    "readAt",
    "since",
    "createdAt",
    "nextTryAt",
    "purgeAt",
    "result",
    "kind",
    "status",
    "uid",
    "phase",
  ]);
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, kept.has(key) ? inner : poisoned(inner)]),
  ) as T;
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

Deno.test("escapes every field of rows, orphans and accounts", () => {
  const rows = sampleFleet(3).map((row, index) => ({
    ...poisoned(row),
    uid: String(index),
    attention: true,
  }));
  fleet(rows);
  model.summary.value = poisoned(sampleSummary(rows));
  model.orphans.value = poisoned(sampleOrphans);
  assertHarmless(show("/"));
  model.kept.value = { state: "loaded", value: poisoned(sampleKept()) };
  assertHarmless(show("/classes"));
});

Deno.test("escapes every field of a database and its history", () => {
  fleet();
  assertHarmless(show("/databases/shop/orders", poisoned(sampleDetail())));
  assertHarmless(show(`/databases/${encodeURIComponent(EVIL)}/x`, null));
});

Deno.test("the overview shows problems before the list and renders only visible rows", () => {
  fleet(sampleFleet(10_000));
  const html = show("/");
  assertStringIncludes(html, "10,000 databases");
  assertMatch(html, /attention-heading.*role="table"/s);
  assertStringIncludes(html, "DeletionProtected");
  assertStringIncludes(html, "18 s");
  assertStringIncludes(html, 'aria-rowcount="10001"');
  const drawn = html.match(/role="row"/g)?.length ?? 0;
  assert(drawn > 10 && drawn < 100, `${drawn} rows`);
});

Deno.test("the chart links each state to the filtered database list", () => {
  fleet(sampleFleet(2_000));
  const html = show("/chart");
  for (const state of TOP_STATES) assertStringIncludes(html, `href="/?state=${state}"`);
  assertStringIncludes(html, 'href="?state=Deleting"');
});

Deno.test("an opened state counts and lists the databases in its nested states", () => {
  fleet(
    ["Drifted.spec.updating", "Drifted.spec.reported", "Drifted.unhealthy"].map((detail) =>
      sampleRow({ uid: detail, state: "Drifted", detail })
    ),
  );
  assertStringIncludes(show("/chart?state=Drifted"), '"2 databases in Drifted.spec"');
  assertStringIncludes(show("/?state=Drifted&detail=Drifted.spec"), "2 of 3");
});

Deno.test("a choice that has its own diagram counts and highlights the states drawn there", () => {
  const row = sampleRow({ state: "Deleting", detail: "Deleting.blocked" });
  fleet([row]);
  assertStringIncludes(show("/chart?state=Deleting"), '"1 database in Deleting.present"');
  assertStringIncludes(show("/chart?state=Deleting.present"), '"1 database in Deleting.blocked"');
  assertStringIncludes(
    show("/databases/shop/orders?state=Deleting", sampleDetail(row)),
    'data-state="Deleting.present" class="active"',
  );
});

Deno.test("the database view shows the active state, fields, conditions, next action and history", () => {
  fleet();
  const row = sampleRow({ state: "Drifted", detail: "Drifted.spec.updating" });
  const html = show("/databases/shop/orders", sampleDetail(row));
  const active = /(?<=data-state=")[\w.]+(?=" class="active")/g;
  assertEquals(html.match(active), ["Drifted"]);
  assertEquals(show("/databases/shop/orders?state=Drifted.spec", sampleDetail(row)).match(active), [
    "Drifted.spec.updating",
  ]);
  for (
    const text of [
      "sizeGb is 20 and is being changed to 40",
      "status update pending",
      "in 42 s",
      "9 s ago",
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

Deno.test("every reason has a linkable help entry", () => {
  fleet(sampleFleet(4_000));
  const html = show("/reasons/Conflict");
  for (const reason of Object.keys(REASONS)) {
    assertStringIncludes(html, `id="reason-${reason}"`);
    assertStringIncludes(html, `href="/reasons/${reason}"`);
  }
  assertEquals(html.match(/class="panel entry selected"/g)?.length, 1);
  assertStringIncludes(html, 'href="/?reason=DeletionProtected"');
  assert(!html.includes("`"), "backticks are rendered as code");
  assertStringIncludes(show("/reasons/Nosuch"), '<p class="danger">');
});

Deno.test("a known reason links to its help and shows commands for the resource", () => {
  fleet();
  const detail = sampleDetail();
  const [ready] = detail.conditions;
  assert(ready);
  const conditions = [
    { ...ready, status: "False" as const, reason: "SecretConflict" },
    { ...ready, type: "Theirs", reason: "constructor" },
  ];
  const row = { ...detail.row, namespace: "team-a", name: "ledger" };
  const html = show("/databases/team-a/ledger", { ...detail, row, conditions });
  assertStringIncludes(html, 'href="/reasons/SecretConflict"');
  assertStringIncludes(html, "kubectl -n team-a patch edb ledger --type=merge");
  assertStringIncludes(html, "ledger-login");
  assert(!html.includes("/reasons/constructor"));
});

Deno.test("never inserts a shell-unsafe name into a command", () => {
  const meaning = REASON_MEANINGS.DeleteFailed;
  assertEquals(
    commandsFor(meaning, { namespace: "a", name: "b" }),
    ['kubectl -n a annotate edb b db.my.domain/abandon="$(kubectl -n a get edb b -o jsonpath={.metadata.uid})"'],
  );
  for (const name of ["$(reboot)", "a b", "-o", "A", ""]) {
    assertEquals(commandsFor(meaning, { namespace: "a", name }), meaning.commands);
  }
});

Deno.test("shows a not-found message for an unknown database or path", () => {
  fleet();
  assertStringIncludes(show("/databases/shop/none", null), "not found");
  assertStringIncludes(show("/nowhere"), "not found");
});

Deno.test("shows how long the connection has been lost", () => {
  fleet();
  model.connection.value = { state: "lost", since: NOW - 75_000 };
  assertStringIncludes(show("/"), "75 s");
  model.connection.value = { state: "live" };
});

Deno.test("the dashboard shows a replaced database and its copies", () => {
  const row = sampleRow({ replaced: { providerId: "db-lost", at: new Date(NOW).toISOString() } });
  fleet([row]);
  assertStringIncludes(show("/"), "Replaced");
  const html = show(databasePath(row.namespace, row.name), {
    ...sampleDetail(row, NOW),
    copies: ["db-copy"],
  });
  for (const id of ["db-lost", "db-copy"]) assertStringIncludes(html, id);
});

Deno.test("a drifted database shows its Synced message as the problem, and can be found by it", () => {
  const synced = { status: "False", reason: "DriftReported", message: "synced-message" } as const;
  fleet([sampleRow({ state: "Drifted", attention: true, message: "ready-message", synced })]);
  model.search.value = "?q=synced-mess";
  const [attentionPanel = "", table = ""] = show("/").split('role="table"');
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

Deno.test("only a running leader shows an all-clear or reports a resource as missing", () => {
  fleet([]);
  model.orphans.value = [];
  for (const phase of ["standby", "starting", "stopping", "leading"] as const) {
    model.summary.value = { ...sampleSummary([]), orphans: 0, accounts: [], phase };
    const claims = [
      /attention healthy/.test(show("/")),
      /not found/.test(show(databasePath("a", "b"), null)),
      /No class exists/.test(show("/classes")),
      /Databases by state/.test(show("/chart")),
    ];
    assertEquals(claims, claims.map(() => phase === "leading"), phase);
  }
});
