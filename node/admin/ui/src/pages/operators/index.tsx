import { useHref } from "../../address";
import { api, ok } from "../../api/client";
import { Loaded, Time, useLoad } from "../../kit";
import { Piece, Yaml } from "../routes/configure";
import { OperatorSessions } from "../tenants/sessions";
import { Person } from "./person";

const roles = [
  ["viewer", "Can view everything except secrets."],
  ["operator", "Can also ban callers, suspend tenants, raise limits, drain upstreams and reload."],
  ["admin", "Can also manage tiers, API keys, address lists and rules, and delete tenants."],
] as const;

const example = `admin:
  oidc:
    issuer: https://acme.eu.auth0.com/
    client_id: sluice-admin
    roles_claim: permissions
    name_claim: email
`;

interface Provider {
  issuer: string;
  roles_claim?: string | string[];
}

/** Who operates the gateway, and how somebody gets a role. */
export function Operators() {
  const href = useHref();
  const seen = useLoad((signal) => ok(api.GET("/api/v1/operators", { signal })), [], { every: 60_000 });
  const config = useLoad((signal) => ok(api.GET("/api/v1/config", { params: { query: { format: "json" } }, signal })), []);
  return (
    <>
      <h1>Operators</h1>
      <section class="tenant-part">
        <header><h2>Add an administrator or change a role</h2></header>
        <Loaded of={config} lines={6}>{(c) => <HowTo provider={(c as { admin?: { oidc?: Provider } }).admin?.oidc} />}</Loaded>
      </section>
      <OperatorSessions />
      <section class="tenant-part">
        <header><h2>Operator activity</h2></header>
        <Loaded of={seen} lines={3}>
          {({ items }) => (
            <div class="tenant-scroll">
              <table class="tenant-lines">
                <thead><tr><th scope="col">Name</th><th scope="col">Last role</th><th scope="col" class="minor">Method</th><th scope="col" class="minor">Signed in</th><th scope="col">Last seen</th></tr></thead>
                <tbody>
                  {items.map((o) => (
                    <tr key={o.name}>
                      <td><a href={href("/audit", undefined, { operator: o.name })}><Person name={o.name} /></a>{o.display_name !== o.name && <small class="below">{o.name}</small>}</td>
                      <td>{o.role}</td>
                      <td class="minor">{o.method === "oidc" ? "identity provider" : "bootstrap token"}</td>
                      <td class="minor">{o.signed_in ? <Time at={o.signed_in} as="ago" /> : <small>API only</small>}</td>
                      <td><Time at={o.last_seen} as="ago" /></td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </div>
          )}
        </Loaded>
      </section>
    </>
  );
}

function HowTo({ provider }: { provider: Provider | undefined }) {
  const claims = [provider?.roles_claim ?? "permissions"].flat().join(" or ");
  return (
    <>
      <p>sluice stores no user accounts. {provider
        ? <>Assign one of these roles at <strong>{provider.issuer}</strong>, in the <code>{claims}</code> claim of the person's token. It takes effect at their next sign-in.</>
        : "Everyone shares the bootstrap token, which has the admin role. Connect an identity provider to give each person one of these roles:"}</p>
      <table class="tenant-lines facts">
        <tbody>{roles.map(([role, may]) => <tr key={role}><th scope="row">{role}</th><td>{may}</td></tr>)}</tbody>
      </table>
      <p>Roles can have a prefix, such as <code>sluice:admin</code>.</p>
      {provider ? <><p>The provider is set in <code>sluice.yaml</code>. After you change it, run <code>sluice reload --upgrade</code> on each node.</p><Piece part="admin/oidc" /></> : (
        <>
          <p>Register <code>{location.origin}/ui/signin</code> as a redirect URL at your provider, add this to <code>sluice.yaml</code>, and run <code>sluice reload --upgrade</code> on each node:</p>
          <Yaml text={example} />
        </>
      )}
    </>
  );
}
