import type { Schema } from "../../api/client";
import { capital, Name } from "../../kit";
import { TenantName } from "../tenants/name";

/** The labels that say what an alert is about, the most telling first. */
const telling = ["operation", "route", "service", "domain", "name", "what", "target", "node"];

/** The title of an alert, and what it is about: High error rate · Acme · /api/*. */
export function AlertTitle({ of: { title, labels = {} } }: { of: Schema<"Alert"> }) {
  const subject = telling.map((name) => labels[name]).find(Boolean);
  return (
    <>
      {title}
      {labels.tenant && <> · <TenantName id={labels.tenant} /></>}
      {subject && <> · <Name>{subject}</Name></>}
    </>
  );
}

/** The summary of an alert as a sentence, with the name of its tenant. A first word such as p95 or gw-1 stays as it is. */
export function AlertDetail({ of: { summary, labels: { tenant } = {} } }: { of: Schema<"Alert"> }) {
  const sentence = `${summary.replace(/^(the|no|node|traffic|credentials|attackers|rate) /, capital)}.`;
  const at = tenant ? sentence.indexOf(`of tenant ${tenant}`) : -1;
  if (!tenant || at < 0) return <>{sentence}</>;
  return <>{sentence.slice(0, at)}of tenant <TenantName id={tenant} />{sentence.slice(at + `of tenant ${tenant}`.length)}</>;
}
