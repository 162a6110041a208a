import type { Schema } from "../../api/client";
import { Changes, Subject } from "../audit";
import { pastDeed } from "../audit/words";
import { Person } from "../operators/person";

/** A line of the security log with the kind audit. */
interface Line {
  by?: string;
  action?: string;
  /** The kind of the object and its id: tenant acme. */
  target?: string;
  status?: number;
  reason?: string;
  /** The object's settings after the change, as JSON. */
  details?: string;
}

function read({ action = "", target = "", status = 0, details }: Line) {
  const [kind, ...rest] = target.split(" ");
  const id = rest.join(" ");
  const failed = status >= 400;
  const after = settingsOf(details);
  const did = pastDeed({ action, kind, after }, id !== "", failed);
  return { kind, id, after, did, end: failed ? `, which failed with ${status}.` : "." };
}

function settingsOf(details = ""): Schema<"AuditEntry">["after"] {
  try {
    return JSON.parse(details) as Schema<"AuditEntry">["after"];
  } catch {
    return undefined; // a deletion has no settings
  }
}

/** An operator's change as a sentence. The line has the settings afterwards, and not the difference. */
export function OperatorChange({ of: line }: { of: Line }) {
  const { kind, id, after, did, end } = read(line);
  return (
    <div class="operator-change">
      <Person name={line.by ?? ""} /> {did}{id && " "}<Subject of={{ kind, id }} />{end}
      {line.reason && <> Reason: “<bdi>{line.reason}</bdi>”</>}
      {after && <details><summary><small>Settings afterwards</small></summary><Changes of={{ after }} /></details>}
    </div>
  );
}

/** The same sentence, for CSV. */
export function operatorChangeText(line: Line): string {
  const { id, did, end } = read(line);
  const sentence = [line.by, did, id].filter(Boolean).join(" ") + end;
  return line.reason ? `${sentence} Reason: ${line.reason}` : sentence;
}
