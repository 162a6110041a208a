import type { ComponentChildren } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { changes } from "../api/submission";
import { Badge } from "./badge";
import { Icon } from "./icon";

/** For every: how often a page loads an object that somebody else may change. */
export const follow = 5000;

export interface Load<T> {
  /** The last response. undefined before the first. */
  data?: T;
  /** Why the last call failed. undefined when it succeeded. */
  error?: Error;
  busy: boolean;
  reload: () => void;
}

/**
 * Loads the data of a view, and again when deps change and every so many milliseconds. What is loaded
 * periodically is also loaded after each change that this page submits. The last response is
 * kept until a new one arrives. A failure that may be temporary is retried with growing delays. Nothing is
 * loaded while the page is hidden.
 *
 *     const tenants = useLoad((signal) => ok(api.GET("/api/v1/tenants", { signal })), [], { every: 10_000 });
 */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, deps: readonly unknown[], { every = 0 } = {}): Load<T> {
  const [state, setState] = useState<{ data?: T; error?: Error; busy: boolean }>({ busy: true });
  const [turn, setTurn] = useState(0);
  const latest = useRef(load);
  latest.current = load;

  useEffect(() => {
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let failures = 0;
    let due = false; // a load became due while the page was hidden
    const later = (ms: number) => {
      timer = setTimeout(() => (document.hidden ? (due = true) : void run()), ms);
    };
    const run = async () => {
      due = false;
      setState((s) => ({ ...s, busy: true }));
      try {
        const data = await latest.current(abort.signal);
        if (abort.signal.aborted) return;
        failures = 0;
        setState({ data, busy: false });
        if (every > 0) later(every);
      } catch (thrown) {
        if (abort.signal.aborted) return;
        const error = thrown instanceof Error ? thrown : new Error(String(thrown));
        setState((s) => ({ data: s.data, error, busy: false }));
        if (error instanceof ApiError && error.passing) {
          failures++;
          later(Math.max(error.retryAfter * 1000, Math.min(1000 * 2 ** failures, 30_000)));
        } else if (every > 0) later(Math.max(every, 10_000));
      }
    };
    const seen = () => {
      if (!document.hidden && due) void run();
    };
    document.addEventListener("visibilitychange", seen);
    void run();
    return () => {
      abort.abort();
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", seen);
    };
    // eslint-disable-next-line react-hooks/exhaustive-deps -- deps are the caller's
  }, [turn, every, ...deps]);

  const reload = useCallback(() => setTurn((n) => n + 1), []);
  useEffect(() => (every > 0 ? changes.subscribe(reload) : undefined), [every, reload]);
  return { ...state, reload };
}

interface LoadedProps<T> {
  of: Load<T>;
  /** Roughly how many lines the data will take. That space is reserved while it loads. */
  lines?: number;
  children: (data: T) => ComponentChildren;
}

/**
 * Shows the data that was loaded. Before that, a placeholder; after a failure, the reason and a button to try
 * again.
 */
export function Loaded<T>({ of, lines = 3, children }: LoadedProps<T>) {
  return (
    <>
      {of.error && <Failure error={of.error} retry={of.reload} stale={of.data !== undefined} />}
      {of.data !== undefined ? children(of.data) : !of.error && <Skeleton lines={lines} />}
    </>
  );
}

/** Says which nodes' part the data lack. */
export function Missing({ nodes = [] }: { nodes?: readonly string[] | undefined }) {
  return nodes.length > 0 ? <p><Badge state="warn">Incomplete</Badge> {nodes.join(", ")} did not respond.</p> : null;
}

export function Skeleton({ lines }: { lines: number }) {
  return (
    <div class="skeleton" role="status" aria-label="Loading">
      {Array.from({ length: lines }, (_, i) => <div key={i} />)}
    </div>
  );
}

/**
 * Shows why something failed. If there are older data because the gateway does not respond, a notice says so once for
 * the whole page.
 */
export function Failure({ error, retry, stale = false }: { error: Error; retry?: () => void; stale?: boolean }) {
  if (stale && error instanceof ApiError && error.status === 0) return null;
  const title = error instanceof ApiError ? error.title : "Something went wrong";
  return (
    <div class="failure" role="alert">
      <Icon name="warning" />
      <div>
        <strong>{title}.</strong> {error.message !== title && error.message}
        {stale && <> The data shown may be out of date.</>}
        {error instanceof ApiError && error.requestId && <small> Request ID: {error.requestId}</small>}
      </div>
      {retry && <button type="button" onClick={retry}>Try again</button>}
    </div>
  );
}
