import { Meter } from "../kit/badge";
import { Loaded, useLoad } from "../kit/load";
import { exact } from "../kit/numbers";
import { Time } from "../kit/time";
import { api, ok, type Schema } from "./api";
import { Section } from "./section";

type Limit = Schema<"Limit">;

const windows: Record<string, string> = { "1s": "second", "1m": "minute", "1h": "hour", "1d": "day" };

/** Windows whose count restarts at once. In the others, each use comes back by itself. */
const calendar = ["day", "week", "month"];

/** Says a window in words: per hour, per 15m. */
export function perWords(per = "1h"): string {
  return `per ${windows[per] ?? per}`;
}

function limitName(name: string): string {
  return name === "tenant" ? "Quota" : name.replace(/^route:/, "Route ");
}

export function Limits() {
  const limits = useLoad((signal) => ok(api.GET("/api/v1/limits", { signal })), [], { every: 15_000 });
  return (
    <Section title="Limits">
      <Loaded of={limits}>{({ items }) => <ul class="limits">{items.map((l, i) => <One key={i} of={l} />)}</ul>}</Loaded>
      {limits.data?.user_limits?.map((l) => <p key={l.name}>Each user and each API key may use up to {exact(l.limit, 6)} {l.unit} {perWords(l.per)}.</p>)}
    </Section>
  );
}

function One({ of: l }: { of: Limit }) {
  const title = l.reserve ? `${limitName(l.of ?? "")}: ${l.reserve}` : limitName(l.name);
  return (
    <li>
      <h3>{title} <small>{exact(l.limit, 6)} {l.unit} {l.per && perWords(l.per)}</small></h3>
      <p class="left"><strong>{exact(l.remaining, 6)}</strong> {l.unit} remaining</p>
      <Meter value={l.used} of={l.limit} label={`${title}, used`} />
      <small>
        {exact(l.used, 6)} used
        {l.reset && l.used > 0 && <> · {calendar.includes(l.per ?? "") ? "resets" : "starts to free up"} <Time at={l.reset} as="ago" /></>}
        {l.expires && <> · expires <Time at={l.expires} as="ago" /></>}
        {l.concurrent && ` · ${l.concurrent} concurrent`}
        {l.routes && ` · only for ${l.routes.join(", ")}`}
      </small>
    </li>
  );
}
