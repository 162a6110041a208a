import { useLocation } from "preact-iso";
import { useLayoutEffect, useRef } from "preact/hooks";

/** How far the viewer had scrolled each address of this tab. */
const left = new Map<string, number>();

/** Whether the address has changed because the viewer went back or forward. */
let returned = false;
addEventListener("popstate", () => void (returned = true));
history.scrollRestoration = "manual"; // the browser scrolls before the page has its data, when it is still short

/** Shows another page from its top, and a page to which the viewer returns at the place that they left. */
export function useScroll(): void {
  const { url, path } = useLocation();
  const last = useRef({ url, path });
  // This must happen before the new page replaces the old one, because a shorter page scrolls up.
  if (last.current.url !== url) left.set(last.current.url, scrollY);
  useLayoutEffect(() => {
    const before = last.current;
    last.current = { url, path };
    const back = returned;
    returned = false;
    if (before.url === url) return undefined;
    if (back) return restore(left.get(url) ?? 0);
    if (before.path !== path) scrollTo(0, 0);
    return undefined;
  }, [url, path]);
}

/** Scrolls to a height as soon as the page is long enough, unless the viewer does something first. */
function restore(height: number): () => void {
  const size = new ResizeObserver(() => reach());
  const moves = ["wheel", "touchstart", "pointerdown", "keydown"];
  const stop = () => {
    size.disconnect();
    for (const move of moves) removeEventListener(move, stop);
  };
  const reach = () => {
    scrollTo(0, height);
    if (scrollY >= height - 1) stop();
  };
  size.observe(document.body);
  for (const move of moves) addEventListener(move, stop, { passive: true });
  reach();
  return stop;
}
