import { liveQuery, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { measuredWords, spanOf, stepTimes } from "../../api/history";
import { Chart, Loaded, Panel, short, Switch, useLoad, type Series } from "../../kit";
import { useMarks } from "../audit/marks";
import { stepWords } from "../requests/over";

type History = Schema<"TenantHistory">;

/** A tenant's requests over time, by route or by node. */
export function Traffic({ tenant }: { tenant: string }) {
  const range = useRange();
  const [{ by = "route" }, setQuery] = useQuery();
  const history = useLoad(async (signal) => {
    const { seconds } = await ok(api.GET("/api/v1/live", { params: { query: { ...liveQuery(range), top: 1 } }, signal }));
    const h = await ok(api.GET("/api/v1/tenants/{id}/history", { params: { path: { id: tenant }, query: { window: spanOf(range, seconds), by } }, signal }));
    const times = stepTimes(range, seconds, h.step_seconds);
    return { times, series: lines(h, times), per: `per ${stepWords(h.step_seconds)}`, within: measuredWords(range, seconds) };
  }, [tenant, range, by], { every: 10_000 });
  const marks = useMarks(tenant);
  const controls = (
    <Switch label="Requests by" options={[["route", "by route"], ["node", "by node"]]} value={by}
      onChange={(name) => setQuery({ by: name === "route" ? undefined : name })} />
  );
  return (
    <Loaded of={history} lines={6}>
      {({ times, series, per, within }) => series.length > 0 && times.length > 0 ? (
        <Chart label="Requests" unit={`${per}, ${within}`} controls={controls} times={times} marks={marks} series={series} />
      ) : (
        <Panel title="Requests">
          <p class="tenant-quiet">There is no chart for this time: each node keeps figures of up to 200 tenants, for up to 24 hours.</p>
        </Panel>
      )}
    </Loaded>
  );
}

/** The number of routes or nodes with a line of their own. The rest share one. */
const most = 4;

/** Requests by step. The API omits steps without traffic. */
function lines(h: History, times: readonly number[]): Series[] {
  const step = h.step_seconds;
  const start = times[0] ?? 0;
  const counts = (items: History["items"], count: (s: History["items"][number]["steps"][number]) => number) => {
    const values = new Array<number>(times.length).fill(0);
    for (const item of items) for (const s of item.steps) {
      const at = (Date.parse(s.time) / 1000 - start) / step;
      if (at in values) values[at] = (values[at] ?? 0) + count(s);
    }
    return values;
  };
  const series: Series[] = h.items.slice(0, most).sort((a, b) => a.name.localeCompare(b.name)).map((item) => ({ label: item.name, values: counts([item], (s) => s.requests), area: h.items.length === 1 }));
  if (h.items.length > most) series.push({ label: `${short(h.items.length - most)} others`, values: counts(h.items.slice(most), (s) => s.requests) });
  const limited = counts(h.items, (s) => s.limited);
  if (limited.some((n) => n > 0)) series.push({ label: "rate limited", values: limited, color: "bad" });
  return series;
}
