import { useState } from "preact/hooks";
import { namedRanges, ranges, startOf, useQuery, useRange } from "../address";
import { ApiError } from "../api/client";
import { Dialog, Field, Form } from "../kit";

const other = "custom range…";
const always = "all time";

/** The choice of the time range. With open, no choice means no bound. */
export function TimeRange({ open }: { open: boolean }) {
  const range = useRange();
  const [, setQuery] = useQuery();
  const [asking, setAsking] = useState(false);
  const named = namedRanges();
  const set = (to: { range?: string; since?: string; until?: string | undefined }) => {
    setQuery({ range: undefined, since: undefined, until: undefined, after: undefined, ...to }, "push");
  };
  const value = open && !range.chosen ? always : range.since in ranges ? range.since : range.label;
  const choose = (select: HTMLSelectElement) => {
    const name = select.value;
    if (name === other) {
      select.value = value;
      setAsking(true);
    } else set(named[name] ?? (name === always ? {} : { range: name }));
  };
  const show = ({ since = "", until }: Record<string, string>) => {
    if (until && until <= since) throw new ApiError(422, "Invalid range", "", [{ pointer: "#/until", detail: "must be after the start" }]);
    if (Date.parse(since) > Date.now()) throw new ApiError(422, "Invalid range", "", [{ pointer: "#/since", detail: "must be in the past" }]);
    set({ since: new Date(since).toISOString(), until: until ? new Date(until).toISOString() : undefined });
    setAsking(false);
  };
  return (
    <>
      <select class="range" aria-label="Time range" value={value} onChange={(e) => choose(e.currentTarget)}>
        {open && <option>{always}</option>}
        {value === range.label && !(value in named) && <option>{value}</option>}
        {Object.entries(ranges).map(([name, { label }]) => <option key={name} value={name}>{label}</option>)}
        {[...Object.keys(named), other].map((name) => <option key={name}>{name}</option>)}
      </select>
      {asking && (
        <Dialog title="Time range" onClose={() => setAsking(false)}>
          <Form submit="Apply" onSubmit={show} onCancel={() => setAsking(false)}>
            <Field label="From" name="since" type="datetime-local" value={local(startOf(range))} required autoFocus help="In your time zone." />
            <Field label="To" name="until" type="datetime-local" value={range.until && local(Date.parse(range.until))} help="Leave blank to include everything up to now." />
          </Form>
        </Dialog>
      )}
    </>
  );
}

/** A time as the value of an input: 2026-12-31T18:00, in the viewer's time zone. */
function local(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}
