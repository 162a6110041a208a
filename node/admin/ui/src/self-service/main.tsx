import { render } from "preact";
import { useEffect } from "preact/hooks";
import "../styles/tokens.css";
import "../styles/base.css";
import "../styles/kit.css";
import { Loaded, useLoad } from "../kit/load";
import { Toasts } from "../kit/toast";
import { api, ok, type Schema } from "./api";
import { Balance } from "./balance";
import { Domains } from "./domains";
import { Keys } from "./keys";
import { Limits } from "./limits";
import { Reference } from "./reference";
import { Explanation, Requests } from "./requests";
import { Usage } from "./usage";
import "./self-service.css";

function App() {
  const account = useLoad((signal) => ok(api.GET("/api/v1/account", { signal })), []);
  return (
    <div class="account">
      <Loaded of={account} lines={8}>{(a) => <Account of={a} />}</Loaded>
      <Toasts />
    </div>
  );
}

function Account({ of: account }: { of: Schema<"Account"> }) {
  const { name = "", color, logo_url: logo } = account.platform ?? {};
  const query = new URLSearchParams(location.search);
  const request = query.get("request")?.trim();
  const reference = query.has("reference");
  const title = request ? "Request" : reference ? "API reference" : "Your account";
  useEffect(() => {
    document.title = `${title} · ${name}`;
    if (color) document.documentElement.style.setProperty("--brand", color);
    if (logo) document.querySelector("link[rel=icon]")?.setAttribute("href", logo);
  }, [name, color, logo, title]);
  return (
    <>
      <header>
        <a class="brand" href=".">{logo && <img src={logo} alt="" />}{name}</a>
        {account.logout_url && <a href={account.logout_url}>Log out</a>}
      </header>
      <main>{request ? <Explanation id={request} /> : reference ? <Reference /> : <Overview of={account} />}</main>
      <footer><a href="?reference">API reference</a></footer>
    </>
  );
}

function Overview({ of: account }: { of: Schema<"Account"> }) {
  const keys = useLoad((signal) => ok(api.GET("/api/v1/keys", { params: { query: { limit: 1000 } }, signal })), [], { every: account.keys && 30_000 });
  return (
    <>
      <h1>{account.name ?? account.tenant} <span class="tier">{account.plan} tier</span></h1>
      <Limits />
      <Balance />
      {account.usage && <Usage keys={keys.data?.items ?? []} />}
      {account.keys && <Keys of={keys} offer={account.keys} permissions={account.permissions} />}
      <Requests />
      {account.domains && <Domains offer={account.domains} />}
    </>
  );
}

const root = document.getElementById("app");
if (root) render(<App />, root);
