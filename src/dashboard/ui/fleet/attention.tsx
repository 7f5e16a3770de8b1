/** The panel that lists every problem of classes and databases, worst first. @module */
import type { JSX } from "preact";
import type { AccountSummary, Excerpt, FleetOverview, ProblemGroup } from "../../model/responses.ts";
import type { OrphanRow } from "../../model/fleet.ts";
import { throttling } from "../classes/api_usage.tsx";
import { HEALTH, type Health } from "../../model/health.ts";
import { Icon } from "../icons.tsx";
import { Link } from "../link.tsx";
import { now, outage } from "../live/model.ts";
import { LongList } from "../long_list.tsx";
import { helpFor } from "../reasons/help.tsx";
import { databasePath, reasonPath } from "../route.ts";
import { count, plural, relative } from "../text/format.ts";
import { displayText } from "../text/safe.ts";
import { formatFilter } from "../../model/query.ts";

interface Problem {
  readonly subject: string;
  readonly href?: string;
  readonly message?: string | undefined;
}

/** The problems that share a severity and a reason. */
interface Group extends Excerpt<Problem> {
  readonly level: Health | typeof CLASS_DOWN;
  readonly reason: string;
  /** Set if `reason` is from a resource's condition, so that it has help and filters the list. */
  readonly isCondition?: boolean;
  /** A link to the problems that are not among the items. */
  readonly all?: JSX.Element;
}

/** A failing class comes first, because it is often the cause of its databases' problems. */
const CLASS_DOWN = { rank: -1, label: "Class not ready", tone: "danger" } as const;

/** Groups the problems by severity and reason. */
export function Attention({ overview }: { readonly overview: FleetOverview }): JSX.Element | null {
  const { summary: { accounts }, problems, orphans } = overview;
  const groups = [...classGroups(accounts), ...problems.map(resourceGroup), orphanGroup(orphans)]
    .filter(({ total }) => total > 0).sort((a, b) => a.level.rank - b.level.rank);
  const warnings = accounts.flatMap((account) => account.warnings).length;
  const healthy = groups.length === 0;
  if (healthy && outage.value) return null;
  return (
    <section class={`panel attention ${healthy ? "healthy" : ""}`} aria-labelledby="attention-heading">
      <h2 id="attention-heading">
        <Icon name={healthy ? "check" : "warning"} />
        {healthy ? "No action needed" : "Needs attention"}
        {warnings > 0 && <Link href="/classes">{plural(warnings, "class warning")}</Link>}
      </h2>
      {groups.map((group) => (
        <Problems key={`${group.level.rank} ${group.reason} ${group.isCondition}`} {...group} />
      ))}
    </section>
  );
}

function Problems({ level, reason, isCondition, total, items, all }: Group): JSX.Element {
  return (
    <article>
      <header>
        <h3>
          {isCondition
            ? <Link href={`/${formatFilter({ reason, attention: true })}`}>{displayText(reason)}</Link>
            : displayText(reason)}
          {total > 1 && <span class="number">{total}</span>}
        </h3>
        <span class={`flag ${level.tone}`}>{level.label}</span>
        {isCondition && helpFor(reason) && (
          <Link href={reasonPath(reason)} label={`${reason}: what to do`}>What to do</Link>
        )}
      </header>
      <LongList items={items} total={total} all={all} first={total > 3 ? 2 : 3}>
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

function classGroups(accounts: readonly AccountSummary[]): Group[] {
  const groups = Map.groupBy(classProblems(accounts), ({ level, reason }) => `${level.rank} ${reason}`);
  return [...groups.values()].map((items) => ({ ...items[0]!, total: items.length, items }));
}

function* classProblems(
  accounts: readonly AccountSummary[],
): Iterable<Problem & Pick<Group, "level" | "reason">> {
  for (const account of accounts) {
    const about = { level: HEALTH.warning, subject: account.class, href: "/classes" };
    if (account.problem) yield { ...about, ...account.problem, level: CLASS_DOWN };
    const message = throttling(account);
    if (message) yield { ...about, reason: "Throttled", message };
    if (account.blockedPurges > 0) {
      const message = `The operator cannot purge ${plural(account.blockedPurges, "deleted database")}.`;
      yield { ...about, reason: "PurgeBlocked", message };
    }
  }
}

function resourceGroup({ level, reason, total, items }: ProblemGroup): Group {
  const isCondition = level.rank !== HEALTH.replaced.rank;
  const filter = formatFilter({ reason: isCondition ? reason : undefined, attention: true });
  return {
    level,
    reason,
    isCondition,
    total,
    items: items.map(({ namespace, name, message, replacedAt }) => ({
      subject: `${namespace}/${name}`,
      href: databasePath(namespace, name),
      message: isCondition
        ? message
        : `Went missing, and was replaced without its data ${relative(replacedAt, now.value)}.`,
    })),
    all: <Link href={`/${filter}`}>Show all {count(total)} in the list below</Link>,
  };
}

function orphanGroup({ total, items }: Excerpt<OrphanRow>): Group {
  const advice = "Apply its manifest again, or adopt the database with spec.providerId.";
  return {
    level: HEALTH.warning,
    reason: "Orphans",
    total,
    items: items.map(({ providerId, engine, version, sizeGb, state, namespace, name }) => ({
      subject: providerId,
      message:
        `${engine} ${version}, ${sizeGb}Gi, ${state}. Its resource ${namespace}/${name} is gone. ${advice}`,
    })),
    all: <a href="/api/orphans">Show all {count(total)} as JSON</a>,
  };
}
