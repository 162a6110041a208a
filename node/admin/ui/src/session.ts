import type { components } from "./api/schema";
import { createStore } from "./store";

type Session = components["schemas"]["Session"];
export type Operator = NonNullable<Session["operator"]>;
export type Role = Operator["role"];

/** The operator who is signed in. undefined: nobody, or not known yet. */
export const operator = createStore<Operator | undefined>(undefined);

/** The ways to sign in. undefined: not known yet. */
export const login = createStore<Session["login"] | undefined>(undefined);

/**
 * The operator whose session has ended while the page was open. The page is hidden until they sign in again, and
 * keeps what they have typed. undefined: nobody.
 */
export const away = createStore<Operator | undefined>(undefined);

/** Where the operator who has just signed out can end their session at the identity provider. "": nowhere. */
export const providerLogout = createStore("");

/** The prefix of the gateway's API keys. undefined: it accepts none. */
export const keyPrefix = createStore<string | undefined>(undefined);

/** Whether the operator has at least this role. */
export function may(role: Role): boolean {
  const order: Role[] = ["viewer", "operator", "admin"];
  const now = operator.get() ?? away.get();
  return now !== undefined && order.indexOf(now.role) >= order.indexOf(role);
}

let touched = Date.now();
for (const event of ["pointerdown", "keydown", "wheel", "touchmove"]) {
  addEventListener(event, () => void (touched = Date.now()), { capture: true, passive: true });
}

/** Headers of every call. Calls that the page makes by itself do not keep a session alive. */
export function presence(): [string, string][] {
  return Date.now() - touched > 60_000 ? [["X-Sluice-Idle", "true"]] : [];
}

const unreachable = "Cannot reach the gateway. It may be restarting, or your connection may be down.";

async function call<T>(method: string, path: string, body?: object): Promise<T | undefined> {
  let response: Response;
  try {
    response = await fetch(path, {
      method,
      headers: [...presence(), ...(body ? [["Content-Type", "application/json"] as [string, string]] : [])],
      ...(body && { body: JSON.stringify(body) }),
    });
  } catch {
    throw new Error(unreachable);
  }
  if (response.status === 204) return undefined;
  const result = (await response.json().catch(() => undefined)) as unknown;
  if (result === undefined) throw new Error(unreachable); // a balancer has sent its own error page
  if (response.ok) return result as T;
  const problem = result as components["schemas"]["Problem"];
  throw new Error(problem.errors?.[0]?.detail ?? problem.detail ?? problem.title);
}

function take(session: Session | undefined): void {
  if (!session) return;
  login.set(session.login);
  if (!session.operator) {
    signedOut();
    return;
  }
  keyPrefix.set(session.key_prefix);
  operator.set(session.operator);
  away.set(undefined);
  providerLogout.set("");
}

/** The other tabs of this browser, which have the same session. A message says whether it has begun or ended. */
const tabs = new BroadcastChannel("sluice.session");
tabs.onmessage = ({ data }: MessageEvent<"begun" | "ended">) => {
  if (data === "ended") leave();
  else void look().catch(() => undefined); // the viewer can still sign in here
};

function leave(): void {
  away.set(undefined);
  operator.set(undefined);
}

/** Loads who is signed in. */
export async function look(): Promise<void> {
  take(await call("GET", "/api/v1/session"));
}

/** Signs in with a token, a one-time link, or the parameters of the provider's response. */
export async function signIn(proof: { token: string } | { link: string } | { code: string; state: string }): Promise<void> {
  take(await call("POST", "/api/v1/session", proof));
  tabs.postMessage("begun");
}

/** The address of the provider's log-in. The provider then redirects to /ui/signin. */
export async function providerLogin(): Promise<string> {
  const result = await call<{ url: string }>("POST", "/api/v1/session:authorize");
  return result?.url ?? "";
}

/** Ends the session at the gateway. Other tabs keep their pages, with all that is typed in them. */
export async function endSession(): Promise<void> {
  const result = await call<{ url: string }>("DELETE", "/api/v1/session");
  providerLogout.set(result?.url ?? "");
}

export async function signOut(): Promise<void> {
  await endSession();
  leave();
  tabs.postMessage("ended");
}

/** Called when the API responds that nobody is signed in. */
export function signedOut(): void {
  if (operator.get()) away.set(operator.get());
  operator.set(undefined);
}

/** Waits until the operator whose session has ended is signed in again. It fails when somebody else signs in. */
export function signedInAgain(signal: AbortSignal): Promise<void> {
  const who = away.get()?.name;
  return new Promise((resolve, reject) => {
    const stop = operator.subscribe(() => {
      const now = operator.get();
      if (!now) return;
      stop();
      if (now.name === who) resolve();
      else reject(new Error("Another operator has signed in."));
    });
    signal.addEventListener("abort", () => {
      stop();
      reject(new DOMException("The page has gone.", "AbortError"));
    });
  });
}
