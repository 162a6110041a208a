import { useState } from "preact/hooks";
import { useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, Empty, exact, Few, Icon, Loaded, short, useLoad } from "../../kit";
import { may } from "../../session";
import { BanDialog, ExceptionDialog } from "./ban";
import { InForce } from "./bans";
import { CountsChart } from "../requests/over";
import { TenantNameAndId } from "../tenants/name";
import { useRuleWords } from "./rulewords";
import { banTargets, count, dimensions, dimensionsOf, exceptionTargets, filters, filtersOf, type Kind, isHarmless, kindOf, kinds, kindWords, mostlyBad, shareOf, standsOut, type Tally } from "./words";

type Counts = Schema<"RequestCounts">;

/** How many values of a dimension are shown at first, and how many the API returns at most. */
const firstValues = 8;
const mostValues = 100;

/** Rejected requests over time, and their common properties. Each value is a filter. */
export function Traffic() {
  const [query, setQuery] = useQuery();
  const range = useRange();
  const kind = kindOf(query.kind);
  const asked = filtersOf(query);
  const key = JSON.stringify(asked);
  const by = dimensions.map((d) => d.name).join(",");
  const counts = useLoad(
    (signal) => ok(api.GET("/api/v1/requests:count", {
      params: { query: { ...(JSON.parse(key) as typeof asked), since: range.since, ...(range.until && { until: range.until }), by, order: kind, top: mostValues, health_checks: false } }, signal,
    })),
    [key, range.since, range.until, kind, by],
    { every: range.seconds > 900 ? 60_000 : 15_000 },
  );
  const [dialog, setDialog] = useState<"exception" | { targets: string[]; chosen: string[] }>();
  const bans = banTargets(asked);
  const exceptions = exceptionTargets(asked);
  const banNetworks = (data: Counts) => {
    const networks = (data.by.network ?? []).filter((n, at) => count(n, kind) > 0 && (at < firstValues || mostlyBad(n, data.total, kind)));
    const target = (n: { value: string }) => banTargets({ ...asked, address: n.value })[0] ?? n.value;
    setDialog({ targets: networks.map(target), chosen: networks.filter((n) => mostlyBad(n, data.total, kind)).map(target) });
  };
  return (
    <>
      <Loaded of={counts} lines={9}>
        {(data) => (
          <>
            <Kinds total={data.total} at={kind} />
            <Filtered />
            <Coverage counts={data} />
            {data.total.requests === 0 ? <Nothing filtered={key !== "{}"} /> : (
              <>
                {kind === "hostile" && count(data.total, kind) === 0 && <p class="none">No suspicious requests {range.within}.</p>}
                {(kind === "hostile" || kind === "attack") && data.total.passed > 0 && (
                  <p class="none">{exact(data.total.passed)} of these reached your services, because the firewall only detected them.</p>
                )}
                {kind === "invalid" && <p class="none">This includes your services' own 4xx responses, such as 404, which are rarely attacks.</p>}
                <StandOut counts={data} kind={kind} onBan={() => banNetworks(data)} />
                <Over counts={data} kind={kind} />
              </>
            )}
            <div class="dimensions">
              {dimensionsOf(kind).map((d) => <Dimension key={d.name} {...d} counts={data} kind={kind} />)}
            </div>
          </>
        )}
      </Loaded>
      {may("operator") && (bans.length > 0 || exceptions.length > 0) && (
        <div class="act">
          {bans.length > 0 && <button type="button" class="danger" onClick={() => setDialog({ targets: bans, chosen: bans.slice(0, 1) })}><Icon name="shield" /> Ban…</button>}
          {exceptions.length > 0 && <button type="button" onClick={() => setDialog("exception")}>Exempt from bans…</button>}
          <button type="button" class="quiet" onClick={() => setQuery(Object.fromEntries(filters.map(([name]) => [name, undefined])), "push")}>Clear filters</button>
        </div>
      )}
      {typeof dialog === "object" && <BanDialog {...dialog} why={why(kind, counts.data?.total)} onClose={() => setDialog(undefined)} />}
      {dialog === "exception" && <ExceptionDialog targets={exceptions} onClose={() => setDialog(undefined)} />}
      <InForce />
    </>
  );
}

function why(kind: Kind, total: Tally | undefined): string {
  return total ? `${kindWords[kind]}: ${exact(count(total, kind))} requests` : "";
}

/** How many requests were rejected for each reason. A click filters by the reason. */
function Kinds({ total, at }: { total: Tally; at: Kind }) {
  const [, setQuery] = useQuery();
  const all: readonly (readonly [Kind, string])[] = [["hostile", kindWords.hostile], ...kinds.filter(([kind]) => kind === at || count(total, kind) > 0)];
  return (
    <div class="kinds" role="group" aria-label="Request type">
      {all.map(([kind, words]) => (
        <button key={kind} type="button" aria-pressed={kind === at} onClick={() => setQuery({ kind: kind === "hostile" ? undefined : kind }, "push")}>
          <span>{words}</span> <strong>{short(count(total, kind))}</strong>
        </button>
      ))}
    </div>
  );
}

/** Says what the numbers do not include. */
function Coverage({ counts }: { counts: Counts }) {
  const notes = [
    counts.missing.length > 0 && `${counts.missing.join(", ")} did not respond.`,
    !counts.complete && `There were too many requests to count, so the numbers start at ${new Date(counts.since).toLocaleTimeString([], { hourCycle: "h23" })}.`,
    counts.sample && "The access log is not written to a file, so only a sample of recent requests is counted.",
  ].filter(Boolean);
  return notes.length > 0 ? <p class="coverage"><Badge state="warn">Incomplete</Badge> {notes.join(" ")}</p> : null;
}

function Over({ counts, kind }: { counts: Counts; kind: Kind }) {
  return (
    <CountsChart counts={counts} label="Requests" series={[
      { label: kindWords[kind], of: (t) => count(t, kind), color: isHarmless(kind) ? 2 : "bad", area: true },
      { label: "Successful", of: (t) => t.good, color: 1 },
    ]} />
  );
}

/** The filters in force. A click removes one. */
function Filtered() {
  const [query, setQuery] = useQuery();
  const href = useHref();
  const asked = filtersOf(query);
  const given = filters.filter(([name]) => asked[name]);
  if (given.length === 0) return null;
  return (
    <div class="chips" role="group" aria-label="Filters">
      {given.map(([name, words]) => (
        <button key={name} type="button" aria-label={`Remove filter ${words} ${asked[name] ?? ""}`} onClick={() => setQuery({ [name]: undefined }, "push")}>
          <small>{words}</small> <span><Value of={name} text={asked[name] ?? ""} /></span> <Icon name="close" />
        </button>
      ))}
      <a href={href("/requests", undefined, { ...asked, kind: kindOf(query.kind) })}>View requests</a>
    </div>
  );
}

/** A value of a dimension or a filter. */
function Value({ of, text }: { of: string; text: string }) {
  return of === "tenant" ? <TenantNameAndId id={text} /> : <>{text}</>;
}

function Nothing({ filtered }: { filtered: boolean }) {
  return (
    <Empty title={filtered ? "No requests match these filters" : "No requests in this time range"}>
      <p>{filtered ? "Remove a filter or choose a longer time range." : "Choose a longer time range."}</p>
    </Empty>
  );
}

/**
 * Values that most rejected requests have in common, but few good ones. A value that is already a filter stays
 * in its place, so that nobody clicks on another one by mistake.
 */
function StandOut({ counts, kind, onBan }: { counts: Counts; kind: Kind; onBan: () => void }) {
  const [query, setQuery] = useQuery();
  const found = dimensionsOf(kind).flatMap((d) => {
    const first = counts.by[d.name]?.[0];
    return first && standsOut(first, counts.total, kind) ? [{ ...d, first }] : [];
  }).slice(0, 3);
  const networks = (counts.by.network ?? []).filter((n) => mostlyBad(n, counts.total, kind));
  const together = networks.length > 1 ? networks.reduce((sum, n) => sum + shareOf(n, counts.total, kind), 0) : 0;
  if (kind === "limit") return <p class="none">These callers exceeded a rate limit, which is rarely an attack. To raise a limit, open the tenant's page.</p>;
  if (found.length === 0 && together < 0.4) return null;
  return (
    <section class="standout" aria-label="Patterns">
      <h2><Icon name="warning" /> Patterns</h2>
      {found.map(({ name, one, filter, first }) => {
        const on = query[filter] === first.value;
        return (
          <button key={name} type="button" aria-pressed={on} onClick={() => setQuery({ [filter]: on ? undefined : first.value }, "push")}>
            <small>{one}</small> <span><Value of={name} text={first.value} /></span>{" "}
            <strong>{Math.round(shareOf(first, counts.total, kind) * 100)}%</strong>
          </button>
        );
      })}
      {together >= 0.4 && may("operator") && (
        <button type="button" onClick={onBan}><Icon name="shield" /> <span>Ban {networks.length} networks</span> <strong>{Math.round(together * 100)}%</strong></button>
      )}
    </section>
  );
}

function Dimension({ name, title, filter, counts, kind }: (typeof dimensions)[number] & { counts: Counts; kind: Kind }) {
  const [query, setQuery] = useQuery();
  const words = useRuleWords(name === "rule" && (counts.by.rule ?? []).length > 0);
  const items = (counts.by[name] ?? []).filter((i) => count(i, kind) > 0);
  if (items.length === 0) return null;
  return (
    <section class={isHarmless(kind) ? "dimension harmless" : "dimension"} aria-label={title}>
      <h2>{title} <small>{kindWords[kind].toLowerCase()} · successful</small></h2>
      <Few of={items} first={firstValues} beyond={items.length === mostValues && "Add a filter to see others."}>
        {(shown) => (
          <ul>
            {shown.map((i) => (
              <li key={i.value}>
                <button type="button" aria-pressed={query[filter] === i.value} onClick={() => setQuery({ [filter]: query[filter] === i.value ? undefined : i.value }, "push")}>
                  <span class="share" style={{ width: `${Math.min(shareOf(i, counts.total, kind), 1) * 100}%` }} />
                  <span class="value" title={i.value}>{name === "rule" && words ? <>{words.get(i.value)?.message ?? "Rule"} <small>{i.value}</small></> : <Value of={name} text={i.value} />}</span>{" "}
                  <span class="count" title={`${exact(count(i, kind))} ${kindWords[kind].toLowerCase()}`}>{short(count(i, kind))}</span>{" "}
                  <span class="good" title={`${exact(i.good)} successful`}>{short(i.good)}</span>
                </button>
              </li>
            ))}
          </ul>
        )}
      </Few>
    </section>
  );
}
