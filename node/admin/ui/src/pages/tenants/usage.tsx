import { useId, useMemo } from "preact/hooks";
import { useQuery } from "../../address";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { Action, bytes, Choice, download, exact, Icon, Loaded, Name, Switch, useLoad } from "../../kit";
import { amount, costTitle, dates, Days } from "./usage-chart";

type Report = Schema<"UsageReport">;
type Sums = Schema<"UsageSums">;

const dimensions = [["", "endpoint"], ["route", "route"], ["key", "API key"], ["model", "model"], ["day", "day"]] as const;

/** The rows that the table shows. The file has all. */
const most = 50;

/** This month, those before it that are kept by default, and any other range. */
function periods(now = new Date()): [string, string][] {
  const months = Array.from({ length: 24 }, (_, i): [string, string] => {
    const first = new Date(Date.UTC(now.getFullYear(), now.getMonth() - 1 - i));
    return [first.toISOString().slice(0, 7), first.toLocaleDateString("en", { month: "long", year: "numeric", timeZone: "UTC" })];
  });
  return [["", "This month"], ["dates", "Custom dates"], ["current", "Current billing period"], ["last", "Last billing period"], ...months];
}

/** The parameters for a month or a billing period. */
function rangeOf(period: string): { period: "current" | "last" } | { month: string } {
  return period === "current" || period === "last" ? { period } : { month: period };
}

/** The day after a date. People name the last day of a range, and the API the first one after it. */
function dayAfter(date: string): string {
  const next = new Date(Date.parse(date) + 86_400_000);
  return Number.isNaN(next.getTime()) ? date : next.toISOString().slice(0, 10);
}

/** The API's fault of a range, in the words of the fields. */
function rangeError(error: Error | undefined): Error | undefined {
  const detail = error instanceof ApiError ? error.faults[0]?.detail : undefined;
  if (detail?.startsWith("must be after from")) return new ApiError(422, "Invalid period", "“Last day” is before “First day”.");
  if (detail === "is in the future") return new ApiError(422, "Invalid period", "“First day” is in the future.");
  return error;
}

/** What a tenant has used in a month or between two dates, as invoices need it. */
export function UsageReport({ tenant }: { tenant: string }) {
  const [{ period = "", first, last, per = "endpoint" }, setQuery] = useQuery();
  const options = periods();
  const query = useMemo(() => ({
    tenant,
    by: per,
    ...(period === "dates" ? { ...(first && { from: first }), ...(last && { to: dayAfter(last) }) } : period && rangeOf(period)),
  }), [tenant, period, first, last, per]);
  const usage = useLoad(async (signal) => {
    const get = async (by: string) => await ok(api.GET("/api/v1/usage/report", { params: { query: { ...query, by } }, signal })) as Report;
    const days = await get("day");
    return { query, days, table: query.by === "day" ? days : await get(query.by) };
  }, [query], { every: 60_000 });
  const save = async (of: typeof query, r: Report) => {
    const text = await ok(api.GET("/api/v1/usage/report", { params: { query: { ...of, format: "csv" } }, parseAs: "text" }));
    download(`${tenant}-usage-${r.from.slice(0, 10)}-${dates(r).at(-1) ?? ""}.csv`, text);
  };
  const shown = usage.error ? undefined : usage.data; // figures of another period would mislead
  return (
    <section class="tenant-part usage" aria-busy={usage.busy}>
      <header>
        <h2>Usage <small>{shown && `${shown.days.time_zone} · ${standing(shown.days)}`}</small></h2>
        <Switch label="Recent periods" options={[["", "This month"], [options[4]?.[0] ?? "", "Last month"]]} value={period}
          onChange={(month) => setQuery({ period: month })} />
        <Choice name="period" label="Period" options={options} />
        {period === "dates" && <><Day name="first" label="First day" /><Day name="last" label="Last day" /></>}
        <Choice name="per" label="Group by" options={dimensions} />
        {shown && <Action disabled={shown.query !== query} run={() => save(shown.query, shown.table)}><Icon name="download" /> Download CSV</Action>}
      </header>
      <Loaded of={{ ...usage, data: shown, error: rangeError(usage.error) }} lines={6}>
        {({ days, table }) => (
          <>
            {table.total.requests > 0 ? <><Days report={days} /><Rows report={table} /><Tokens of={table.total} /></> : <p class="tenant-quiet">No requests in this period.</p>}
            {table.late > 0 && <p class="tenant-preview">{exact(table.late)} of these requests were recorded late, after their hour had closed.</p>}
            {table.notes.map((n) => <p key={n.text} class="tenant-preview usage-note">{n.text}</p>)}
          </>
        )}
      </Loaded>
    </section>
  );
}

