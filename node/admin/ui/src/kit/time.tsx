import { useEffect, useState } from "preact/hooks";
import { duration } from "./numbers";

/** Renders the component again as time passes, so that "2 min ago" stays true. */
export function useNow(everyMs = 15_000): number {
  const [, setTurn] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTurn((n) => n + 1), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return Date.now(); // an earlier time would put what has just happened into the future
}

interface TimeProps {
  /** RFC 3339. */
  at: string;
  /** clock: 14:02:11, with the date unless it is today. minute: the same without seconds. ago: 2 min ago, or in 3 h. */
  as?: "clock" | "minute" | "ago";
}

/** A time in the viewer's time zone, with UTC on hover. */
export function Time({ at, as = "clock" }: TimeProps) {
  const now = useNow();
  const time = new Date(at);
  if (Number.isNaN(time.getTime())) return <span>{at}</span>;
  const distance = time.getTime() - now;
  const ago = Math.abs(distance) < 5000 ? "now" : distance < 0 ? `${duration(coarse(-distance))} ago` : `in ${duration(coarse(distance))}`;
  return (
    <time dateTime={at} title={`${time.toISOString().replace("T", " ").replace("Z", "")} UTC\n${ago}`}>
      {as === "ago" ? ago : clock(time, new Date(now), as === "clock")}
    </time>
  );
}

function coarse(ms: number): number {
  return Math.round(ms / 1000) * 1000;
}

function clock(time: Date, now: Date, seconds: boolean): string {
  const hours = time.toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", second: seconds ? "2-digit" : undefined, hourCycle: "h23" });
  if (time.toDateString() === now.toDateString()) return hours;
  const year = time.getFullYear() === now.getFullYear() ? undefined : "numeric";
  return `${time.toLocaleDateString([], { day: "numeric", month: "short", year })}, ${hours}`;
}
