import type { ComponentType } from "preact";
import type { PageProps } from "./address";
import type { IconName } from "./kit";
import { Alerts } from "./pages/alerts";
import { Audit } from "./pages/audit";
import { Bypasses } from "./pages/bypasses";
import { Captures } from "./pages/captures";
import { Cluster } from "./pages/cluster";
import { Domains } from "./pages/domains";
import { Keys } from "./pages/keys";
import { Operators } from "./pages/operators";
import { Overview } from "./pages/overview";
import { Requests } from "./pages/requests";
import { Routes } from "./pages/routes";
import { Security } from "./pages/security";
import { Sessions } from "./pages/sessions";
import { Tenants } from "./pages/tenants";
import { Tiers } from "./pages/tiers";

interface Page {
  path: string;
  title: string;
  icon: IconName;
  view: ComponentType<PageProps>;
  /** Other words by which the search finds it. */
  words?: string;
}

/** All pages in their groups, in the order of the navigation. */
export const groups: readonly { title?: string; pages: readonly Page[] }[] = [
  { pages: [{ path: "/", title: "Overview", icon: "chart", view: Overview, words: "latency slow" }] },
  {
    title: "Customers",
    pages: [
      { path: "/tenants", title: "Tenants", icon: "building", view: Tenants },
      { path: "/tiers", title: "Tiers", icon: "layers", view: Tiers, words: "plans" },
      { path: "/bypasses", title: "Bypasses", icon: "bolt", view: Bypasses, words: "emergency rate limits" },
      { path: "/keys", title: "API keys", icon: "key", view: Keys },
      { path: "/domains", title: "Domains", icon: "globe", view: Domains, words: "certificates acme dns cname hosts" },
    ],
  },
  {
    title: "Traffic",
    pages: [
      { path: "/routes", title: "Routes", icon: "fork", view: Routes, words: "services upstreams endpoints configuration yaml" },
      { path: "/requests", title: "Requests", icon: "list", view: Requests },
      { path: "/captures", title: "Captures", icon: "braces", view: Captures, words: "payloads bodies headers debug" },
      { path: "/security", title: "Security", icon: "shield", view: Security, words: "bans block exceptions attacks firewall waf" },
    ],
  },
  {
    title: "Operations",
    pages: [
      { path: "/alerts", title: "Alerts", icon: "bell", view: Alerts },
      { path: "/cluster", title: "Cluster", icon: "server", view: Cluster, words: "nodes certificates" },
      { path: "/operators", title: "Operators", icon: "user", view: Operators, words: "admins administrators roles people permissions oidc sso" },
      { path: "/audit", title: "Audit", icon: "clock", view: Audit, words: "changes history" },
    ],
  },
];

/** All pages. The search leads to those that are in no group. */
export const pages: readonly Page[] = [
  ...groups.flatMap((g) => g.pages),
  { path: "/sessions", title: "Sessions", icon: "user", view: Sessions, words: "users logins" },
];
