import { useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { exact, Loaded, percent, useLoad } from "../../kit";
import { TenantName } from "../tenants/name";

const dimensions = [["operation", "Endpoints"], ["tenant", "Tenants"], ["address", "IP addresses"]] as const;

/** Shows whether the matching requests belong to one endpoint, tenant or address, or to many. A click filters by one. */
export function Shares({ filter, every }: { filter: object; every: number }) {
  const { since, until } = useRange();
  const asked = JSON.stringify(filter);
  const load = useLoad((signal) => ok(api.GET("/api/v1/requests:count", {
    params: { query: { ...(JSON.parse(asked) as object), by: dimensions.map(([name]) => name).join(), order: "requests", top: 3, since, until } }, signal,
  })), [asked, since, until], { every });
  return (
    <Loaded of={load} lines={2}>
      {(counts) => (
        <>
          <TopValues counts={counts} />
          {counts.missing.length > 0 && <p class="rest">The logs of {counts.missing.join(", ")} were not counted.</p>}
        </>
      )}
    </Loaded>
  );
}

function TopValues({ counts }: { counts: Schema<"RequestCounts"> }) {
  const [query] = useQuery();
  const href = useHref();
  const open = dimensions.filter(([name]) => !query[name] && counts.by[name]?.length);
  if (open.length === 0) return null;
  return (
    <dl class="requests-shares">
      {open.map(([name, title]) => {
        const items = counts.by[name] ?? [];
        const more = (counts.by_total?.[name] ?? 0) - items.length;
        return (
          <div key={name}>
            <dt>{title}</dt>
            <dd>
              {items.map(({ value, requests }) => (
                <a key={value} href={href("/requests", undefined, { ...query, after: undefined, [name]: value })}>
                  {name === "tenant" ? <TenantName id={value} /> : <bdi>{value}</bdi>} <small>{percent(requests / counts.total.requests)}</small>
                </a>
              ))}
              {more > 0 && <small>and {counts.cut?.includes(name) && "at least "}{exact(more)} more</small>}
            </dd>
          </div>
        );
      })}
    </dl>
  );
}
