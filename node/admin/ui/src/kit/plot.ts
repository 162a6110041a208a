import type { ComponentChildren } from "preact";
import type uPlot from "uplot";

export interface Series {
  label: string;
  /** One for each time. null: unknown. */
  values: readonly (number | null)[];
  /** 1 to 5 distinguish series. The names are for series that stand for a state. */
  color?: 1 | 2 | 3 | 4 | 5 | "good" | "warn" | "bad";
  /** Filled down to zero. */
  area?: boolean;
}

/** A change, which is drawn as a vertical line. */
export interface Mark {
  /** Unix seconds. */
  time: number;
  kind: keyof typeof markLooks;
  /** Marks with the same key share a line of the tooltip. */
  key: string;
  /** For the tooltip: Set tier premium. */
  text: ComponentChildren;
}

/** The kinds of marks differ in their signs, because colours belong to the series. */
export const markLooks = {
  reload: { sign: "▼", label: "Reload" },
  upgrade: { sign: "◆", label: "Upgrade" },
  policy: { sign: "●", label: "Policy change" },
} as const;

/** The time that the pointer is on, and where its tooltip goes. */
export interface Pointed {
  index: number;
  place: { left: string } | { right: string };
  /** The marks near the pointer. */
  marks: readonly Mark[];
}

interface Plot {
  series: readonly (Series & { css: string; hidden: boolean })[];
  format: (value: number) => string;
  /** The Unix seconds that the axis spans. undefined: those of the data. */
  span: () => { from: number | undefined; to: number | undefined };
  marks: () => readonly Mark[];
  onPoint: (at: Pointed | undefined) => void;
  onSelect: (since: string, until: string) => void;
}

/** The variable of tokens.css with the colour of a series, which is at this index of its chart. */
export function colorOf(s: Series, at: number): string {
  return typeof s.color === "string" ? `--${s.color}` : `--series-${s.color ?? at + 1}`;
}

const variable = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

/** How uPlot draws a Chart. */
export function plotOptions({ series, format, span, marks, onPoint, onSelect }: Plot): Omit<uPlot.Options, "width" | "height"> {
  const axis = { stroke: variable("--quiet"), grid: { stroke: variable("--rule"), width: 1 }, ticks: { show: false }, font: "11px system-ui, sans-serif" };
  return {
    padding: [12, 28, 0, 0], // the signs of marks, and half of the last time on the axis
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: true, y: false, setScale: false },
      points: { size: 7 },
      sync: { key: "page", filters: { pub: (event) => event === "mousemove" || event === "mouseleave" } },
    },
    scales: {
      x: { time: true, range: (_, low, high) => [span().from ?? low, span().to ?? high] },
      y: { range: (_, __, high) => [0, high > 0 ? high * 1.1 : 1] },
    },
    axes: [
      { ...axis, values: clock, space: 84, size: 26 },
      { ...axis, space: 30, size: axisWidth, values: (_, splits) => splits.map((v) => format(v)) },
    ],
    series: [{}, ...series.map((s): uPlot.Series => {
      const color = variable(s.css);
      return {
        show: !s.hidden,
        stroke: color,
        width: 1.75,
        points: { show: true, size: 4, fill: color, filter: isolatedPoints },
        ...(s.area && { fill: (u) => fading(u, color) }),
      };
    })],
    hooks: {
      draw: [(u) => drawMarks(u, marks(), axis.stroke)],
      setCursor: [(u) => onPoint(pointedOf(u, marks()))],
      setSelect: [(u) => {
        const { left, width } = u.select;
        if (width < 4) return;
        const at = (x: number) => new Date(u.posToVal(x, "x") * 1000).toISOString();
        onSelect(at(left), at(left + width));
        u.setSelect({ left: 0, width: 0, top: 0, height: 0 }, false);
      }],
    },
  };
}

/** undefined: the pointer is not on this chart, which may follow the cursor of another. */
function pointedOf(u: uPlot, marks: readonly Mark[]): Pointed | undefined {
  const { idx: index, left = -1 } = u.cursor;
  if (index == null || !u.over.matches(":hover")) return undefined;
  const x = u.over.offsetLeft + left;
  const gap = 12;
  const near = marks.filter((m) => Math.abs(u.valToPos(m.time, "x") - left) <= 8);
  return { index, marks: near, place: x < u.width / 2 ? { left: `${x + gap}px` } : { right: `${u.width - x + gap}px` } };
}

function drawMarks(u: uPlot, marks: readonly Mark[], color: string): void {
  const { ctx, bbox } = u;
  const pixel = devicePixelRatio;
  ctx.save();
  Object.assign(ctx, { strokeStyle: color, fillStyle: color, lineWidth: pixel, font: `${10 * pixel}px system-ui, sans-serif`, textAlign: "center", textBaseline: "bottom" });
  ctx.setLineDash([2 * pixel, 3 * pixel]);
  const last = new Map<Mark["kind"], number>();
  for (const { time, kind } of marks) {
    const x = Math.round(u.valToPos(time, "x", true));
    if (x - (last.get(kind) ?? -Infinity) < 8 * pixel) continue; // each node records the same reload
    last.set(kind, x);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    ctx.fillText(markLooks[kind].sign, x, bbox.top);
  }
  ctx.restore();
}

function fading(u: uPlot, color: string): CanvasGradient {
  const gradient = u.ctx.createLinearGradient(0, 0, 0, u.ctx.canvas.height);
  const channels = color.match(/[\d.]+/g)?.slice(0, 3).join(" ") ?? "0 0 0"; // of rgb(36, 86, 199)
  gradient.addColorStop(0, `rgb(${channels} / .28)`);
  gradient.addColorStop(1, `rgb(${channels} / .02)`);
  return gradient;
}

/** Room for the longest label. The least is the same in all charts, so that most of them line up. */
function axisWidth(_: uPlot, labels: string[] | null): number {
  return Math.max(54, ...(labels ?? []).map((text) => 10 + 6.5 * text.length));
}

/** The values that no line leads to, because their neighbours are unknown. */
function isolatedPoints(u: uPlot, series: number): number[] {
  const values = Array.from(u.data[series] ?? []);
  return values.flatMap((v, i) => (v != null && values[i - 1] == null && values[i + 1] == null ? [i] : []));
}

/** A time of a chart, with the date unless it is today. */
export function momentWords(seconds: number): string {
  const at = new Date(seconds * 1000);
  const today = at.toDateString() === new Date().toDateString();
  return at.toLocaleString([], { hourCycle: "h23", ...(!today && { dateStyle: "medium" }), timeStyle: "medium" });
}

function clock(_: uPlot, splits: number[], __: number, ___: number, step: number): string[] {
  if (step >= 86_400) return splits.map((at) => new Date(at * 1000).toLocaleDateString([], { month: "short", day: "numeric" }));
  return splits.map((at) => new Date(at * 1000).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23", ...(step < 60 && { second: "2-digit" }) }));
}
