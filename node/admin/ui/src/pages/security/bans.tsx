import { useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { Badge, Choice, Dialog, Empty, exact, Few, Field, Filters, follow, Form, Icon, Loaded, short, Table, Time, toast, useLoad, type Column } from "../../kit";
import { may } from "../../session";
import { BanDialog, ExceptionDialog } from "./ban";
import { End, NoEffect, tryEntry, type Kind } from "./entry";
import { Person } from "../operators/person";
import { Target } from "./target";

type Ban = Schema<"Ban">;

const actions: Record<string, string> = { block: "Reject with 403", challenge: "Reject with 429", tarpit: "Delay" };

/** Returns the filter for the requests of a suspect. The detector counts most subjects within their tenant. */
function filterOf({ kind, target }: { kind: string; target: string }): Record<string, string> {
  const [, tenant, subject] = /^tenant=(\S+) and subject=(.+)$/.exec(target) ?? [];
  if (tenant && subject) return { tenant, subject };
  return { [kind]: kind === "address" ? target : target.slice(kind.length + 1) };
}

function Ending({ ban, kind }: { ban: Ban; kind: Kind }) {
  if (!may("operator")) return null;
  return ban.source === "file" ? <small>set in the configuration</small> : <End kind={kind} of={ban} />;
}

const latest = { sort: "-since", limit: 6 };

/** The latest bans and exceptions, each with its end. */
export function InForce() {
  const href = useHref();
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: latest }, signal })), [], { every: follow });
  const exceptions = useLoad((signal) => ok(api.GET("/api/v1/allowances", { params: { query: latest }, signal })), [], { every: follow });
  const all = [
    ...(bans.data?.items ?? []).map((ban) => ({ ban, kind: "ban" as const })),
    ...(exceptions.data?.items ?? []).map((ban) => ({ ban, kind: "exception" as const })),
  ];
  return (
    <section class="inforce">
      <h2>Active bans and exceptions</h2>
      <Loaded of={bans} lines={2}>
        {() => all.length === 0 ? <p class="none">No active bans. To ban a caller, filter by it or open the tab Bans.</p> : (
          <ul>
            {all.map(({ ban, kind }) => (
              <li key={`${kind} ${ban.target} ${ban.source}`}>
                <div>
                  <Badge state={kind === "ban" ? "bad" : "good"}>{kind === "ban" ? "Banned" : "Exempt"}</Badge> <Target of={ban.target} />
                  <small> ends {ban.bans && "with its ban, "}<Time at={ban.until} as="ago" />{kind === "ban" && <> · {short(ban.hits)} hits</>} · {ban.reason}{ban.by && <> (<Person name={ban.by} />)</>}</small>
                  {ban.exempt_by && <small class="below"><NoEffect by={ban.exempt_by} /></small>}
                </div>
                <Ending ban={ban} kind={kind} />
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      {(bans.data?.next ?? exceptions.data?.next) && (
        <p class="rest">These are only the latest. <a href={href("/security", undefined, { tab: "bans" })}>View all bans and exceptions</a></p>
      )}
    </section>
  );
}

/** All bans and exceptions, and the callers that the detector watches. */
export function Bans() {
  const [adding, setAdding] = useState<Kind>();
  const [targets, setTargets] = useState<string[]>();
  const columns = (kind: Kind): Column<Ban>[] => [
    { title: "Target", cell: (b) => <><Target of={b.target} />{b.exempt_by && <small class="below"><NoEffect by={b.exempt_by} /></small>}</>, text: (b) => b.target, sort: "target" },
    ...(kind === "ban" ? [{ title: "Action", cell: (b: Ban) => actions[b.action ?? ""] ?? b.action, text: (b: Ban) => b.action, minor: true }] : []),
    { title: "Reason", cell: (b) => b.reason, text: (b) => b.reason },
    { title: "Created by", cell: (b) => <Person name={b.by ?? b.source} />, text: (b) => b.by ?? b.source, minor: true },
    { title: "Created", cell: (b) => b.since && <Time at={b.since} />, text: (b) => b.since, sort: "since", minor: true },
    { title: "Ends", cell: (b) => <><Time at={b.until} as="ago" />{b.bans && <small class="below">with its ban</small>}</>, text: (b) => b.until, sort: "until" },
    ...(kind === "ban" ? [{ title: "Hits", minor: true, cell: (b: Ban) => exact(b.hits), text: (b: Ban) => b.hits, sort: "hits", number: true }] : []),
    { title: "", cell: (b) => <Ending ban={b} kind={kind} /> },
  ];
  return (
    <>
      {may("operator") && (
        <div class="actions">
          <button type="button" class="main" onClick={() => setAdding("ban")}><Icon name="plus" /> New ban</button>
          <button type="button" onClick={() => setAdding("exception")}><Icon name="plus" /> New exception</button>
          <Lift />
        </div>
      )}
      <Filters>
        <Choice name="by" label="Source" options={[["", "All"], ["operator", "Operators"], ["detector", "Detector"], ["file", "Configuration"]]} />
      </Filters>
      <BanTable columns={columns("ban")} />
      <h2>Ban exceptions</h2>
      <Table name="ban exceptions" prefix="a." order="until" columns={columns("exception")} deps={[]} every={follow} id={(b) => b.target}
        more={[["Ends with the bans", (b) => b.bans?.join("; ")]]}
        load={(page, signal) => ok(api.GET("/api/v1/allowances", { params: { query: page }, signal }))}
        empty={<p class="none">No exceptions. Add one for your office network, or for a customer who was banned by mistake.</p>} />
      <Suspects onBan={(t) => {
        setTargets([t]);
        setAdding("ban");
      }} />
      {adding && !targets && <Targets kind={adding} onClose={() => setAdding(undefined)} onTargets={setTargets} />}
      {adding === "ban" && targets && <BanDialog targets={targets} why="" onClose={close} />}
      {adding === "exception" && targets && <ExceptionDialog targets={targets} onClose={close} />}
    </>
  );

  function close() {
    setAdding(undefined);
    setTargets(undefined);
  }
}

function BanTable({ columns }: { columns: Column<Ban>[] }) {
  const [{ by = "" }] = useQuery();
  return (
    <Table name="bans" order="until" columns={columns} deps={[by]} every={follow} id={(b) => `${b.source} ${b.target}`}
      more={[["Source", (b) => b.source], ["Exceptions", (b) => b.except?.join("; ")], ["Overridden by", (b) => b.exempt_by]]}
      load={(page, signal) => ok(api.GET("/api/v1/bans", { params: { query: { ...page, ...(by && { source: by as "operator" }) } }, signal }))}
      empty={<Empty title="No active bans"><p>Use the Attacks tab to find and ban an attacker.</p></Empty>} />
  );
}

/** Asks for targets, and has the API check and normalize them. */
function Targets({ kind, onTargets, onClose }: { kind: Kind; onTargets: (targets: string[]) => void; onClose: () => void }) {
  const ban = kind === "ban";
  return (
    <Dialog title={ban ? "New ban" : "New ban exception"} onClose={onClose}>
      <Form submit="Next" onCancel={onClose} onSubmit={async ({ target = "" }) => {
        const texts = target.split("\n").flatMap(targetsIn).map((t) => t.trim()).filter(Boolean);
        if (texts.length === 0) throw new ApiError(422, "No target", "Enter a target, such as 203.0.113.0/24.");
        const would = await Promise.all(texts.map((text) => tryEntry(kind, text)));
        const list = would.flatMap((b) => b.target.split(" and ")).find((part) => /^(tenant|key)=.*[\s,;]/.test(part)); // no id has these
        if (list) throw new ApiError(422, "Unclear target", `“${list}” matches nobody. Write one target on each line, or join conditions with “and”.`);
        onTargets([...new Set(would.map((b) => b.target))]);
      }}>
        <Field label="Target" name="target" type={ban ? "area" : "text"} required autoFocus placeholder="203.0.113.0/24"
          help={ban ? <>One per line: an IP address or network, country=KP, asn=64496, tenant=, subject=, key=, route=, path=/api/export/* or agent=sqlmap.
            To combine conditions, put them on one line: <code>path=/api/login and agent=curl</code></> : "An IP address or network, tenant=, subject= or key=."} />
      </Form>
    </Dialog>
  );
}

/** Splits a list of addresses, or of one kind such as tenant=a, tenant=b. Other values may have commas and spaces. */
function targetsIn(line: string): string[] {
  const kind = /^\s*(\w+=)/.exec(line)?.[1];
  if (!line.includes("=")) return line.split(/[\s,;]+/);
  return kind && !line.includes(" and ") ? line.split(new RegExp(`[\\s,;]+(?=${kind})`)) : [line];
}

function banCount(bans: readonly Ban[]): string {
  return bans.length === 1 ? "1 ban" : `${exact(bans.length)} bans`;
}

/** Lifts the detector's latest bans. After a bad deployment, customers can look like attackers. */
function Lift() {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>Lift recent automatic bans</button>
      {open && <LiftDialog onClose={() => setOpen(false)} />}
    </>
  );
}

const recent = { last: "15m", reason: "false positive" };

/** It lifts only the bans that it has shown. */
function LiftDialog({ onClose }: { onClose: () => void }) {
  const found = useLoad((signal) => ok(api.POST("/api/v1/bans:lift", { params: { query: { dry_run: true } }, body: recent, signal })), []);
  const lift = async (seen: readonly Ban[]) => {
    const { lifted } = await ok(api.POST("/api/v1/bans:lift", { body: { ...recent, revisions: seen.map((b) => b.revision ?? 0) } }));
    toast(`${banCount(lifted)} lifted`);
    onClose();
  };
  return (
    <Dialog title="Lift recent automatic bans?" onClose={onClose}>
      <Loaded of={found} lines={3}>
        {({ lifted: seen }) => seen.length === 0 ? <p>The detector created no bans in the last 15 minutes.</p> : (
          <Form submit={`Lift ${banCount(seen)}`} onSubmit={() => lift(seen)} onCancel={onClose}>
            <p>The detector created {banCount(seen)} in the last 15 minutes.</p>
            <Few of={seen} first={10}>
              {(shown) => <ul>{shown.map((b) => <li key={b.target}><Target of={b.target} /> <small>{b.reason}</small></li>)}</ul>}
            </Few>
          </Form>
        )}
      </Loaded>
    </Dialog>
  );
}

/** Callers with several violations lately, those closest to a ban first. */
function Suspects({ onBan }: { onBan: (target: string) => void }) {
  const suspects = useLoad((signal) => ok(api.GET("/api/v1/suspects", { signal })), [], { every: 10_000 });
  const href = useHref();
  return (
    <section class="suspects">
      <h2>Repeated violations</h2>
      <Loaded of={suspects} lines={3}>
        {({ items, missing, total = 0 }) => (
          <>
            {missing.length > 0 && <p><Badge state="warn">Incomplete</Badge> {missing.join(", ")} did not respond.</p>}
            {items.length === 0 ? <p class="none">No callers have repeated violations.</p> : (
              <Few of={items} first={20} beyond={total > items.length && "The others are further from a ban. Find them under Attacks."}>
                {(shown) => (
                  <ul>
                    {shown.map((s) => (
                      <li key={`${s.target} ${s.rule}`}>
                        <div>
                          <a href={href("/security", undefined, filterOf(s))}><Target of={s.target} /></a>
                          <small> {s.what}, <Time at={s.seen} as="ago" /></small>
                        </div>
                        <span class="number">{exact(Math.round(s.count))} of {exact(s.limit)}</span>
                        {s.banned ? <Badge state="bad">Banned</Badge> : may("operator") && <button type="button" onClick={() => onBan(s.target)}>Ban</button>}
                      </li>
                    ))}
                  </ul>
                )}
              </Few>
            )}
          </>
        )}
      </Loaded>
    </section>
  );
}
