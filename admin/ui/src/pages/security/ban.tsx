import { useEffect, useState } from "preact/hooks";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { Action, Badge, Dialog, exact, Field, Form, Icon, Loaded, useLoad } from "../../kit";
import { changed } from "./changes";

type Preview = Schema<"BanPreview">;
type Where = Schema<"BanOnNodes">;

const lengths = [["15m", "15 minutes"], ["1h", "1 hour"], ["6h", "6 hours"], ["24h", "1 day"], ["7d", "7 days"], ["30d", "30 days"]] as const;

interface DialogProps {
  /** Targets that the filters allow. The first is preselected. */
  targets: readonly string[];
  onClose: () => void;
}

/** Creates bans. It shows what they would have refused, and then on how many nodes they are in force. */
export function BanDialog({ targets, chosen: first = targets, why, onClose }: DialogProps & { chosen?: readonly string[]; why: string }) {
  const [chosen, setChosen] = useState(first);
  const [except, setExcept] = useState<readonly string[]>([]);
  const [made, setMade] = useState(false);
  const ban = async (values: Record<string, string>) => {
    if (chosen.length === 0) throw new ApiError(422, "Nothing is chosen", "Tick what to block.");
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
  const letIn = async (target: string, yes: boolean) => {
    if (made && !yes) await disallow(target);
    for (const of of made && yes ? chosen : []) await api.POST("/api/v1/allowances", { body: { target, ban: of, reason: `excepted from the ban of ${of}` } });
    if (made) changed();
    setExcept(yes ? [...except, target] : except.filter((t) => t !== target));
  };
  const hits = <Hits targets={chosen} done={made} except={except} letIn={letIn} />;
  if (made) {
    return (
      <Dialog title="Blocked" onClose={onClose}>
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
    <Dialog title="Block this?" onClose={onClose}>
      <Form submit="Block" look="danger" onSubmit={ban} onCancel={onClose}>
        {targets.length < 2 ? <p class="target"><code>{targets[0]}</code></p> : (
          <div class="targets" role="group" aria-label="What to block">
            {targets.map((t) => (
              <label key={t}>
                <input type="checkbox" checked={chosen.includes(t)} onChange={(e) => setChosen(targets.filter((x) => (x === t ? e.currentTarget.checked : chosen.includes(x))))} />
                <code>{t}</code>
              </label>
            ))}
          </div>
        )}
        {chosen.length > 0 && hits}
        <Field label="For" name="for" options={lengths} value="1h" />
        <Field label="Reason" name="reason" value={why} required help="Shown to other operators with the ban." />
      </Form>
    </Dialog>
  );
}

/** Exempts a target from all bans, for as long as one of them lasts or for a while. */
export function AllowDialog({ targets, onClose }: DialogProps) {
  const [target, setTarget] = useState(targets[0] ?? "");
  const [made, setMade] = useState(false);
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { source: "operator", sort: "-until", limit: 20 } }, signal })), []);
  if (made) {
    return (
      <Dialog title="Let in" onClose={onClose}>
        <Spread kind="allowances" target={target} />
        <div class="buttons">
          <button type="button" class="main" onClick={onClose}>Done</button>
          <Action run={async () => {
            await disallow(target);
            onClose();
          }}>Undo</Action>
        </div>
      </Dialog>
    );
  }
  const allow = async ({ for: length = "24h", reason = "" }: Record<string, string>) => {
    await api.POST("/api/v1/allowances", { body: { target, reason, ...(length.startsWith("ban ") ? { ban: length.slice(4) } : { for: length }) } });
    changed();
    setMade(true);
  };
  return (
    <Dialog title="Let in?" onClose={onClose}>
      <p>Bans and address lists for all routes then no longer apply to it. Credentials and limits still do.</p>
      <Loaded of={bans} lines={4}>
        {({ items }) => (
          <Form submit="Let in" onCancel={onClose} onSubmit={allow}>
            <Target targets={targets} value={target} onInput={setTarget} />
            <Field label="For" name="for" value={items[0] ? `ban ${items[0].target}` : "24h"}
              options={[...items.map((b) => [`ban ${b.target}`, `as long as the ban of ${b.target}`] as const), ...lengths]} />
            <Field label="Reason" name="reason" value="A customer who was blocked by mistake" required />
          </Form>
        )}
      </Loaded>
    </Dialog>
  );
}

function Target({ targets, value, onInput }: { targets: readonly string[]; value: string; onInput: (value: string) => void }) {
  if (targets.length < 2) return <p class="target"><code>{value}</code></p>;
  return <Field label="What" name="target" options={targets.map((t) => [t, t] as const)} value={value} onInput={onInput} help="One target at a time." />;
}

