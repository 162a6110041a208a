import type { ComponentChildren } from "preact";

interface PanelProps {
  title: string;
  unit?: ComponentChildren;
  controls?: ComponentChildren;
  children: ComponentChildren;
}

/** The frame of a chart, with its title and unit. */
export function Panel({ title, unit, controls, children }: PanelProps) {
  return (
    <section class="panel">
      <header><h2>{title} <small>{unit}</small></h2>{controls}</header>
      {children}
    </section>
  );
}

/** The colour of a series in a legend. color is the name of a variable of tokens.css. */
export function Swatch({ color }: { color: string }) {
  return <i class="swatch" style={{ background: `var(${color})` }} />;
}
