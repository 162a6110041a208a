const scales: [number, string][] = [[1e12, "T"], [1e9, "G"], [1e6, "M"], [1e3, "k"]];
const space = "\u202f"; // narrow, and without a line break

/** Formats 12 400 as 12.4 k, with three or four digits at most. */
export function short(n: number): string {
  const size = Math.abs(n);
  // 999 950 is shown as 1 M, not as 1 000 k.
  for (const [scale, unit] of scales) {
    if (size >= scale * 0.99995 && size >= 1000) return digits(n / scale) + space + unit;
  }
  return digits(n);
}

function digits(n: number): string {
  const size = Math.abs(n);
  const places = size >= 100 || Number.isInteger(n) ? 0 : size >= 10 ? 1 : 2;
  return n.toLocaleString("en", { maximumFractionDigits: places });
}

/** Formats a number with all digits, in groups: 12,400. */
export function exact(n: number, decimals = 3): string {
  return n.toLocaleString("en", { maximumFractionDigits: decimals });
}

/** Reads a whole number above zero, also with its digits in groups: 2.000, 2,000 or 2 000. NaN: it is none. */
export function whole(text: string): number {
  const n = /^\d+$|^\d{1,3}([.,'’\s]\d{3})+$/.test(text.trim()) ? Number(text.replace(/\D/g, "")) : 0;
  return n > 0 ? n : NaN;
}

/** Formats a share as 0.8%. A share above zero is never shown as 0%. */
export function percent(share: number): string {
  const p = share * 100;
  if (p > 0 && p < 0.01) return "<0.01%";
  return `${p.toLocaleString("en", { maximumFractionDigits: p >= 10 ? 0 : p >= 1 ? 1 : 2 })}%`;
}

/** Formats a rate as 12.4/s. */
export function perSecond(n: number): string {
  return `${n > 0 && n < 0.1 ? n.toLocaleString("en", { maximumSignificantDigits: 2 }) : short(n)}/s`;
}

export function bytes(n: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let at = 0;
  while (n >= 1024 && at < units.length - 1) {
    n /= 1024;
    at++;
  }
  return `${digits(n)}${space}${units[at] ?? ""}`;
}

/** Formats milliseconds as 12 ms, 1.2 s or 3 min. */
export function duration(ms: number): string {
  if (ms < 1000) return `${digits(ms)}${space}ms`;
  if (ms < 60_000) return `${digits(ms / 1000)}${space}s`;
  if (ms < 3_600_000) return `${digits(Math.round(ms / 60_000))}${space}min`;
  if (ms < 2 * 86_400_000) return `${digits(Math.round(ms / 360_000) / 10)}${space}h`;
  return `${digits(Math.round(ms / 86_400_000))}${space}days`;
}
