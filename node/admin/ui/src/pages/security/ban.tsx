import { useEffect, useState } from "preact/hooks";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { Action, Badge, Dialog, exact, Few, Field, Form, Icon, Loaded, toast, useLoad } from "../../kit";
import { TenantNameAndId } from "../tenants/name";
import { changed } from "./changes";
import { Target, tenantOf } from "./target";

type Preview = Schema<"BanPreview">;
type Where = Schema<"BanOnNodes">;

const lengths = [["15m", "15 minutes"], ["1h", "1 hour"], ["6h", "6 hours"], ["24h", "1 day"], ["7d", "7 days"], ["30d", "30 days"]] as const;

interface DialogProps {
  /** Targets that the filters allow. The first is preselected. */
  targets: readonly string[];
  onClose: () => void;
}

/** Creates bans. It shows what they would have rejected, and then on how many nodes they are in force. */
export function BanDialog({ targets, chosen: first = targets, why, onClose }: DialogProps & { chosen?: readonly string[]; why: string }) {
  const [chosen, setChosen] = useState(first);
  const [except, setExcept] = useState<readonly string[]>([]);
  const [made, setMade] = useState(false);
  const ban = async (values: Record<string, string>) => {
    if (chosen.length === 0) throw new ApiError(422, "Nothing selected", "Select at least one target to ban.");
    const body = { for: values.for ?? "1h", reason: values.reason ?? "", except: [...except] };
    try {
      // One after the other, because each ban adds itself to the exceptions. When one is not valid, none is made.
      for (const dry_run of [true, false]) {
        for (const target of chosen) await api.POST("/api/v1/bans", { params: { query: { dry_run } }, body: { ...body, target } });
      }
    } finally {
      changed();
    }
    setMade(true);
  };
  const exempt = async (target: string, yes: boolean) => {
    if (made && !yes) await removeException(target);
    for (const of of made && yes ? chosen : []) await api.POST("/api/v1/allowances", { body: { target, ban: of, reason: `exempt from the ban of ${of}` } });
    if (made) changed();
    setExcept(yes ? [...except, target] : except.filter((t) => t !== target));
  };
  const hits = <Hits targets={chosen} done={made} except={except} exempt={exempt} />;
  if (made) {
    return (
      <Dialog title="Ban created" onClose={onClose}>
        {chosen.map((target) => <Spread key={target} kind="bans" target={target} />)}
        {hits}
        <div class="buttons">
          <button type="button" class="main" onClick={onClose}>Done</button>
          <Action run={async () => {
            for (const target of chosen) await unban(target);
            onClose();
          }}>Undo</Action>
        </div>
      </Dialog>
    );
  }
  return (
    <Dialog title="Create ban" onClose={onClose}>
      <Form submit="Ban" look="danger" onSubmit={ban} onCancel={onClose}>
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
        {chosen.length > 0 && hits}
        <Field label="Duration" name="for" options={lengths} value="1h" />
        <Field label="Reason" name="reason" value={why} required help="Shown to other operators." />
      </Form>
    </Dialog>
  );
}

