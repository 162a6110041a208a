import { useState } from "preact/hooks";
import { Action } from "../kit/button";
import { download } from "../kit/csv";
import { Icon } from "../kit/icon";
import { Loaded, useLoad } from "../kit/load";
import { exact } from "../kit/numbers";
import { Switch } from "../kit/tabs";
import { amount, Days } from "../pages/tenants/usage-chart";
import "../pages/tenants/tenants.css";
import { api, ok, type Schema } from "./api";
import { Section } from "./section";

/** The most rows of the table. The file has all. */
const most = 10;

/** The billing periods, then this month and the twelve before it, each as the API and as people write it. */
function months(): [string, string][] {
  const now = new Date();
  const calendar = Array.from({ length: 13 }, (_, i): [string, string] => {
    const first = new Date(Date.UTC(now.getFullYear(), now.getMonth() - i));
    return [first.toISOString().slice(0, 7), first.toLocaleDateString("en", { month: "long", year: "numeric", timeZone: "UTC" })];
  });
  return [["current", "This billing period"], ["last", "Last billing period"], ...calendar];
}

function rangeOf(month: string): { period: "current" | "last" } | { month: string } {
  return month === "current" || month === "last" ? { period: month } : { month };
}

async function loadReport(month: string, by: string, signal: AbortSignal): Promise<Schema<"Usage">> {
  return (await ok(api.GET("/api/v1/usage", { params: { query: { ...rangeOf(month), by } }, signal }))) as Schema<"Usage">; // it is no CSV
}

export function Usage({ keys }: { keys: readonly Schema<"Key">[] }) {
  const [month, setMonth] = useState(months()[0]?.[0] ?? "");
  const [by, setBy] = useState("endpoint");
  const days = useLoad((signal) => loadReport(month, "day", signal), [month]);
  const parts = useLoad((signal) => loadReport(month, by, signal), [month, by]);
  const save = async () => {
    const query = { ...rangeOf(month), by: "day,endpoint,key", format: "csv" } as const;
    download(`usage-${days.data?.from.slice(0, 7) ?? month}.csv`, await ok(api.GET("/api/v1/usage", { params: { query }, parseAs: "text" })));
  };
  const controls = (
    <>
      <select aria-label="Month" onChange={(e) => setMonth(e.currentTarget.value)}>
        {months().map(([value, words]) => <option key={value} value={value}>{words}</option>)}
      </select>
      <Action run={save}><Icon name="download" />Download CSV</Action>
    </>
  );
  return (
    <Section title="Usage" controls={controls}>
      <Loaded of={days} lines={6}>
        {(report) => report.rows.length === 0 ? <p class="none">No requests in this period.</p> : (
          <>
            <Days report={report} />
            <p><small>Dates are in {report.time_zone}. {!report.complete && "Some requests may be missing or recorded late."}</small></p>
            <Switch label="Group by" options={[["endpoint", "By endpoint"], ["key", "By key"]]} value={by} onChange={setBy} />
            <Loaded of={parts}>{(p) => <Parts of={p} keys={keys} />}</Loaded>
          </>
        )}
      </Loaded>
    </Section>
  );
}

function Parts({ of: report, keys }: { of: Schema<"Usage">; keys: readonly Schema<"Key">[] }) {
  const byKey = report.by[0] === "key";
  const nameOf = (id = "") => (byKey ? keys.find((k) => k.id === id)?.name ?? (id || "no key") : id);
  const units = Object.keys(report.total.cost).filter((unit) => unit !== "units");
  const rows = report.rows.toSorted((a, b) => b.requests - a.requests);
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            <th>{byKey ? "Key" : "Endpoint"}</th>
            <th class="number">Requests</th><th class="number">Rejected</th><th class="number minor">Errors</th>
            {units.map((unit) => <th key={unit} class="number">{unit}</th>)}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, most).map((row) => (
            <tr key={row.of?.[0]}>
              <td>{nameOf(row.of?.[0])}</td>
              <td class="number">{exact(row.requests)}</td><td class="number">{exact(row.refused)}</td><td class="number minor">{exact(row.errors)}</td>
              {units.map((unit) => <td key={unit} class="number">{amount(row.cost[unit] ?? 0)}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > most && <p><small>Download the CSV to see {rows.length - most} more.</small></p>}
    </div>
  );
}
