/** The API's advice that names a flag or a command, and what to do in the admin UI instead. */
const hints = [
  [/add --create \(in the API: [^)]*\)/, "first create it under Tenants"],
  [/, or add --by-name \(in the API: [^)]*\)/, ""],
  [/with --revoke-made \(in the API: [^)]*\)/, "again and choose to revoke them"],
  [/ sluice tenant raise or set changes it with --limit \S+/, ""],
  [/ To raise both, give their names \(--limit\)\./, ""],
  [/^This Idempotency-Key was used for another correction.*/, "Your first attempt succeeded, with the values that it had. Nothing more was changed."],
  [/sluice tenant list --all shows/, "the page Tenants shows"],
  [/^The .* is at revision \d+ by now.*/, "Somebody has changed this since you opened it, so your change was not made. Open it again to see how it is now."],
] as const;

/** Rewrites an error or a warning of the API for somebody who has no terminal. */
export function forBrowser(text: string): string {
  return hints.reduce((result, [advice, instead]) => result.replace(advice, instead), text);
}
