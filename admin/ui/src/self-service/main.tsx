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
  const request = new URLSearchParams(location.search).get("request")?.trim();
  useEffect(() => {
    document.title = `${request ? "Request" : "Your account"} · ${name}`;
    if (color) document.documentElement.style.setProperty("--brand", color);
    if (logo) document.querySelector("link[rel=icon]")?.setAttribute("href", logo);
  }, [name, color, logo, request]);
  return (
    <>
      <header>
        <a class="brand" href=".">{logo && <img src={logo} alt="" />}{name}</a>
        {account.logout_url && <a href={account.logout_url}>Log out</a>}
      </header>
      <main>{request ? <Explanation id={request} /> : <Overview of={account} />}</main>
      <footer><a href="api/v1/openapi.json">The API of this page</a></footer>
    </>
  );
}

function Overview({ of: account }: { of: Schema<"Account"> }) {
  const keys = useLoad((signal) => ok(api.GET("/api/v1/keys", { params: { query: { limit: 1000 } }, signal })), []);
  return (
    <>
      <h1>{account.name ?? account.tenant} <span class="plan">{account.plan} plan</span></h1>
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