/** Exempts a target from all bans, for as long as one of them lasts or for a while. */
export function ExceptionDialog({ targets, onClose }: DialogProps) {
  const [target, setTarget] = useState(targets[0] ?? "");
  const [made, setMade] = useState(false);
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { source: "operator", sort: "-until", limit: 1000 } }, signal })), []);
  if (made) {
    return (
      <Dialog title="Ban exception created" onClose={onClose}>
        <Spread kind="allowances" target={target} />
        <div class="buttons">
          <button type="button" class="main" onClick={onClose}>Done</button>
          <Action run={async () => {
            await removeException(target);
            onClose();
          }}>Undo</Action>
        </div>
      </Dialog>
    );
  }
  const save = async ({ for: length = "24h", reason = "" }: Record<string, string>) => {
    await api.POST("/api/v1/allowances", { body: { target, reason, ...(length.startsWith("ban ") ? { ban: length.slice(4) } : { for: length }) } });
    changed();
    setMade(true);
  };
  return (
    <Dialog title="Exempt from bans" onClose={onClose}>
      <p>Bans and global address lists will not apply to this caller. Authentication and rate limits still apply.</p>
      <Loaded of={bans} lines={4}>
        {({ items }) => (
          <Form submit="Exempt" onCancel={onClose} onSubmit={save}>
            <Caller targets={targets} value={target} onInput={setTarget} />
            <Field label="Duration" name="for" value={items[0] ? `ban ${items[0].target}` : "24h"}
              options={[...items.map((b) => [`ban ${b.target}`, `until the ban of ${b.target} ends`] as const), ...lengths]} />
            <Field label="Reason" name="reason" value="Customer banned by mistake" required />
          </Form>
        )}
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
  exempt: (target: string, yes: boolean) => Promise<void>;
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
  const sum = (of: (t: Schema<"Tally">) => number) => previews.reduce((n, p) => n + of(p.total), 0);
  const good = sum((t) => t.good);
  const callers = customers(previews);
  const unlisted = good - callers.reduce((n, c) => n + c.good, 0);
  const partial = previews.find((p) => p.sample || !p.complete || p.missing.length > 0);
  return (
    <>
      {previews.some((p) => p.self) && <p><Badge state="bad">This includes you</Badge> Your own IP address matches this ban.</p>}
      <p>{done ? "In the last 15 minutes, the banned callers sent:" : "In the last 15 minutes, this ban would have rejected:"}</p>
      <dl>
        <div><dd>{exact(sum((t) => t.refused + t.failed))}</dd><dt>unsuccessful requests</dt></div>
        <div class={good > 0 ? "warn" : "fine"}><dd>{exact(good)}</dd><dt>successful requests</dt></div>
      </dl>
      <Few of={callers} first={5} beyond={previews.some(isCut) && "Preview a narrower ban to see the others."}>
        {(shown) => (
          <ul>
            {shown.map((c) => (
              <li key={c.target}>
                <span>{c.kind} <strong>{c.kind === "tenant" ? <TenantNameAndId id={c.value} /> : c.value}</strong>, {exact(c.good)} successful</span>
                {except.includes(c.target) ? ( // a toast would be covered by the dialog, so the button to undo is here
                  <span class="exempt"><Badge state="good">Exempt until the ban ends</Badge><Action look="quiet" run={() => exempt(c.target, false)}>Remove</Action></span>
                ) : <Action title={`Exempt ${c.target} until the ban ends`} run={() => exempt(c.target, true)}>Exempt</Action>}
              </li>
            ))}
          </ul>
        )}
      </Few>
      {unlisted > 0 && <p class="rest">Other callers, such as anonymous ones, sent {exact(unlisted)} of the successful requests. Find them under Requests.</p>}
      {partial && <p><small>{gaps(partial)}</small></p>}
    </>
  );
}

function gaps(p: Preview): string {
  if (p.missing.length > 0) return `These numbers exclude ${p.missing.join(", ")}, which did not respond.`;
  return p.sample ? "Only recent requests in memory are counted. More successful requests may be affected." : "There were too many requests to count. The actual numbers are higher.";
}

/** On how many nodes a ban or an exception is in force. It reloads until all nodes have it. */
function Spread({ kind, target }: { kind: "bans" | "allowances"; target: string }) {
  const [done, setDone] = useState(false);
  const where = useLoad(
    (signal) => ok<Where>(kind === "bans"
      ? api.GET("/api/v1/bans/{target}", { params: { path: { target } }, signal })
      : api.GET("/api/v1/allowances/{target}", { params: { path: { target } }, signal })),
    [kind, target],
    { every: done ? 0 : 1000 },
  );
  const data = where.data;
  useEffect(() => {
    if (data && data.waiting.length + data.missing.length === 0) setDone(true);
  }, [data]);
  return (
    <Loaded of={where} lines={1}>
      {({ nodes, waiting, missing, until }) => {
        const all = nodes.length + waiting.length + missing.length;
        return (
          <p>
            <Target of={target} /><br />
            <Badge state={nodes.length === all ? "good" : "warn"}>In force on {nodes.length} of {all} {all === 1 ? "node" : "nodes"}</Badge>{" "}
            until {new Date(until).toLocaleString([], { dateStyle: "medium", timeStyle: "short" })}
            {missing.length > 0 && <><br /><Icon name="warning" /> {missing.join(", ")} did not respond, and will apply it after reconnecting.</>}
          </p>
        );
      }}
    </Loaded>
  );
}

export async function removeException(target: string): Promise<void> {
  await api.DELETE("/api/v1/allowances/{target}", { params: { path: { target }, query: { reason: "ended in the admin UI" } } });
  changed();
}

/** Lifts a ban, and offers to undo that. */
export async function lift({ target, reason, until, action, except }: Schema<"Ban">): Promise<void> {
  await unban(target);
  toast(`Ban of ${target} lifted`, () => api.POST("/api/v1/bans", { body: { target, reason, until, action, except } }).then(changed));
}

async function unban(target: string): Promise<void> {
  await api.DELETE("/api/v1/bans/{target}", { params: { path: { target }, query: { reason: "ended in the admin UI" } } });
  changed();
}
