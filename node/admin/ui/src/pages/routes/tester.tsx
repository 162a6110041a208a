import { useHref, useQuery } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, exact, Few, Field, Form, Loaded, useLoad } from "../../kit";
import { responseWords } from "./words";

type Match = Schema<"RouteMatch">;

const methods = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

/** Shows which route would match a request, and why. The request is in the page's address. */
export function Tester() {
  const [{ url, method = "GET", tenant, tier, permissions }, setQuery] = useQuery();
  const match = useLoad(async (signal) => url ? ok(api.GET("/api/v1/routes/match", {
    params: { query: { url, method, ...(tenant && { tenant }), ...(tier && { tier }), ...(permissions && { permission: permissions.trim().split(/\s*,\s*/) }) } }, signal,
  })) : undefined, [url, method, tenant, tier, permissions]);
  return (
    <section class="routes-ask">
      <h2>Which route matches?</h2>
      <Form submit="Test" onSubmit={(v) => setQuery({ url: v.url, method: v.method === "GET" ? undefined : v.method, tenant: v.tenant, tier: v.tier, permissions: v.permissions })}>
        <Field label="Method" name="method" options={methods.map((m): [string, string] => [m, m])} value={method} />
        <Field label="URL or path" name="url" value={url} required placeholder="https://api.example.com/items/7" />
        <Field label="Tenant" name="tenant" value={tenant} placeholder="anonymous" />
        <Field label="Tier in token" name="tier" value={tier} placeholder="none" />
        <Field label="Permissions" name="permissions" value={permissions} placeholder="read, write" />
      </Form>
      {url && <Loaded of={match} lines={2}>{(a) => a && <Verdict of={a} />}</Loaded>}
    </section>
  );
}

const conditions: Record<Match["items"][number]["misses"][number], string> = {
  host: "different host", path: "different path", methods: "different method", headers: "different headers",
  tenants: "different tenant", tiers: "different tier",
};

function Verdict({ of: a }: { of: Match }) {
  const href = useHref();
  const link = (name: string) => <a href={href("/routes", name)}>{name}</a>;
  // Routes before the matching one that fail only one condition, other than the path.
  const won = a.items.findIndex((i) => i.misses.length === 0);
  const near = a.items.filter((i, at) => (won < 0 || at < won) && i.misses.length === 1 && i.misses[0] !== "path");
  const behind = won < 0 ? [] : a.items.slice(won + 1).filter((i) => i.misses.length === 0);
  return (
    <div class="routes-answer" role="status">
      <div class="routes-verdict">
        {a.status ? <Badge state="bad">{a.status}</Badge> : a.reason && a.route ? <Badge state="warn">cannot tell</Badge> : <Badge state="good">served</Badge>}
        <span>
          {a.route && <>by the route {link(a.route)}{a.service && <>, service <strong>{a.service}</strong>{a.service_reason && ` (${a.service_reason})`}</>}{a.answer && `, ${responseWords(a.answer)}`}{a.tier && <>, tier {a.tier}</>}. </>}
          {a.reason}
        </span>
      </div>
      {near.length > 0 && (
        <>
          <span class="tenant-quiet">These routes have higher precedence but do not match:</span>
          <Few of={near} first={8}>
            {(shown) => <ol>{shown.map((i) => <li key={i.place + i.route}>{link(i.route)}: {i.misses.map((m) => conditions[m]).join(", ")} <small>{i.place}</small></li>)}</ol>}
          </Few>
        </>
      )}
      {behind.length > 0 && <p class="tenant-quiet">Without this route, {link(behind[0]?.route ?? "")} would match{behind.length > 1 && `, followed by ${exact(behind.length - 1)} more`}.</p>}
    </div>
  );
}
