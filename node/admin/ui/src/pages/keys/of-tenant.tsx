import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ok } from "../../api/client";
import { Empty, follow, Icon, Loaded, Time, useLoad } from "../../kit";
import { may } from "../../session";
import { NewKey } from "./change";
import { KeyState } from "./key";

/** The API keys of one tenant. */
export function TenantKeys({ tenant }: { tenant: string }) {
  const [making, setMaking] = useState(false);
  const href = useHref();
  const keys = useLoad((signal) => ok(api.GET("/api/v1/keys", { params: { query: { tenant, limit: 50 } }, signal })), [tenant], { every: follow });
  return (
    <section class="tenant-part">
      <header>
        <h2>API keys</h2>
        {may("admin") && <button type="button" onClick={() => setMaking(true)}><Icon name="plus" /> New key</button>}
      </header>
      <Loaded of={keys} lines={2}>
        {({ items, next }) => items.length === 0 ? <Empty title="No API keys"><p>Create one for an integration that cannot obtain a token.</p></Empty> : (
          <table class="tenant-lines">
            <thead><tr><th scope="col">Key</th><th scope="col" class="minor">Last used</th><th scope="col">Status</th></tr></thead>
            <tbody>
              {items.map((k) => (
                <tr key={k.id}>
                  <td><a href={href("/keys", k.id)}>{k.name}</a><small class="below">{k.id}</small></td>
                  <td class="minor">{k.last_used ? <Time at={k.last_used} as="ago" /> : "never"}</td>
                  <td><KeyState of={k} /></td>
                </tr>
              ))}
              {next && <tr><td colSpan={3}><a href={href("/keys", undefined, { tenant })}>View all keys</a></td></tr>}
            </tbody>
          </table>
        )}
      </Loaded>
      {making && <NewKey tenant={tenant} onClose={() => setMaking(false)} />}
    </section>
  );
}
