import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { useQuery } from "../address";
import { short } from "./numbers";

export interface Series {
  label: string;
  /** One for each time. null: unknown. */
  values: readonly (number | null)[];
  /** 1 to 5 distinguish series. The names are for series that stand for a state. */
  color?: 1 | 2 | 3 | 4 | 5 | "good" | "warn" | "bad";
  /** Filled down to zero. */
  area?: boolean;
}

interface ChartProps {
  /** What the chart shows: requests per second. */
  label: string;
  /** Unix seconds, ascending. */
  times: readonly number[];
  series: readonly Series[];
  format?: (value: number) => string;
  height?: number;
  /** Unix seconds that the axis spans, whatever the data. */
  from?: number;
  to?: number;
}

const scheme = matchMedia("(prefers-color-scheme: dark)");
const variable = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

/** Lines over time. Dragging over a part of the chart makes that part the view's time range. */
export function Chart({ label, times, series, format = short, height = 180, from, to }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [, setQuery] = useQuery();
  const select = useRef(setQuery);
  select.current = setQuery;
  const span = useRef<[number | undefined, number | undefined]>([from, to]);
  span.current = [from, to];

  const dark = useDark(); // the legend keeps the colours that it was drawn with
  const kinds = series.map((s) => `${s.label}/${s.color ?? ""}/${s.area ?? ""}`).join("|");
  const data = [times, ...series.map((s) => s.values)] as uPlot.AlignedData;
  const latest = useRef(data);
  latest.current = data;
  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const color = (s: Series, at: number) => () => variable(`--${typeof s.color === "string" ? s.color : `series-${s.color ?? at + 1}`}`);
    const axis = { stroke: () => variable("--quiet"), grid: { stroke: () => variable("--rule"), width: 1 }, ticks: { show: false }, font: "11px system-ui, sans-serif" };
    const u = new uPlot({
      width: Math.max(element.clientWidth, 100),
      height,
      padding: [8, 28, 0, 0], // half of the last time on the axis
      cursor: { drag: { x: true, y: false, setScale: false }, points: { size: 7 } },
      scales: {
        x: { time: true, range: (_, low, high) => [span.current[0] ?? low, span.current[1] ?? high] },
        y: { range: (_, __, high) => [0, high > 0 ? high * 1.1 : 1] },
      },
      axes: [
        { ...axis, values: clock, space: 84, size: 30, grid: { show: false } },
        { ...axis, size: 52, space: 34, values: (_, splits) => splits.map((v) => format(v)) },
      ],
      series: [
        { label: "Time", value: (_, v: number | null | undefined) => (v == null ? "" : new Date(v * 1000).toLocaleString([], { hourCycle: "h23", ...(!today(v) && { dateStyle: "short" }), timeStyle: "medium" })) },
        ...series.map((s, at): uPlot.Series => ({
          label: s.label,
          stroke: color(s, at),
          width: 1.75,
          points: { show: true, size: 4, fill: color(s, at), filter: isolatedPoints },
          ...(s.area && { fill: () => `color-mix(in srgb, ${color(s, at)()} 14%, transparent)` }),
          value: (_, v: number | null | undefined) => (v == null ? "–" : format(v)),
        })),
      ],
      hooks: {
        // The legend shows the latest figures unless the cursor is on others.
        setCursor: [(self) => {
          if (self.cursor.idx == null) latestFigures(self);
        }],
        setSelect: [(self) => {
          if (self.select.width < 4) return;
          const at = (x: number) => new Date(self.posToVal(x, "x") * 1000).toISOString();
          select.current({ range: undefined, since: at(self.select.left), until: at(self.select.left + self.select.width) }, "push");
          self.setSelect({ left: 0, width: 0, top: 0, height: 0 }, false);
        }],
      },
    }, latest.current, element);
    plot.current = u;
    const size = new ResizeObserver(() => u.setSize({ width: Math.max(element.clientWidth, 100), height }));
    size.observe(element);
    return () => {
      size.disconnect();
      u.destroy();
    };
    // eslint-disable-next-line react-hooks/exhaustive-deps -- kinds stands for series, whose values are set by the effect below
  }, [kinds, height, format, dark]);

  useEffect(() => {
    const u = plot.current;
    u?.setData(latest.current);
    if (u && u.cursor.idx == null) latestFigures(u);
  }, [times, series]);

  const now = series.map((s) => `${s.label} ${format(s.values.findLast((v) => v !== null) ?? 0)}`).join(", ");
  return <div class="chart" ref={box} role="img" aria-label={`${label}; now: ${now}`} />;
}

/** The values that no line leads to, because their neighbours are unknown. */
function isolatedPoints(u: uPlot, series: number): number[] {
  const values = Array.from(u.data[series] ?? []);
  return values.flatMap((v, i) => (v != null && values[i - 1] == null && values[i + 1] == null ? [i] : []));
}

function useDark(): boolean {
  const [dark, setDark] = useState(() => scheme.matches);
  useEffect(() => {
    const changed = () => setDark(scheme.matches);
    scheme.addEventListener("change", changed);
    return () => scheme.removeEventListener("change", changed);
  }, []);
  return dark;
}

function latestFigures(u: uPlot): void {
  const n = u.data[0].length;
  if (n > 0) u.setLegend({ idx: n - 1 });
}

function today(at: number): boolean {
  return new Date(at * 1000).toDateString() === new Date().toDateString();
}

function clock(_: uPlot, splits: number[], __: number, ___: number, step: number): string[] {
  if (step >= 86_400) return splits.map((at) => new Date(at * 1000).toLocaleDateString([], { month: "short", day: "numeric" }));
  return splits.map((at) => new Date(at * 1000).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23", ...(step < 60 && { second: "2-digit" }) }));
}
