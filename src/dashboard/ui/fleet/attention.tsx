/** The panel that lists every problem of classes and databases, worst first. @module */
import type { JSX } from "preact";
import type { FleetRow, FleetSummary, OrphanRow } from "../../server/api/types.ts";
import { rowCondition } from "../../server/fleet.ts";
import { throttling } from "../classes/api_usage.tsx";
import { conditionHealth, HEALTH, type Health, isProblem } from "../health.ts";
import { Icon } from "../icons.tsx";
import { Link } from "../link.tsx";
import { now } from "../live/model.ts";
import { LongList } from "../long_list.tsx";
import { helpFor } from "../reasons/help.tsx";
import { databasePath, reasonPath } from "../route.ts";
import { plural, relative } from "../text/format.ts";
import { displayText } from "../text/safe.ts";
import { formatFilter } from "./query.ts";

/** Props of {@linkcode Attention}. */
export interface AttentionProps {
  readonly rows: readonly FleetRow[];
  readonly orphans: readonly OrphanRow[];
  readonly summary: FleetSummary;
}

interface Problem {
  readonly level: Health | typeof CLASS_DOWN;
  readonly reason: string;
  readonly subject: string;
  readonly href?: string;
  readonly message?: string | undefined;
  /** Set if `reason` is from a resource's condition, so that it has help and filters the list. */
  readonly isCondition?: true;
}

/** A failing class comes first, because it is often the cause of its databases' problems. */
const CLASS_DOWN = { rank: -1, label: "Class not ready", tone: "danger" } as const;

/** Groups the problems by severity and reason. */
export function Attention(props: AttentionProps): JSX.Element {
  const problems = [...problemsOf(props)].sort((a, b) => a.level.rank - b.level.rank);
  const groups = Map.groupBy(problems, ({ level, reason }) => `${level.rank} ${reason}`);
  const warnings = props.summary.accounts.flatMap((account) => account.warnings).length;
  const healthy = problems.length === 0;
  return (
    <section class={`panel attention ${healthy ? "healthy" : ""}`} aria-labelledby="attention-heading">
      <h2 id="attention-heading">
        <Icon name={healthy ? "check" : "warning"} />
        {healthy ? "No action needed" : "Needs attention"}
        {warnings > 0 && <Link href="/classes">{plural(warnings, "class warning")}</Link>}
      </h2>
      {[...groups].map(([key, group]) => <Group key={key} problems={group} />)}
    </section>
  );
}

function Group({ problems }: { readonly problems: readonly Problem[] }): JSX.Element {
  const { level, reason, isCondition } = problems[0]!;
  return (
    <article>
      <header>
        <h3>
          {isCondition
            ? <Link href={`/${formatFilter({ reason, attention: true })}`}>{displayText(reason)}</Link>
            : displayText(reason)}
          {problems.length > 1 && <span class="number">{problems.length}</span>}
        </h3>
        <span class={`flag ${level.tone}`}>{level.label}</span>
        {isCondition && helpFor(reason) && (
          <Link href={reasonPath(reason)} label={`${reason}: what to do`}>What to do</Link>
        )}
      </header>
      <LongList items={problems} first={problems.length > 3 ? 2 : 3}>
        {({ subject, href, message }) => (
          <li key={subject}>
            {href ? <Link href={href}>{displayText(subject)}</Link> : <code>{displayText(subject)}</code>}
            <p>{displayText(message)}</p>
          </li>
        )}
      </LongList>
    </article>
  );
}

function* problemsOf({ rows, orphans, summary }: AttentionProps): Iterable<Problem> {
  const level = HEALTH.warning;
  for (const account of summary.accounts) {
    const about = { level, subject: account.class, href: "/classes" };
    if (account.problem) yield { ...about, ...account.problem, level: CLASS_DOWN };
    const message = throttling(account);
    if (message) yield { ...about, reason: "Throttled", message };
    if (account.blockedPurges > 0) {
      const message = `The operator cannot purge ${plural(account.blockedPurges, "deleted database")}.`;
      yield { ...about, reason: "PurgeBlocked", message };
    }
  }
  for (const row of rows) {
    const { namespace, name, overQuota, replaced } = row;
    const health = conditionHealth(row);
    if (!isProblem(health) && !replaced) continue;
    const about = { subject: `${namespace}/${name}`, href: databasePath(namespace, name) };
    const shown = rowCondition(row);
    if (isProblem(health)) yield { ...about, ...shown, level: health, isCondition: true };
    if (overQuota && overQuota !== shown) yield { ...about, ...overQuota, level, isCondition: true };
    if (replaced) {
      const message = `Went missing, and was replaced without its data ${relative(replaced.at, now.value)}.`;
      yield { ...about, level: HEALTH.replaced, reason: "Data lost", message };
    }
  }
  const advice = "Delete it at the provider, or adopt it with spec.providerId.";
  for (const { providerId, engine, version, sizeGb, state, namespace, name } of orphans) {
    const message =
      `${engine} ${version}, ${sizeGb}Gi, ${state}. Its resource ${namespace}/${name} is gone. ${advice}`;
    yield { level, reason: "Orphans", subject: providerId, message };
  }
  // The count is live, while the list is polled.
  if (summary.orphans > orphans.length) {
    const subject = plural(summary.orphans - orphans.length, "database");
    yield { level, reason: "Orphans", subject, message: "The details have not been loaded yet." };
  }
}
