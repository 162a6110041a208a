import type { Schema } from "../../api/client";
import { capital } from "../../kit";

/** The names of kinds, where they are not the API's with spaces. */
const nouns: Record<string, string> = {
  account: "credit or correction",
  allowance: "ban exception",
  "alert-test": "test notification",
  "notice-test": "test notice",
  claims: "token data",
  config: "reload by API",
  configuration: "configuration file",
  generation: "previous process",
  key: "API key",
  node: "upgrade",
  request: "false positive",
  session: "sign-in",
};

function nounOf(kind: string): string {
  return nouns[kind] ?? kind.replaceAll("-", " ");
}

/** The options of the filter by kind. */
export function kindOptions(kinds: readonly string[]): [string, string][] {
  return [...new Set(kinds)].map((kind): [string, string] => [kind, capital(nounOf(kind))]).sort((a, b) => a[1].localeCompare(b[1]));
}

/** Operations that their method and kind do not describe, without /api/v1/. */
const deeds: Record<string, string> = {
  "reload": "Reload the configuration",
  "start": "Start with the configuration",
  "upgrade": "Upgrade node",
  "POST config:reload": "Reload the configuration",
  "POST alerts:test": "Send a test notification",
  "POST notices:test": "Send a test notice",
  "POST usage:send": "Export the usage of",
  "POST session": "Sign in",
  "DELETE session": "Sign out",
  "POST session:token": "Sign in from a terminal",
  "POST session:link": "Create a sign-in link",
  "POST sessions:renew-secret": "Renew the session secret",
  "POST sessions:end": "End the sessions of",
  "POST operator-sessions:end": "End the sessions of",
  "DELETE sessions/{id}": "End session",
  "DELETE operator-sessions/{id}": "End session",
  "POST waf:test": "Test the firewall with",
  "POST bypasses": "Start bypass",
  "DELETE bypasses/{id}": "End bypass",
  "POST drains": "Drain",
  "DELETE drains/{id}": "End the drain of",
  "DELETE keys/{id}": "Revoke API key",
  "POST keys/{id}/raise": "Raise the limit of API key",
  "DELETE keys/{id}/raise": "End the raise of API key",
  "POST tenants/{id}/raise": "Raise a limit of tenant",
  "POST tenants/{id}/credits": "Add a credit for",
  "DELETE tenants/{id}/credits/{credit}": "Remove a credit of",
  "POST tenants/{id}/corrections": "Correct the usage of",
};

const verbs: Record<string, string> = { PUT: "set", PATCH: "change", DELETE: "delete", POST: "create" };

type Operation = Pick<Schema<"AuditEntry">, "action" | "kind" | "before" | "after">;

/** Describes an operation: Suspend tenant, Delete ban. named says whether the name of its object follows. */
export function deed({ action, kind = "", before, after }: Operation, named: boolean): string {
  const known = deeds[action.replace("/api/v1/", "")];
  if (known) return named ? known : known.replace(/ (of|for|with)$/, "");
  const [method = "", path = ""] = action.split(" ");
  if (path.endsWith("/allow")) return kind === "request" ? "Exclude the firewall rules that match request" : "Create firewall exclusion";
  if (path.endsWith("tenants:change") && (before ?? after)) return `${after ? "Set" : "Delete"} ${nounOf(kind)}`;
  const own = /:([a-z_-]+)$/.exec(path)?.[1] ?? /\}\/([a-z-]+)$/.exec(path)?.[1];
  const thing = nounOf(kind || (path.split("/")[3] ?? "").replace(/:.*/, ""));
  const verb = method === "POST" && before && after ? "change" : verbs[method];
  return capital(`${own?.replaceAll("-", " ") ?? verb ?? action} ${thing}`);
}

const irregular: Record<string, string> = { set: "set", send: "sent" };

/** The same as the predicate of a sentence: suspended tenant, or tried to suspend tenant. */
export function pastDeed(operation: Operation, named: boolean, failed: boolean): string {
  return deed(operation, named).replace(/^\w+/, (word) => {
    const verb = word.toLowerCase();
    if (failed) return `tried to ${verb}`;
    return irregular[verb] ?? verb.replace(/e?$/, "ed");
  });
}
