/** The view of classes: their health, their servers and the databases that outlived a resource. @module */
import type { JSX } from "preact";
import type { AccountSummary } from "../../model/responses.ts";
import { compare } from "../../model/fleet.ts";
import { formatFilter } from "../../model/query.ts";
import { Link } from "../link.tsx";
import { kept, summary } from "../live/model.ts";
import { LongList } from "../long_list.tsx";
import { plural } from "../text/format.ts";
import { displayText } from "../text/safe.ts";
import { Countdown } from "../timestamps.tsx";
import { ApiUsage, throttling } from "./api_usage.tsx";

/** The view at `/classes`. Failing classes come first. */
export function ClassesView(): JSX.Element {
  const accounts = summary.value?.accounts
    .toSorted((a, b) => Number(!a.problem) - Number(!b.problem) || compare(a.class, b.class));
  return (
    <>
      <div class="view-header">
        <h1 tabIndex={-1}>Classes</h1>
        {accounts?.length === 0 && <p>No class exists. Create an ExternalDatabaseClass.</p>}
      </div>
      {accounts?.map((account) => <Class key={account.class} account={account} />)}
    </>
  );
}

function Class({ account }: { readonly account: AccountSummary }): JSX.Element {
  const { class: name, isDefault, provider, identity, problem, warnings, backups, servers } = account;
  return (
    <article class="panel class">
      <header>
        <h2>{displayText(name)}</h2>
        <span class={`flag ${problem ? "danger" : "success"}`}>
          {displayText(problem?.reason ?? "Ready")}
        </span>
        {isDefault && <span class="flag">default</span>}
        <span class="muted">{displayText([...new Set([provider, identity || provider])].join(" · "))}</span>
        <Link href={`/${formatFilter({ class: name })}`}>
          {plural(summary.value?.classes[name] ?? 0, "database")}
        </Link>
      </header>
      {problem && <p class="note danger">{displayText(problem.message)}</p>}
      {[throttling(account), ...warnings].map((text) =>
        text && <p key={text} class="note warning">{displayText(text)}</p>
      )}
      {backups && <p class="note">{displayText(backups)}</p>}
      <div class="parts">
        {servers.length > 0 && (
          <section class="servers">
            <h3>Servers</h3>
            <LongList items={servers.toSorted((a, b) => Number(!a.message) - Number(!b.message))} first={8}>
              {({ address, version, reachable, databases, message }) => (
                <li key={address}>
                  <code>{displayText(address)}</code>
                  <span class={reachable ? "muted" : "danger"}>
                    {reachable ? "Reachable" : "Unreachable"}
                  </span>
                  <p class="muted">
                    {joined(version, databases !== undefined && plural(databases, "database"), message)}
                  </p>
                </li>
              )}
            </LongList>
          </section>
        )}
        <Kept
          title="Locked"
          hint="Apply the resource again to get its data back."
          account={account}
          locked
        />
        <Kept
          title="Retained"
          hint="Kept until adopted, or deleted at the provider."
          account={account}
        />
        <ApiUsage account={account} />
      </div>
    </article>
  );
}

function joined(...parts: (string | false | undefined)[]): string {
  return displayText(parts.filter(Boolean).join(" · "));
}

/** Lists kept databases, starting with the next to be purged. */
function Kept({ title, hint, account, locked = false }: {
  readonly title: string;
  readonly hint: string;
  readonly account: AccountSummary;
  readonly locked?: boolean;
}): JSX.Element {
  const { total, items } =
    kept.value?.find((group) => group.class === account.class && group.locked === locked) ??
      { total: 0, items: [] };
  const empty = kept.value === undefined || account.lastListAt === undefined
    ? "Not listed yet."
    : "None found.";
  const all = <a href={locked ? "/api/recoverable" : "/api/retained"}>Show all as JSON</a>;
  return (
    <section class={locked ? "recoverable" : "retained"}>
      <h3>{title} {total > 0 && <span class="number">{total}</span>}</h3>
      <p class="muted">{total > 0 ? hint : empty}</p>
      <LongList items={items} total={total} all={all} first={5}>
        {({ providerId, namespace, name, engine, version, sizeGb, purgeAt, purgeBlocked }) => (
          <li key={providerId}>
            <b>{displayText(`${namespace}/${name}`)}</b>
            {purgeAt && (
              <span>
                purge <Countdown at={purgeAt} />
              </span>
            )}
            <p class="muted">{displayText(`${engine} ${version} · ${sizeGb}Gi · ${providerId}`)}</p>
            {purgeBlocked && <p class="warning">{displayText(purgeBlocked)}</p>}
          </li>
        )}
      </LongList>
    </section>
  );
}
