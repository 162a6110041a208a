import type { ComponentType } from "preact";
import { Alerts } from "./pages/alerts";
import { Audit } from "./pages/audit";
import { Cluster } from "./pages/cluster";
import { Domains } from "./pages/domains";
import { Keys } from "./pages/keys";
import { Operators } from "./pages/operators";
import { Overview } from "./pages/overview";
import { Requests } from "./pages/requests";
import { Routes } from "./pages/routes";
import { Security } from "./pages/security";
import { Tenants } from "./pages/tenants";
import { Tiers } from "./pages/tiers";

export interface PageProps {
  /** The part of the address after the page, unescaped: acme in /ui/tenants/acme. */
  id: string | undefined;
}

interface Page {
  path: string;
  title: string;
  view: ComponentType<PageProps>;
  /** Other words by which the search finds it. */
  words?: string;
}

/** All pages, in the order of the navigation. */
export const pages: readonly Page[] = [
  { path: "/", title: "Overview", view: Overview, words: "latency slow" },
  { path: "/tenants", title: "Tenants", view: Tenants },
  { path: "/tiers", title: "Tiers", view: Tiers },
  { path: "/keys", title: "API keys", view: Keys },
  { path: "/domains", title: "Domains", view: Domains, words: "certificates acme dns cname hosts" },
  { path: "/routes", title: "Routes", view: Routes, words: "services upstreams endpoints configuration yaml" },
  { path: "/requests", title: "Requests", view: Requests },
  { path: "/security", title: "Security", view: Security, words: "bans block attacks firewall waf" },
  { path: "/alerts", title: "Alerts", view: Alerts },
  { path: "/cluster", title: "Cluster", view: Cluster, words: "nodes certificates" },
  { path: "/operators", title: "Operators", view: Operators, words: "admins administrators roles users people permissions oidc sso" },
  { path: "/audit", title: "Audit", view: Audit, words: "changes history" },
];
