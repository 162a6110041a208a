/** Splits a list of addresses, networks and ranges, such as 192.0.2.1 - 192.0.2.9. */
export function networksIn(text: string): string[] {
  return text.replaceAll(/ *- */g, "-").split(/[\s,;]+/).filter(Boolean);
}
