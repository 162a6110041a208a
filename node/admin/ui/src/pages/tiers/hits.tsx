import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, exact, Loaded, Name, Time, useLoad } from "../../kit";
import { TenantName } from "../tenants/name";
import "../tenants/tenants.css";
import "./tiers.css";

type Hit = Schema<"LimitHit">;

const words = {
  shadow: { title: "Shadow limits would have rejected", none: "No request has exceeded a shadow limit." },
  enforce: { title: "Users who hit their limit", none: "No user has hit the limit." },
};

/** How many rows are loaded at first, and at most. */
const firstRows = 20;
const mostRows = 1000;

interface HitsProps {
  mode: Hit["mode"];
  tenant?: string;
  /** Of the limit. */
  name?: string;
  /** Such a limit is set, so the section also shows without hits. */
  expected: boolean;
}

/** Whom shadow limits would have rejected, or whom the limits for each user have rejected. */
export function LimitHits({ mode, tenant, name, expected }: HitsProps) {
  const [limit, setLimit] = useState(firstRows);
  const load = useLoad((signal) => ok(api.GET("/api/v1/limit-hits", { params: { query: { mode, tenant, name, limit } }, signal })),
    [mode, tenant, name, limit], { every: 10_000 });
  if (!expected && !load.data?.items.length) return null;
  return (
    <section class="tenant-part">
      <header><h2>{words[mode].title}</h2></header>
      <Loaded of={load} lines={2}>
        {({ items, more, since, unchecked, missing }) => (
          <>
            {items.length > 0 ? <Rows items={items} withTenant={!tenant} /> : <p class="tenant-quiet">{words[mode].none}</p>}
            {more && items.length === firstRows && limit === firstRows && <button type="button" class="quiet" onClick={() => setLimit(mostRows)}>Show more</button>}
            {mode === "shadow" && unchecked > 0 && <p><Badge state="warn">Incomplete</Badge> Shadow limits have skipped {exact(unchecked)} checks, so the numbers may be too low.</p>}
            {missing && <p><Badge state="warn">Incomplete</Badge> No hits are known of nodes that have stopped or do not respond: {missing.join(", ")}.</p>}
            <p><small>{more && "This list is not complete. "}Hits before <Time at={since} as="minute" /> may be missing. A row stays for 7 days after its last hit.
              {mode === "shadow" && " Hits include requests that credits or overage would pay for."}</small></p>
          </>
        )}
      </Loaded>
    </section>
  );
}

function Rows({ items, withTenant }: { items: readonly Hit[]; withTenant: boolean }) {
  return (
    <div class="tenant-scroll">
      <table class="tenant-lines tiers-callers">
        <thead>
          <tr>
            <th scope="col">Caller</th><th scope="col">Limit</th><th scope="col" class="number">Requests</th>
            <th scope="col" class="minor">First</th><th scope="col" class="minor">Last</th>
          </tr>
        </thead>
        <tbody>
          {items.map((hit, i) => (
            <tr key={i}>
              <td><Caller of={hit} withTenant={withTenant} /></td>
              <td>{hit.limit.replace(/^route:/, "route ")}<small class="below">{hit.size}{withTenant && hit.tier && `, tier ${hit.tier}`}</small></td>
              <td class="number">{exact(hit.requests)}</td>
              <td class="minor"><Time at={hit.first} as="minute" /></td>
              <td class="minor"><Time at={hit.last} as="ago" /></td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Caller({ of: { tenant, subject, key, address }, withTenant }: { of: Hit; withTenant: boolean }) {
  const href = useHref();
  const who = subject ?? address;
  const user = key ? <a href={href("/keys", key)}>key {key}</a> : who && <Name title={who}>{who}</Name>;
  if (!tenant || !withTenant) return <>{user ?? "all callers"}</>;
  return <><a href={href("/tenants", tenant)}><TenantName id={tenant} /></a>{user && <small class="below">{user}</small>}</>;
}
