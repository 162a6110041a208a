import type { Schema } from "../../api/client";
import { capital, Name } from "../../kit";
import { TenantName } from "../tenants/name";

/** The labels that say what an alert is about, the most telling first. */
const telling = ["operation", "route", "service", "domain", "name", "what", "target", "node"];

/** The title of an alert. It adds what the alert is about if the summary does not say so, or is not shown (alone). */
export function AlertTitle({ of: { title, summary, labels = {} }, alone = false }: { of: Schema<"Alert">; alone?: boolean }) {
  const subject = telling.map((name) => labels[name]).find(Boolean);
  const isNew = (value: string) => alone || !summary.includes(value);
  return (
    <>
      {title}
      {labels.tenant && isNew(labels.tenant) && <> · <TenantName id={labels.tenant} /></>}
      {subject && isNew(subject) && <> · <Name>{subject}</Name></>}
    </>
  );
}

/** The summary of an alert as a sentence. A first word such as p95, gw-1 or sluice stays as it is. */
export function AlertDetail({ of: { summary, labels = {} }, end = "." }: { of: Schema<"Alert">; end?: string }) {
  const first = summary.split(" ", 1)[0] ?? "";
  const isWord = /^[a-z]+$/.test(first) && first !== "sluice" && !labels.operation?.startsWith(first);
  return <>{`${isWord ? capital(summary) : summary}${end}`}</>;
}
