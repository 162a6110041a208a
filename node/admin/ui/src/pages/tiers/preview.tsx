import { useEffect, useState } from "preact/hooks";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { exact, Few, Loaded, Name, Time, useLoad } from "../../kit";

type TierLimit = Schema<"TierLimit">;

/** How long typing must pause before a preview reads a month of usage, in milliseconds. */
const pause = 400;

/** How many tenants are shown at first. */
const firstTenants = 5;

/** Returns a text once it has stopped changing. */
function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), pause);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

/** Returns the limit that a form describes. undefined: it has no valid size yet. */
export function draftOf(read: () => TierLimit): TierLimit | undefined {
  try {
    const limit = read();
    return Number.isFinite(limit.budget ?? limit.requests) ? limit : undefined;
  } catch {
    return undefined; // saving reports the invalid amount
  }
}

/** Whom the limit at an index would have hit, if the tier had had these limits. */
export function PastHits({ tier, limits, index }: { tier: string; limits: TierLimit[]; index: number }) {
  const typed = JSON.stringify({ limits });
  const settled = useSettled(typed);
  const load = useLoad(async (signal) => {
    const body = JSON.parse(settled) as { limits: TierLimit[] };
    const params = { path: { name: tier }, query: { limit_name: body.limits[index]?.name } };
    try {
      return await ok(api.POST("/api/v1/tiers/{name}/preview", { params, body, signal }));
    } catch (error) {
      if (error instanceof ApiError && error.faults[0]) return error.faults[0].detail;
      throw error;
    }
  }, [tier, index, settled]);
  return (
    <div class="tiers-hits" role="region" aria-label="Preview" tabIndex={0} aria-busy={load.busy || typed !== settled}>
      <Loaded of={load} lines={2}>
        {(result) => typeof result === "string" ? <p class="tenant-preview">There is no preview yet. {result}</p> : <Hits of={result} />}
      </Loaded>
    </div>
  );
}

function Hits({ of: { summary, total, items: counted, spared = [], spared_total = 0, unit, notes } }: { of: Schema<"TierPreview"> }) {
  const items = [...counted, ...spared];
  const isCut = items.length < total + spared_total;
  return (
    <div class={`tenant-preview ${items.length > 0 ? "bad" : ""}`}>
      <p role="status">{summary}</p>
      {items.length > 0 && (
        <Few of={items} first={firstTenants} beyond={isCut && <>The others used less. <code>sluice tier set --dry-run --top N</code> can list them.</>}>
          {(shown) => (
            <table class="tenant-lines">
              <thead><tr><th scope="col">Tenant</th><th scope="col" class="number">Times</th><th scope="col" class="number">Peak</th><th scope="col" class="minor">Peak from</th></tr></thead>
              <tbody>
                {shown.map((hit) => (
                  <tr key={hit.tenant}>
                    <td><Name title={hit.tenant}>{hit.name ?? hit.tenant}</Name>{hit.spared_by && <small class="below">has {hit.spared_by} for now</small>}</td>
                    <td class="number">{exact(hit.windows)}</td>
                    <td class="number">{exact(hit.peak, 9)} {unit}</td>
                    <td class="minor"><Time at={hit.peak_from} as="minute" /></td>
                  </tr>
                ))}
              </tbody>
            </table>
          )}
        </Few>
      )}
      {notes && <p><small>{notes.join(" ")}</small></p>}
    </div>
  );
}
