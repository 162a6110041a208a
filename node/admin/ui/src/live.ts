import { useEffect } from "preact/hooks";
import type { Schema } from "./api/client";
import { look, operator } from "./session";
import { createStore, useStore } from "./store";

type Traffic = Schema<"Traffic">;

export interface Second {
  /** Unix seconds. */
  time: number;
  /** undefined: the gateway got no requests. */
  traffic: Traffic | undefined;
}

export interface Live {
  /** The last minute, of the whole cluster. undefined: no figures have arrived yet. */
  now: Schema<"LiveEvent"> | undefined;
  /** The seconds of the last five minutes that the page knows, oldest first. */
  seconds: readonly Second[];
  /** false: the connection is being restored, as during an upgrade. */
  connected: boolean;
}

const span = 300;
const live = createStore<Live>({ now: undefined, seconds: [], connected: false });
let source: EventSource | undefined;
let again: ReturnType<typeof setTimeout> | undefined;
let users = 0;

function open(): void {
  const last = live.get().seconds.at(-1)?.time;
  source = new EventSource(`/api/v1/live/stream?health_checks=false${last ? `&after=${last}` : ""}`);
  source.addEventListener("traffic", (event: MessageEvent<string>) => {
    const now = JSON.parse(event.data) as Schema<"LiveEvent">;
    live.set({ now, seconds: extend(live.get().seconds, now.steps, Number(event.lastEventId)), connected: true });
  });
  source.onerror = () => {
    live.set({ ...live.get(), connected: false });
    if (source?.readyState !== EventSource.CLOSED) return; // the browser reconnects by itself
    reopen();
  };
}

/** Opens the stream again. It was rejected, either by a process that is stopping or because the session has ended. */
function reopen(): void {
  again = setTimeout(() => {
    if (!operator.get()) reopen();
    else void look().catch(() => undefined).finally(() => {
      if (users > 0) open();
    });
  }, 1000);
}

function close(): void {
  clearTimeout(again);
  source?.close();
  source = undefined;
}

/** Adds the seconds up to until. The API omits those without traffic. */
function extend(known: readonly Second[], steps: Schema<"LiveStep">[], until: number): readonly Second[] {
  const news = new Map(steps.map((s) => [Date.parse(s.time) / 1000, s]));
  const first = Math.max((known.at(-1)?.time ?? until - 60) + 1, until - span + 1);
  const added: Second[] = [];
  for (let time = first; time <= until; time++) added.push({ time, traffic: news.get(time) });
  return [...known, ...added].slice(-span);
}

/** Live figures of the whole cluster, once a second. It reconnects after an upgrade of the gateway. */
export function useLive(): Live {
  useEffect(() => {
    if (users++ === 0) open();
    return () => {
      if (--users === 0) close();
    };
  }, []);
  return useStore(live);
}
