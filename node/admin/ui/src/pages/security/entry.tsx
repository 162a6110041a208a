import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { api, ApiError, asSeen, ok, type Schema } from "../../api/client";
import { Action, Ask, Badge, Dialog, Field, follow, Form, Icon, Loaded, Time, toast, useLoad, useOpened } from "../../kit";
import { Person } from "../operators/person";
import { Target } from "./target";

/** A ban or a ban exception. */
export type Entry = Schema<"EarlierBan">;
export type Kind = "ban" | "exception";

export const lengths = [["15m", "15 minutes"], ["1h", "1 hour"], ["6h", "6 hours"], ["24h", "1 day"], ["7d", "7 days"], ["30d", "30 days"]] as const;

/** Returns the entry that would be written for a target, with the one that it has now. The API normalizes the target. */
export function tryEntry(kind: Kind, target: string, signal: AbortSignal | null = null): Promise<Schema<"Ban">> {
  const call = { params: { query: { dry_run: true } }, body: { target, for: "1h", reason: "dry run" }, signal };
  return ok(kind === "ban" ? api.POST("/api/v1/bans", call) : api.POST("/api/v1/allowances", call));
}

/** Ends an entry, unless it has changed. Other bans of its target stay. */
function end(kind: Kind, { target, revision }: Entry, reason: string) {
  const call = { params: { path: { target }, query: { reason } }, headers: asSeen(revision) };
  return kind === "ban" ? api.DELETE("/api/v1/bans/{target}", call) : api.DELETE("/api/v1/allowances/{target}", call);
}

/** Who has made an entry, until when and why. */
function Facts({ of: e }: { of: Entry }) {
  const by = e.source === "operator" ? <Person name={e.by ?? ""} /> : e.source === "file" ? "the configuration" : "the detector";
  return <>Set by {by} until {e.bans && "its ban ends, at "}<Time at={e.until} as="minute" />. Reason: “<bdi>{e.reason}</bdi>”</>;
}

/** Says why a ban rejects nobody. */
export function NoEffect({ by }: { by: string }) {
  return <><Badge state="warn">No effect</Badge> {by === "allowlist" ? "An allowlist" : <>The ban exception for <Target of={by} /></>} overrides this ban.</>;
}

/** The button that ends an entry. It asks first, because a new entry would have another author and start. */
export function End({ kind, of: e, label, look }: { kind: Kind; of: Entry; label?: string; look?: "main" }) {
  const [verb, noun, done] = kind === "ban" ? ["Lift", "ban", `Ban of ${e.target} lifted`] : ["Remove", "exception", `Exception for ${e.target} removed`];
  const run = async () => {
    await end(kind, e, "Ended in the admin UI");
    toast(done);
  };
  return (
    <Ask label={label ?? verb} look={look} title={`${verb} this ${noun}?`} submit={`${verb} ${noun}`} run={run}>
      <p class="target"><Target of={e.target} /></p>
      <p><Facts of={e} /></p>
      <p>{kind === "ban" ? "Exceptions that last only as long as this ban end with it." : "Bans will apply to this caller again."}</p>
    </Ask>
  );
}

/** Shows the entry that a target has already, and offers to change it. */
export function Existing({ kind, target, onChange }: { kind: Kind; target: string; onChange: (e: Entry) => void }) {
  const tried = useLoad((signal) => tryEntry(kind, target, signal), [kind, target]);
  return (
    <Loaded of={tried} lines={2}>
      {({ before }) => before && (
        <p>
          <Target of={target} /> is {kind === "ban" ? "banned" : "exempt"} already. <Facts of={before} />{" "}
          <button type="button" onClick={() => onChange(before)}>{before.source === "operator" ? `Change this ${kind}` : "Add your own ban"}</button>
        </p>
      )}
    </Loaded>
  );
}