function standing(r: Report): string {
  return r.closed_until && Date.parse(r.closed_until) >= Date.parse(r.to) ? "period closed" : "period open";
}

function Day({ name, label }: { name: string; label: string }) {
  const [query, setQuery] = useQuery();
  const id = useId();
  return (
    <div class="filter">
      <label for={id}>{label}</label>
      <input id={id} type="date" min="1970-01-01" max="2999-12-30" value={query[name] ?? ""} onChange={(e) => {
        if (e.currentTarget.validity.valid) setQuery({ [name]: e.currentTarget.value }); // not while the year is being typed
      }} />
    </div>
  );
}

function Rows({ report: r }: { report: Report }) {
  const by = r.by[0] ?? "";
  const units = Object.keys({ ...r.total.cost, ...r.total.unbilled });
  const reserves = (["credits", "overage"] as const).flatMap((kind) => Object.keys(r.total[kind] ?? {}).map((limit) => ({ kind, limit })));
  const rows = by === "day" ? r.rows : r.rows.toSorted((a, b) => b.requests - a.requests);
  const figures = (s: Sums) => (
    <>
      <td class="number">{exact(s.requests)}</td>
      <td class="number minor">{exact(s.refused)}</td>
      <td class="number minor">{exact(s.errors)}</td>
      <td class="number minor">{bytes(s.bytes_in)}</td>
      <td class="number minor">{bytes(s.bytes_out)}</td>
      {units.map((unit) => <td key={unit} class="number"><Cost of={s} unit={unit} /></td>)}
      {reserves.map(({ kind, limit }) => <td key={`${kind} ${limit}`} class="number">{amount(s[kind]?.[limit] ?? 0)}</td>)}
    </>
  );
  return (
    <div class="tenant-scroll" tabIndex={0} role="region" aria-label={`Usage per ${by}`}>
      <table class="tenant-lines">
        <thead>
          <tr>
            <th scope="col" class="usage-of">{by === "key" ? "API key" : by}</th>
            <th scope="col" class="number">Requests</th>
            {["Rejected", "Errors", "Received", "Sent"].map((title) => <th key={title} scope="col" class="number minor">{title}</th>)}
            {units.map((unit) => <th key={unit} scope="col" class="number">{costTitle(unit)}</th>)}
            {reserves.map(({ kind, limit }) => <th key={`${kind} ${limit}`} scope="col" class="number">{kind === "credits" ? "Credits" : "Overage"} of {limit}</th>)}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, most).map((row) => (
            <tr key={row.of?.[0]}><td>{row.of?.[0] ? <Name>{row.of[0]}</Name> : <small>{by === "model" ? "no model" : "no key"}</small>}</td>{figures(row)}</tr>
          ))}
          {rows.length > most && <tr><td colSpan={6 + units.length + reserves.length}><small>Download the CSV to see {exact(rows.length - most)} more rows.</small></td></tr>}
        </tbody>
        <tfoot><tr><td>Total</td>{figures(r.total)}</tr></tfoot>
      </table>
    </div>
  );
}

/** A cost, with the part of it that is estimated, and with what only the limits were charged. */
function Cost({ of: s, unit }: { of: Sums; unit: string }) {
  const estimated = s.estimated?.[unit];
  const unbilled = s.unbilled?.[unit];
  return (
    <>
      {amount(s.cost[unit] ?? 0)}
      {estimated ? <small class="below" title="These responses reported no cost.">{amount(estimated)} estimated</small> : null}
      {unbilled ? <small class="below" title="The cost of requests that were not served.">+ {amount(unbilled)} not billed</small> : null}
    </>
  );
}

const tokenKinds = [["input", "Input"], ["cache_read", "Cache read"], ["cache_write", "Cache write"], ["output", "Output"]] as const;

/** The tokens of language models. */
function Tokens({ of: { tokens = {} } }: { of: Sums }) {
  if (Object.keys(tokens).length === 0) return null;
  return (
    <div class="tenant-scroll usage-tokens" tabIndex={0} role="region" aria-label="Tokens by model">
      <table class="tenant-lines">
        <thead><tr><th scope="col">Tokens by model</th>{tokenKinds.map(([kind, title]) => <th key={kind} scope="col" class="number">{title}</th>)}</tr></thead>
        <tbody>
          {Object.entries(tokens).map(([model, counts]) => (
            <tr key={model}>
              <td>{model ? <Name>{model}</Name> : <small>unknown</small>}</td>
              {tokenKinds.map(([kind]) => <td key={kind} class="number">{exact(counts[kind])}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
