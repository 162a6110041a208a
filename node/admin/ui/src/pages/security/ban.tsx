import { useState } from "preact/hooks";
import { api, ApiError, ok, onlyNew, type Schema } from "../../api/client";
import { Badge, Dialog, exact, Few, Field, Form, Loaded, useLoad, useOpened } from "../../kit";
import { TenantNameAndId } from "../tenants/name";
import { Change, Created, Existing, lengths, NoEffect, type Entry } from "./entry";
import { Target, tenantOf } from "./target";

type Preview = Schema<"BanPreview">;

interface DialogProps {
  /** Targets that the filters allow. The first is preselected. */
  targets: readonly string[];
  onClose: () => void;
}

/**
 * Creates bans. It shows what they would have rejected, and then on how many nodes they are in force. A target that is
 * banned already keeps its ban.
 */
export function BanDialog({ onClose, ...live }: DialogProps & { chosen?: readonly string[]; why: string }) {
  const { targets, chosen: first = targets, why } = useOpened(live);
  const [chosen, setChosen] = useState(first);
  const [except, setExcept] = useState<readonly string[]>([]);
  const [made, setMade] = useState<readonly Entry[]>();
  const [banned, setBanned] = useState<readonly string[]>([]);
  const [changing, setChanging] = useState<Entry>();
  const [exempting, setExempting] = useState<string>();
  const ban = async (values: Record<string, string>) => {
    if (chosen.length === 0) throw new ApiError(422, "Nothing selected", "Select at least one target to ban.");
    const body = { for: values.for ?? "1h", reason: values.reason ?? "", except: [...except] };
    // When one is not valid, none is made.
    for (const target of chosen) await api.POST("/api/v1/bans", { params: { query: { dry_run: true } }, body: { ...body, target } });
    const created: Entry[] = [];
    const existing: string[] = [];
    for (const target of chosen) { // one after the other, because each ban adds itself to the exceptions
      try {
        created.push(await ok(api.POST("/api/v1/bans", { headers: onlyNew, body: { ...body, target } })));
      } catch (error) {
        if (!(error instanceof ApiError && error.exists)) throw error;
        existing.push(target);
        setBanned([...existing]);
        if (existing.length === chosen.length) throw error;
      }
    }
    setBanned(existing);
    setMade(created);
  };
  const others = () => banned.map((target) => <Existing key={target} kind="ban" target={target} onChange={setChanging} />);
  if (changing) return <Change kind="ban" of={changing} except={except} onClose={made ? () => setChanging(undefined) : onClose} />;
  if (exempting) return <ExceptionDialog targets={[exempting]} ban={made?.[0]?.target} onClose={() => setExempting(undefined)} />;
  if (made) {
    return (
      <Created kind="ban" entries={made} onClose={onClose}>
        {others()}
        <Hits targets={chosen} done except={[]} exempt={setExempting} />
      </Created>
    );
  }
  const toggle = (target: string) => setExcept(except.includes(target) ? except.filter((t) => t !== target) : [...except, target]);
  return (
    <Dialog title="Create ban" onClose={onClose}>
      <Form submit="Ban" look="danger" onSubmit={ban} existing={others} onCancel={onClose}>
        {targets.length < 2 ? <p class="target"><Target of={targets[0] ?? ""} /></p> : (
          <div class="targets" role="group" aria-label="Targets to ban">
            {targets.map((t) => (
              <label key={t}>
                <input type="checkbox" checked={chosen.includes(t)} onChange={(e) => setChosen(targets.filter((x) => (x === t ? e.currentTarget.checked : chosen.includes(x))))} />
                <span><Target of={t} /></span>
              </label>
            ))}
          </div>
        )}
        {chosen.length > 0 && <Hits targets={chosen} done={false} except={except} exempt={toggle} />}
        <Field label="Duration" name="for" options={lengths} value="1h" />
        <Field label="Reason" name="reason" value={why} required help="Shown to other operators." />
      </Form>
    </Dialog>
  );
}

/** Exempts a target from all bans, for as long as one of them lasts or for a while. ban is one that has hit the caller. */
export function ExceptionDialog({ onClose, ...live }: DialogProps & { ban?: string | undefined }) {
  const { targets, ban } = useOpened(live);
  const [target, setTarget] = useState(targets[0] ?? "");
  const [made, setMade] = useState<Entry>();
  const [changing, setChanging] = useState<Entry>();
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { source: "operator", sort: "-until", limit: 1000 } }, signal })), []);
  if (changing) return <Change kind="exception" of={changing} onClose={onClose} />;
  if (made) return <Created kind="exception" entries={[made]} onClose={onClose} />;
  const save = async ({ for: length = "24h", reason = "" }: Record<string, string>) => {
    const body = { target, reason, ...(length.startsWith("ban ") ? { ban: length.slice(4) } : { for: length }) };
    setMade(await ok(api.POST("/api/v1/allowances", { headers: onlyNew, body })));
  };
  return (
    <Dialog title="Exempt from bans" onClose={onClose}>
      <p>Bans and global address lists will not apply to this caller. Authentication and rate limits still apply.</p>
      <Loaded of={bans} lines={4}>
        {({ items }) => {
          const banned = new Set([...(ban ? [ban] : []), ...items.map((b) => b.target)]);
          const own = ban ?? targets.find((t) => banned.has(t));
          return (
            <Form submit="Exempt" onCancel={onClose} onSubmit={save} existing={() => <Existing kind="exception" target={target} onChange={setChanging} />}>
              <Caller targets={targets} value={target} onInput={setTarget} />
              <Field label="Duration" name="for" pointer="#/ban" value={own ? `ban ${own}` : "24h"}
                options={[...lengths, ...[...banned].map((of) => [`ban ${of}`, `until the ban of ${of} ends`] as const)]} />
              <Field label="Reason" name="reason" value="Customer banned by mistake" required />
            </Form>
          );
        }}
      </Loaded>
    </Dialog>
  );
}