/** Changes the end or the reason of an entry. A ban of the detector or the configuration stays, beside a new one. */
export function Change({ kind, of, except = [], onClose }: { kind: Kind; of: Entry; except?: readonly string[]; onClose: () => void }) {
  const e = useOpened(of);
  const replaces = e.source === "operator";
  const save = async ({ for: length, reason = "" }: Record<string, string>) => {
    const headers = asSeen(e.revision);
    const body = { target: e.target, reason, ...(length ? { for: length } : { until: e.until }) };
    if (kind === "ban") await api.POST("/api/v1/bans", { headers, body: { ...body, except: [...except], action: replaces ? e.action : "block" } });
    else await api.POST("/api/v1/allowances", { headers, body });
    toast(kind === "ban" ? `Ban of ${e.target} saved` : `Exception for ${e.target} saved`);
    onClose();
  };
  return (
    <Dialog title={replaces ? `Change ${kind}` : "Add your own ban"} onClose={onClose}>
      <Form submit="Save" onSubmit={save} onCancel={onClose}>
        <p class="target"><Target of={e.target} /></p>
        <p><Facts of={e} /></p>
        {!replaces && <p>That ban stays. Yours rejects every matching request with 403, also those of verified callers.</p>}
        {e.bans && <p>Once saved, it no longer follows its ban.</p>}
        {except.map((target) => <p key={target}><Target of={target} /> will be exempt until the ban ends.</p>)}
        <Field label="Duration" name="for" options={replaces ? [["", "Keep the end"], ...lengths] : lengths} value={replaces ? "" : "1h"} help="From now." />
        <Field label="Reason" name="reason" value={replaces ? e.reason : ""} required />
      </Form>
    </Dialog>
  );
}

/** Shows on how many nodes new entries are in force, and the buttons of their dialog. */
export function Created({ kind, entries, onClose, children }: { kind: Kind; entries: readonly Entry[]; onClose: () => void; children?: ComponentChildren }) {
  const undo = async () => {
    for (const e of entries) await end(kind, e, "Undone in the admin UI");
    toast(kind === "ban" ? "Ban undone" : "Exception undone");
    onClose();
  };
  return (
    <Dialog title={kind === "ban" ? "Ban created" : "Ban exception created"} onClose={onClose}>
      {entries.map((e) => <Spread key={e.target} kind={kind} target={e.target} />)}
      {children}
      <div class="buttons">
        <button type="button" class="main" onClick={onClose}>Done</button>
        <Action run={undo}>Undo</Action>
      </div>
    </Dialog>
  );
}

/** On how many nodes an entry is in force. It reloads quickly until all nodes have it. */
function Spread({ kind, target }: { kind: Kind; target: string }) {
  const [done, setDone] = useState(false);
  const where = useLoad(
    (signal) => ok<Schema<"BanOnNodes">>(kind === "ban"
      ? api.GET("/api/v1/bans/{target}", { params: { path: { target } }, signal })
      : api.GET("/api/v1/allowances/{target}", { params: { path: { target } }, signal })),
    [kind, target],
    { every: done ? follow : 1000 },
  );
  const data = where.data;
  useEffect(() => {
    if (data && data.waiting.length + data.missing.length === 0) setDone(true);
  }, [data]);
  if (where.error instanceof ApiError && where.error.status === 404) return <p><Target of={target} /><br /><Badge state="idle">Ended</Badge></p>;
  return (
    <Loaded of={where} lines={1}>
      {({ nodes, waiting, missing, until, exempt_by }) => {
        const all = nodes.length + waiting.length + missing.length;
        return (
          <p>
            <Target of={target} /><br />
            {exempt_by ? <NoEffect by={exempt_by} /> : (
              <>
                <Badge state={nodes.length === all ? "good" : "warn"}>In force on {nodes.length} of {all} {all === 1 ? "node" : "nodes"}</Badge>{" "}
                until {new Date(until).toLocaleString([], { dateStyle: "medium", timeStyle: "short" })}
              </>
            )}
            {missing.length > 0 && <><br /><Icon name="warning" /> {missing.join(", ")} did not respond, and will apply it after reconnecting.</>}
          </p>
        );
      }}
    </Loaded>
  );
}
