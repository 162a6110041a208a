import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, bytes, capital, Copy, duration, exact, Loaded, Meter, Time, useLoad } from "../../kit";
import { may } from "../../session";
import { Exchange, fetchPayload } from "../captures/payload";
import { Exclude } from "../security/exclude";
import { useRuleWords } from "../security/rulewords";
import { TenantNameAndId } from "../tenants/name";
import { endingOf, type Line, stateOf } from "./line";
import { BanCaller, NextStep } from "./next-step";
import { Repeated } from "./repeated";
import { tierSourceWords } from "../tenants/tier";

type Explanation = Schema<"Explanation">;
type Firewall = NonNullable<Explanation["firewall"]>;

/** One request, with the steps that led to its response. at is its time, because clients can repeat an id. */
export function One({ id, at }: { id: string; at: string | undefined }) {
  const [query] = useQuery();
  const request = useLoad((signal) => ok(api.GET("/api/v1/requests/{id}", { params: { path: { id }, query: { time: at } }, signal })), [id, at]);
  const href = useHref();
  return (
    <>
      <p class="back"><a href={href("/requests", undefined, { ...query, at: undefined })}>Requests</a></p>
      <Loaded of={request} lines={10}>{(x) => <Told x={x} line={x.request as unknown as Line} />}</Loaded>
    </>
  );
}

function Told({ x, line }: { x: Explanation; line: Line }) {
  const href = useHref();
  const [banning, setBanning] = useState(false);
  const ending = endingOf(line);
  const served = line.origin === "upstream" && line.status < 500 && line.status !== 429 && !x.firewall?.findings.length;
  const [rule, setRule] = useState<{ id: number; argument?: string | undefined }>();
  return (
    <>
      <h1><span class="method">{line.method}</span> {line.path}</h1>
      <p class="requests-outcome">
        <Badge state={ending.state}>{line.status}</Badge> {capital(ending.words)}
        <small><Time at={line.time} /> · {duration(line.duration_ms)}{line.error && ` · ${line.error}`}</small>
      </p>
      <Repeated of={line} page="/requests" />
      <NextStep x={x} line={line} />
      {x.notes?.map((n) => <p key={n}><Badge state="warn">Note</Badge> {capital(n)}</p>)}
      <ol class="steps">
        <Step title="Client">
          <a href={href("/security", undefined, { address: line.client_ip })}>{line.client_ip}</a>{line.peer_ip && <> via {line.peer_ip}</>}
          {" "}over {line.protocol}{line.tls && `, ${line.tls}`} to {line.host}
          {line.user_agent && <div><small>{line.user_agent}</small></div>}
        </Step>
        <Step title="Route">
          {line.route ? <>{line.route}{line.service && <> to service {line.service}</>}{line.operation && <small> {line.operation}</small>}</> : "No route matched, or the request was rejected before routing."}
        </Step>
        <Step title="Caller">
          {line.tenant ? <><a href={href("/tenants", line.tenant)}><TenantNameAndId id={line.tenant} /></a>{line.tier && `, tier ${line.tier}`}{x.tier_source && ` (${tierSourceWords(x.tier_source)})`}</> : "No tenant"}
          {" "}<small>{[line.auth, line.tenant_source && `tenant from ${line.tenant_source}`, line.subject, line.key_id, line.rejected_key_id && `rejected key ${line.rejected_key_id}`].filter(Boolean).join(" · ")}</small>
        </Step>
        {x.firewall && <Found title="Firewall" found={x.firewall} onExclude={setRule} />}
        {(x.limits ?? []).length > 0 && (
          <Step title="Limits">
            {x.limits?.map((l) => (
              <div key={l.policy} class="limit">
                <span>{l.policy} <small>{[l.remaining, l.limit].map((n) => exact(n / 10 ** (l.decimals ?? 0), l.decimals)).join(" of ")}{l.unit && ` ${l.unit}`} remaining{l.per_user && " for this user"}{l.wait_seconds ? `, retry in ${duration(l.wait_seconds * 1000)}` : ""}
                  {l.billing_day && `, resets on day ${l.billing_day}`}{l.corrected && `, corrected by ${exact(l.corrected / 10 ** (l.decimals ?? 0), l.decimals)}`}</small></span>
                <Meter value={l.limit - l.remaining} of={l.limit} label={`Usage of ${l.policy}`} />
                <Badge state={l.refused ? "bad" : l.shadow ? "info" : "good"}>{l.refused ? "Exceeded" : l.shadow ? "Counted only" : "Within limit"}</Badge>
              </div>
            ))}
          </Step>
        )}
        {(x.tries ?? []).length > 0 && (
          <Step title="Service">
            {x.tries?.map((t, i) => (
              <div key={i}>
                <Badge state={t.error || !t.status ? "bad" : stateOf(t.status)}>{t.status ?? "no response"}</Badge> {t.upstream}, after {duration(t.took_ms)}{t.error && `: ${t.error}`}
              </div>
            ))}
          </Step>
        )}
        {x.firewall_response && <Found title="Response firewall" found={x.firewall_response} onExclude={setRule} />}
        <Step title="Response">
          {line.status}, {bytes(line.bytes_out)}. sluice added {duration(line.overhead_ms)} of the total {duration(line.duration_ms)}.
        </Step>
      </ol>
      {may("operator") && <Captured line={line} />}
      {served && may("operator") && <p><button type="button" onClick={() => setBanning(true)}>Ban caller…</button></p>}
      <p class="known"><small>Request ID: {line.request_id}</small><Copy text={line.request_id} label="Copy request ID" />
        <small>The node {x.node} handled this request.{x.source !== "memory" && " Only its access log entry is left, which omits limit and retry details."}</small></p>
      <details><summary>Access log entry</summary><pre>{JSON.stringify(line, null, 2)}</pre></details>
      {banning && <BanCaller line={line} onClose={() => setBanning(false)} />}
      {rule && <Exclude rule={rule.id} argument={rule.argument} tenant={line.tenant} route={line.route} onClose={() => setRule(undefined)} />}
    </>
  );
}

