import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { useHref, useQuery } from "../address";
import { short } from "./numbers";
import { Panel, Swatch } from "./panel";
import { colorOf, markLooks, momentWords, plotOptions, type Mark, type Pointed, type Series } from "./plot";

export type { Mark, Series };

interface ChartProps {
  /** The title: Requests by status. */
  label: string;
  /** What the values are measured in: requests per second. */
  unit?: ComponentChildren;
  /** Controls beside the title. */
  controls?: ComponentChildren;
  /** Unix seconds, ascending. */
  times: readonly number[];
  series: readonly Series[];
  /** Changes, oldest first. Those outside of the axis are left out. Only the first chart of a page has them. */
  marks?: readonly Mark[];
  /** Formats a value for the axis, the legend and the tooltip. It must not be made anew in each render. */
  format?: (value: number) => string;
  height?: number;
  /** Unix seconds that the axis spans, whatever the data. */
  from?: number;
  to?: number;
}

/**
 * A panel with lines over time. The charts of a page share the cursor. Dragging over a part of one makes that part the
 * view's time range, and a click in its legend shows one series alone.
 */
export function Chart({ label, unit, controls, times, series, marks, format = short, height = 170, from, to }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [, setQuery] = useQuery();
  const href = useHref();
  const [pointed, setPointed] = useState<Pointed>();
  const [chosen, setChosen] = useState<string>();
  const alone = series.find((s) => s.label === chosen);
  const colored = series.map((s, at) => ({ ...s, css: colorOf(s, at), hidden: alone !== undefined && s !== alone }));
  const data = [times, ...series.map((s) => s.values)] as uPlot.AlignedData;
  const shown = onAxis(marks ?? [], times, from);
  const latest = useRef({ data, from, to, shown, setQuery });
  latest.current = { data, from, to, shown, setQuery };

  const dark = useDark(); // a canvas keeps the colours that it was drawn with
  const kinds = JSON.stringify(colored.map((s) => [s.label, s.css, s.area, s.hidden]));
  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const size = () => ({ width: Math.max(element.clientWidth, 100), height });
    const options = plotOptions({
      series: colored,
      format,
      span: () => latest.current,
      marks: () => latest.current.shown,
      onPoint: setPointed,
      onSelect: (since, until) => latest.current.setQuery({ range: undefined, since, until }, "push"),
    });
    const u = new uPlot({ ...options, ...size() }, latest.current.data, element);
    plot.current = u;
    const observer = new ResizeObserver(() => u.setSize(size()));
    observer.observe(element);
    return () => {
      observer.disconnect();
      u.destroy();
    };
    // eslint-disable-next-line react-hooks/exhaustive-deps -- kinds stands for the series, whose values are set by the effect below
  }, [kinds, height, format, dark]);
  useLayoutEffect(() => {
    // A plot with other series is about to be replaced, and would fail on this data.
    if (plot.current?.series.length === latest.current.data.length) plot.current.setData(latest.current.data);
  }, [times, series, marks]);

  const words = (value: number | null | undefined) => (value == null ? "–" : format(value));
  const last = (s: Series) => words(s.values.findLast((v) => v !== null));
  const time = pointed && times[pointed.index];
  const changes = [...new Map(pointed?.marks.map((m) => [m.key, m])).values()];
  return (
    <Panel title={label} unit={unit} controls={controls}>
      <div class="chart" style={{ height: `${height}px` }}>
        <div ref={box} role="img" aria-label={`${label}; latest: ${series.map((s) => `${s.label} ${last(s)}`).join(", ")}`} />
        {pointed && time !== undefined && (
          <div class="chart-tip" style={pointed.place} aria-hidden="true">
            <small>{momentWords(time)}</small>
            {colored.filter((s) => !s.hidden).map((s) => (
              <div key={s.label}><Swatch color={s.css} /><span>{s.label}</span><strong>{words(s.values[pointed.index])}</strong></div>
            ))}
            {changes.slice(0, mostChanges).map((m) => <div key={m.key}>{markLooks[m.kind].sign}<span>{m.text}</span></div>)}
            {changes.length > mostChanges && <small>and {changes.length - mostChanges} more in the audit log</small>}
          </div>
        )}
      </div>
      <div class="legend" role="group" aria-label={`Series of ${label}`}>
        <small>Latest</small>
        {colored.map((s) => (
          <button key={s.label} type="button" class={s.hidden ? "off" : undefined} aria-pressed={s.label === alone?.label}
            title={s.label === alone?.label ? "Show all series" : "Show only this series"}
            onClick={() => setChosen(s.label === alone?.label ? undefined : s.label)}>
            <Swatch color={s.css} /><span>{s.label}</span> <strong>{last(s)}</strong>
          </button>
        ))}
        {Object.entries(markLooks).filter(([kind]) => shown.some((m) => m.kind === kind)).map(([kind, look]) => (
          <a key={kind} href={href("/audit")}><span aria-hidden="true">{look.sign}</span>{look.label}</a>
        ))}
      </div>
    </Panel>
  );
}

/** How many changes a tooltip names. */
const mostChanges = 4;

/** The marks from the start of the axis to the end of the last step. That step is drawn at its start, and so are its marks. */
function onAxis(marks: readonly Mark[], times: readonly number[], from = times[0] ?? 0): Mark[] {
  const last = times.at(-1) ?? 0;
  const end = 2 * last - (times.at(-2) ?? last);
  return marks.filter((m) => m.time >= from && m.time <= end).map((m) => ({ ...m, time: Math.min(m.time, last) }));
}

const scheme = matchMedia("(prefers-color-scheme: dark)");

function useDark(): boolean {
  const [dark, setDark] = useState(() => scheme.matches);
  useEffect(() => {
    const changed = () => setDark(scheme.matches);
    scheme.addEventListener("change", changed);
    return () => scheme.removeEventListener("change", changed);
  }, []);
  return dark;
}
