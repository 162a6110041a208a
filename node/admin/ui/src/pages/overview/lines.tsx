import type { ComponentChildren } from "preact";
import { Icon } from "../../kit";

/** How bad a line is, the worst first. */
export const levels = ["outage", "node", "page", "ticket", "pending", "silenced", "info", "recovering"] as const;

/** Something that is wrong, at the top of the overview. */
export interface Line {
  key: string;
  level: (typeof levels)[number];
  title: ComponentChildren;
  detail?: ComponentChildren;
  /** The page with the cause. */
  href: string;
}

/** Whether a line asks for no action. */
export function isCalm({ level }: Pick<Line, "level">): boolean {
  return level === "silenced" || level === "info" || level === "recovering";
}

export function Lines({ lines }: { lines: readonly Line[] }) {
  return (
    <ul class="verdict">
      {lines.map(({ key, level, title, detail, href }) => {
        const look = level === "outage" || level === "node" || level === "page" ? "bad" : isCalm({ level }) ? "info" : "warn";
        return (
          <li key={key} class={level === "outage" ? "bad outage" : look}>
            <a href={href}><Icon name={level === "recovering" ? "clock" : look === "warn" ? "warning" : look} /><div><strong>{title}</strong> <span>{detail}</span></div><Icon name="right" /></a>
          </li>
        );
      })}
    </ul>
  );
}