/** The request's payload, if a capture has logged it. Few are, so a search that fails is left to the page Captures. */
function Captured({ line: { request_id, time } }: { line: Line }) {
  const payload = useLoad((signal) => fetchPayload(request_id, time, signal), [request_id, time]).data?.items[0];
  return payload ? <Exchange of={payload} /> : null;
}

function Step({ title, children }: { title: string; children: ComponentChildren }) {
  return <li><h2>{title}</h2><div>{children}</div></li>;
}

interface FoundProps {
  title: string;
  found: Firewall;
  onExclude: (rule: { id: number; argument?: string | undefined }) => void;
}

function Found({ title, found, onExclude }: FoundProps) {
  const words = useRuleWords(found.findings.length > 0);
  return (
    <Step title={title}>
      <Badge state={found.action === "block" ? "bad" : "warn"}>{found.action === "block" ? "Blocked" : "Detected, not blocked"}</Badge> score {found.score}
      {found.limit && <>, exceeds the limit {found.limit}</>}
      {[...new Set(found.findings.map((f) => f.part))].map((part) => {
        const findings = found.findings.filter((f) => f.part === part);
        const text = findings[0]?.text ?? findings[0]?.match;
        return (
          <div key={part ?? ""}>
            {part && <p>In <code>{part}</code>{text && <>: <code>{text}</code></>}</p>}
            <ul>
              {findings.map((f) => (
                <li key={f.rule}>
                  <strong>{words?.get(String(f.rule))?.message}</strong> <small>rule {f.rule}</small>
                  {may("admin") && <button type="button" class="quiet" onClick={() => onExclude({ id: f.rule, argument: argument(part) })}>Exclude this rule…</button>}
                </li>
              ))}
            </ul>
          </div>
        );
      })}
    </Step>
  );
}

/** The argument in a part of a request: json.note in ARGS:json.note. */
function argument(part: string | undefined): string | undefined {
  return part?.startsWith("ARGS:") ? part.slice(5) : undefined;
}