function Caller({ targets, value, onInput }: { targets: readonly string[]; value: string; onInput: (value: string) => void }) {
  if (targets.length < 2) return <p class="target"><Target of={value} /></p>;
  const tenant = tenantOf(value);
  return <Field label="Caller" name="target" options={targets.map((t) => [t, t] as const)} value={value} onInput={onInput}
    help={tenant && <TenantNameAndId id={tenant} />} />;
}

/** The most callers that a preview asks for. */
const mostCallers = 1000;

interface HitsProps {
  targets: readonly string[];
  done: boolean;
  /** Who is exempt for as long as the bans last. */
  except: readonly string[];
  /** Exempts a caller, or takes that back. */
  exempt: (target: string) => void;
}

/** What the bans would have rejected in the last 15 minutes. */
function Hits({ targets, ...rest }: HitsProps) {
  const previews = useLoad(
    (signal) => Promise.all(targets.map((target) => ok(api.GET("/api/v1/bans:preview", { params: { query: { target, top: mostCallers } }, signal })))),
    [targets],
  );
  const fresh = previews.busy ? { ...previews, data: undefined } : previews; // figures of other targets would mislead
  return <section class="hits" aria-label="In the last 15 minutes"><Loaded of={fresh} lines={2}>{(all) => <Verdict {...rest} previews={all} />}</Loaded></section>;
}

function widestKind(p: Preview): string {
  return ["tenant", "key", "subject", "address"].find((kind) => p.hit[kind]?.length) ?? "";
}

/** Whether the ban would hit more callers than the preview lists. */
function isCut(p: Preview): boolean {
  const kind = widestKind(p);
  return (p.hit_total?.[kind] ?? 0) > mostCallers || p.cut?.includes(kind) === true;
}

/** The callers with good requests, by the widest identity that each ban's callers have. */
function customers(previews: readonly Preview[]): { kind: string; value: string; target: string; good: number }[] {
  const all = new Map<string, ReturnType<typeof customers>[number]>();
  for (const p of previews) {
    const kind = widestKind(p);
    for (const { value, good } of p.hit[kind] ?? []) {
      const target = kind === "address" ? value : `${kind}=${value}`;
      all.set(target, { kind, value, target, good: good + (all.get(target)?.good ?? 0) });
    }
  }
  return [...all.values()].sort((a, b) => b.good - a.good);
}

function Verdict({ previews, done, except, exempt }: Omit<HitsProps, "targets"> & { previews: readonly Preview[] }) {
  const sum = (of: (p: Preview) => number | undefined) => previews.reduce((n, p) => n + (of(p) ?? 0), 0);
  const good = sum((p) => p.total.good);
  const attacks = sum((p) => p.passed_attacks);
  const exempted = sum((p) => p.exempt);
  const callers = customers(previews);
  const unlisted = good - callers.reduce((n, c) => n + c.good, 0);
  const partial = previews.find((p) => p.sample || !p.complete || p.missing.length > 0);
  return (
    <>
      {previews.some((p) => p.self) && <p><Badge state="bad">This includes you</Badge> Your own IP address matches this ban.</p>}
      {!done && previews.map((p) => p.exempt_by && <p key={p.target}><NoEffect by={p.exempt_by} />{previews.length > 1 && <> It is that of <Target of={p.target} />.</>}</p>)}
      <p>{done ? "In the last 15 minutes, the banned callers sent:" : "In the last 15 minutes, this ban would have rejected:"}</p>
      <dl>
        <div><dd>{exact(Math.max(sum((p) => p.total.refused + p.total.failed) - attacks, 0))}</dd><dt>unsuccessful requests</dt></div>
        {attacks > 0 && <div><dd>{exact(attacks)}</dd><dt>{attacks === 1 ? "attack" : "attacks"} that got through</dt></div>}
        <div class={good > 0 ? "warn" : "fine"}><dd>{exact(good)}</dd><dt>successful requests</dt></div>
      </dl>
      <Few of={callers} first={5} beyond={previews.some(isCut) && "Preview a narrower ban to see the others."}>
        {(shown) => (
          <ul>
            {shown.map((c) => (
              <li key={c.target}>
                <span>{c.kind} <strong>{c.kind === "tenant" ? <TenantNameAndId id={c.value} /> : c.value}</strong>, {exact(c.good)} successful</span>
                {except.includes(c.target) ? (
                  <span class="exempt"><Badge state="good">Exempt until the ban ends</Badge><button type="button" class="quiet" onClick={() => exempt(c.target)}>Remove</button></span>
                ) : <button type="button" title={`Exempt ${c.target} until the ban ends`} onClick={() => exempt(c.target)}>Exempt</button>}
              </li>
            ))}
          </ul>
        )}
      </Few>
      {unlisted > 0 && <p class="rest">Other callers, such as anonymous ones, sent {exact(unlisted)} of the successful requests. Find them under Requests.</p>}
      {exempted > 0 && <p class="rest">Not counted: {exact(exempted)} of exempt callers, whom no ban rejects.</p>}
      {partial && <p><small>{gaps(partial)}</small></p>}
    </>
  );
}

function gaps(p: Preview): string {
  if (p.missing.length > 0) return `These numbers exclude ${p.missing.join(", ")}, which did not respond.`;
  return p.sample ? "Only recent requests in memory are counted. More successful requests may be affected." : "There were too many requests to count. The actual numbers are higher.";
}
