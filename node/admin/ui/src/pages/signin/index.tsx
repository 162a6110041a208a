import { useLocation } from "preact-iso";
import { useEffect, useState } from "preact/hooks";
import { Action, Field, Form, Skeleton } from "../../kit";
import { away, endSession, login, look, operator, providerLogin, providerLogout, signIn } from "../../session";
import { useStore } from "../../store";
import "./signin.css";

const wanted = "sluice.wanted"; // the address to return to after the provider's log-in
const nowhere = "close"; // instead of an address: the tab was opened only for the log-in

/** The sign-in page. The address stays the same, so the page that was requested is shown next. */
export function SignIn() {
  const ways = useStore(login);
  const last = useStore(away);
  const logout = useStore(providerLogout);
  const { route } = useLocation();
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(true);
  useEffect(() => {
    void arrive(route).catch((e: unknown) => setError(said(e))).finally(() => setBusy(false));
    // eslint-disable-next-line react-hooks/exhaustive-deps -- a link or code in the address works only once
  }, []);
  const leave = async () => {
    const at = location.pathname === "/ui/signin" ? "/ui/" : location.pathname + location.search;
    // What is typed in a form would be lost with the page, so the log-in gets its own tab. It must be opened at
    // once, or the browser takes it for an advertisement. It starts with a copy of this tab's storage.
    const filling = document.querySelector("dialog form") !== null;
    sessionStorage.setItem(wanted, filling ? nowhere : at);
    const tab = filling ? open("about:blank") : null;
    try {
      const url = await providerLogin();
      sessionStorage.setItem(wanted, at);
      (tab ?? window).location.assign(url);
    } catch (thrown) {
      tab?.close();
      throw thrown;
    }
  };
  if (busy) return <main class="signin"><h1>sluice</h1><Skeleton lines={3} /></main>;
  const provider = ways?.oidc;
  const byToken = (
    <Form submit="Sign in" onSubmit={async ({ token = "" }) => {
      setError("");
      await signIn({ token });
      if (location.pathname === "/ui/signin") route("/ui/", true);
    }}>
      <Field name="token" label="Token" type="password" required autoFocus={!provider}
        help={<>Enter <code>admin.token</code> from the configuration or the data directory. Or run <code>sluice ui</code> on a node to get a sign-in link.</>} />
    </Form>
  );
  return (
    <main class="signin">
      <h1>sluice</h1>
      {error ? <p class="signin-why bad" role="alert">{error}</p> : last && (
        <p class="signin-why" role="alert">Your session has ended. Sign in to continue where you left off.</p>
      )}
      {logout && <p class="signin-why">You are still signed in at {new URL(logout).hostname}. <a href={logout}>Sign out there</a></p>}
      {!ways && <button type="button" class="main" onClick={() => location.reload()}>Try again</button>}
      {provider && <Action look="main" run={leave}>Continue with {new URL(provider.issuer).hostname}</Action>}
      {provider && <p class="signin-or">or</p>}
      {ways && byToken}
    </main>
  );
}

function said(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Signs in with what the address contains: a one-time link, or the provider's response. Both are removed from
 * the address first, since neither can be used twice.
 */
async function arrive(route: (url: string, replace?: boolean) => void): Promise<void> {
  const query = new URLSearchParams(location.search);
  const link = new URLSearchParams(location.hash.slice(1)).get("link");
  const [code, state, rejected] = ["code", "state", "error"].map((name) => query.get(name));
  if (location.pathname !== "/ui/signin" || !(link ?? state)) {
    return look();
  }
  history.replaceState(null, "", "/ui/signin");
  const next = sessionStorage.getItem(wanted) ?? "/ui/";
  sessionStorage.removeItem(wanted);
  try {
    if (rejected) throw new Error(`The identity provider rejected the sign-in: ${query.get("error_description") ?? rejected}`);
    await signIn(link ? { link } : { code: code ?? "", state: state ?? "" });
    if (next === nowhere) close();
    route(next.startsWith("/ui/") ? next : "/ui/", true);
  } catch (error) {
    await look().catch(() => undefined); // loads the other ways to sign in
    if (!operator.get()) await endSession().catch(() => undefined); // to log in as somebody else at the provider
    throw error;
  }
}
