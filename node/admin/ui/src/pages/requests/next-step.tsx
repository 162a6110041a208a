import { useState } from "preact/hooks";
import { useHref } from "../../address";
import type { Schema } from "../../api/client";
import { Loaded } from "../../kit";
import { may } from "../../session";
import { BanDialog } from "../security/ban";
import { FalseAlarm } from "../security/false-alarm";
import { Resume } from "../tenants/change";
import { useSettings } from "../tenants/settings";
import { Banned, isBanned } from "./banned";
import { Limited } from "./limited";
import { identitiesOf, type Line } from "./line";
import { Offer } from "./offer";

/** Offers what helps against the cause of a request's response, and nothing that does not. */
export function NextStep({ x, line }: { x: Schema<"Explanation">; line: Line }) {
  const { origin, tenant } = line;
  if (origin === "quota-exceeded" || origin === "too-many-at-once") return <Limited x={x} line={line} />;
  if (isBanned(line)) return <Banned line={line} />;
  if (origin === "tenant-suspended" && tenant) return <Suspended tenant={tenant} />;
  const decided = x.firewall?.action === "block" || origin === "upstream"; // findings beside another cause are not the cause
  if (x.firewall?.findings.length && decided) return <Attack line={line} blocked={x.firewall.action === "block"} />;
  if (x.firewall?.action === "block" && x.firewall.limit === "work") return <TooMuchWork longText={x.firewall.long_text === true} />;
  if (x.firewall?.action === "block") return <Offer text="The firewall could not inspect this request. Excluding a rule does not help." />;
  return <Elsewhere line={line} />;
}

function Suspended({ tenant }: { tenant: string }) {
  const href = useHref();
  const load = useSettings(tenant);
  return (
    <Loaded of={load} lines={2}>
      {(settings) => (
        <Offer text={settings.suspended ? <>The tenant is suspended. Reason: <bdi>{settings.suspended}</bdi></> : "The tenant is no longer suspended."}>
          {settings.suspended && may("operator") && <Resume id={tenant} tenant={settings} label="Resume tenant" />}
          <a href={href("/tenants", tenant)}>View tenant</a>
        </Offer>
      )}
    </Loaded>
  );
}

function TooMuchWork({ longText }: { longText: boolean }) {
  const setting = <>If the route takes any text or source code, and its service only stores that or passes it to a model, give it <code>{"waf: {expects: text}"}</code>, beside the <code>waf</code> settings that it has now. No rule sees its bodies then. </>;
  return (
    <Offer text={<>
      This request was too much work for the firewall. {longText && setting}
      If rules match in a large value, it may help to exclude their tag for that field. Otherwise, raise <code>waf.limits.cpu</code>.
    </>} />
  );
}

function Attack({ line, blocked }: { line: Line; blocked: boolean }) {
  const [dialog, setDialog] = useState<"exclude" | "ban">();
  const close = () => setDialog(undefined);
  const found = blocked ? "The firewall blocked this request." : "The firewall flagged this request.";
  return (
    <>
      <Offer text={`${found} If it is legitimate, ${may("admin") ? "" : "ask an admin to "}exclude the matching rules. If it is an attack, ban the caller.`}>
        {may("admin") && <button type="button" class="main" onClick={() => setDialog("exclude")}>Exclude rules…</button>}
        {may("operator") && <button type="button" onClick={() => setDialog("ban")}>Ban caller…</button>}
      </Offer>
      {dialog === "exclude" && <FalseAlarm id={line.request_id} time={line.time} tenant={line.tenant} onClose={close} />}
      {dialog === "ban" && <BanCaller line={line} onClose={close} />}
    </>
  );
}

/** Bans the sender of a request. Only its address is selected at first. */
export function BanCaller({ line, onClose }: { line: Line; onClose: () => void }) {
  const targets = [line.client_ip, ...identitiesOf(line), `path=${line.path}`];
  return <BanDialog targets={targets} chosen={[line.client_ip]} why={`Request ${line.request_id}`} onClose={onClose} />;
}

type Place = "route" | "service" | "tester" | "caller" | "lists";

/** The causes that are fixed on another page or in the configuration, by origin. */
const causes: Record<string, readonly [string, Place]> = {
  blocked: ["An address list or a country rule denies this IP address.", "lists"],
  unauthenticated: ["The caller must send a valid token or API key.", "caller"],
  forbidden: ["The credential lacks a permission that the route requires, or it is a key for other routes.", "route"],
  denied: ["The route's rule or authorizer denied this request.", "route"],
  "no-route": ["No route matches this host, path and method.", "tester"],
  "method-not-allowed": ["No route accepts this method on this path.", "tester"],
  maintenance: ["The route was in maintenance mode.", "route"],
  "body-too-large": ["The body exceeds the maximum size for this route.", "route"],
  "upstream-timeout": ["The service did not respond within the timeout.", "route"],
  "service-busy": ["The service had no free slot for this caller.", "service"],
  "no-upstream": ["No upstream of the service was available.", "service"],
  "connect-failed": ["sluice could not connect to the upstream.", "service"],
  "upstream-reset": ["The upstream closed the connection before it responded.", "service"],
};

function causeOf({ origin, status }: Line): readonly [string, Place] | undefined {
  if (origin !== "upstream") return causes[origin];
  if (status === 429) return ["The service itself returned this 429. Raising a limit in sluice does not help.", "service"];
  return status >= 500 ? ["The service itself returned this error.", "service"] : undefined;
}

function Elsewhere({ line }: { line: Line }) {
  const href = useHref();
  const cause = causeOf(line);
  if (!cause) return null;
  const { route, service, key_id: key, tenant, method } = line;
  const links: Record<Place, [string, string | undefined]> = {
    route: ["View route", route && href("/routes", route)],
    service: ["View service", service && href("/routes", undefined, { service })],
    tester: ["Test routing", href("/routes", undefined, { url: `${line.tls ? "https" : "http"}://${line.host}${line.path}`, method, tenant })],
    caller: key ? ["View API key", href("/keys", key)] : ["View activity from this address", href("/security", undefined, { address: line.client_ip })],
    lists: ["View address lists", href("/security", undefined, { tab: "lists" })],
  };
  const [label, to] = links[cause[1]];
  return <Offer text={cause[0]}>{to && <a href={to}>{label}</a>}</Offer>;
}