interface HitsProps {
  targets: readonly string[];
  done: boolean;
  /** Who is let in for as long as the bans last. */
  except: readonly string[];
  letIn: (target: string, yes: boolean) => Promise<void>;
}

/** What the bans would have refused in the last 15 minutes. */
function Hits({ targets, ...rest }: HitsProps) {
  const previews = useLoad(
    (signal) => Promise.all(targets.map((target) => ok(api.GET("/api/v1/bans:preview", { params: { query: { target } }, signal })))),
    [targets],
  );
  const fresh = previews.busy ? { ...previews, data: undefined } : previews; // figures of other targets would mislead
  return <section class="hits" aria-label="In the last 15 minutes"><Loaded of={fresh} lines={2}>{(all) => <Verdict {...rest} previews={all} />}</Loaded></section>;
}

/** The callers with good requests, by the widest identity that each ban's callers have. */
function customers(previews: readonly Preview[]): { kind: string; value: string; target: string; good: number }[] {
  const all = new Map<string, ReturnType<typeof customers>[number]>();
  for (const p of previews) {
    const kind = ["tenant", "key", "subject", "address"].find((k) => p.hit[k]?.length) ?? "";
    for (const { value, good } of p.hit[kind] ?? []) {
      const target = kind === "address" ? value : `${kind}=${value}`;
      all.set(target, { kind, value, target, good: good + (all.get(target)?.good ?? 0) });
    }
  }
  return [...all.values()].sort((a, b) => b.good - a.good);
}

function Verdict({ previews, done, except, letIn }: Omit<HitsProps, "targets"> & { previews: readonly Preview[] }) {
  const sum = (of: (t: Schema<"Tally">) => number) => previews.reduce((n, p) => n + of(p.total), 0);
  const good = sum((t) => t.good);
  const partial = previews.find((p) => p.sample || !p.complete || p.missing.length > 0);
  return (
    <>
      {previews.some((p) => p.self) && <p><Badge state="bad">This includes you</Badge> Your own address would be blocked.</p>}
      <p>{done ? "In the last 15 minutes, the blocked callers sent" : "In the last 15 minutes it would have refused"}</p>
      <dl>
        <div><dd>{exact(sum((t) => t.refused + t.failed))}</dd><dt>{done ? "requests refused or failed" : "refused or failed anyway"}</dt></div>
        <div class={good > 0 ? "warn" : "fine"}><dd>{exact(good)}</dd><dt>good requests</dt></div>
      </dl>
      <ul>
        {customers(previews).map((c) => (
          <li key={c.target}>
            <span>{c.kind} <strong>{c.value}</strong>, {exact(c.good)} good</span>
            {except.includes(c.target) ? ( // a toast would be covered by the dialog, so the button to undo is here
              <span class="letin"><Badge state="good">Let in while the ban lasts</Badge><Action look="quiet" run={() => letIn(c.target, false)}>Not this one</Action></span>
            ) : <Action title={`Let ${c.target} in for as long as the ban lasts`} run={() => letIn(c.target, true)}>Let in</Action>}
          </li>
        ))}
      </ul>
      {partial && <p><small>{gaps(partial)}</small></p>}
    </>
  );
}

function gaps(p: Preview): string {
  if (p.missing.length > 0) return `The numbers do not include ${p.missing.join(", ")}, which did not respond.`;
  return p.sample ? "Only the latest requests that the nodes keep in memory are counted. There may be more good ones." : "There were too many requests to count them all.";
}

/** On how many nodes a ban or an allowance is in force. It reloads until all nodes have it. */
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
            <code>{target}</code><br />
            <Badge state={nodes.length === all ? "good" : "warn"}>In force on {nodes.length} of {all} {all === 1 ? "node" : "nodes"}</Badge>{" "}
            until {new Date(until).toLocaleString([], { dateStyle: "medium", timeStyle: "short" })}
            {missing.length > 0 && <><br /><Icon name="warning" /> {missing.join(", ")} did not respond; they get it when they are back.</>}
          </p>
        );
      }}
    </Loaded>
  );
}

export async function disallow(target: string): Promise<void> {
  await api.DELETE("/api/v1/allowances/{target}", { params: { path: { target }, query: { reason: "undone in the web UI" } } });
  changed();
}

export async function unban(target: string): Promise<void> {
  await api.DELETE("/api/v1/bans/{target}", { params: { path: { target }, query: { reason: "undone in the web UI" } } });
  changed();
}
