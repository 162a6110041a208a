/**
 * A name or an identifier that somebody else has chosen. A long one is cut and complete on hover, so that it squeezes
 * no column, and one that is written from right to left does not reorder the text around it.
 */
export function Name({ children, title = children }: { children: string; title?: string }) {
  return <bdi class="name" title={title}>{children}</bdi>;
}

/** Begins a text with a capital letter. */
export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
