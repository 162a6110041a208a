const changed = "Somebody has changed this since you opened it, so your change was not made. Open it again to see how it is now.";

/** The API's words that name a flag, a command, a header or JSON, and what the admin UI says instead. */
const hints = [
  [/add --create \(in the API: [^)]*\)/, "first create it under Tenants"],
  [/, or add --by-name \(in the API: [^)]*\)/, ""],
  [/with --revoke-made \(in the API: [^)]*\)/, "again and choose to revoke them"],
  [/ sluice tenant raise or set changes it with --limit \S+/, ""],
  [/ To raise both, give their names \(--limit\)\./, ""],
  [/^This Idempotency-Key was used for another correction.*/, "Your first attempt succeeded, with the values that it had. Nothing more was changed."],
  [/sluice tenant list --all shows/, "the page Tenants shows"],
  [/^The .* is at revision \d+ by now.*|^The If-Match is not .*/, changed],
  [/ exists, and PUT replaces it .*/, " exists already. Open it to change it."],
  [/^Precondition required$/, "Exists already"],
  [/^(Invalid|Malformed) request$/, "Invalid input"],
  [/^The request is well-formed but not valid.*/, ""],
  [/^The body is not the JSON .*/, "A value is too large, or cannot be read."],
  [/^The body is larger /, "The input is larger "],
  [/^This Idempotency-Key was used .*/, "Your first attempt succeeded, with the values that it had. Nothing more was changed."],
  [/^(The first|A) call with this Idempotency-Key/, "Your first attempt"],
  [/^Is (null|an? \w+); it has to be an integer.*/, "Must be a whole number."],
  [/^Is (null|an? \w+); it has to be a number.*/, "Must be a number."],
  [/^Is null; .*|^Is missing\.$|^An end is required: .*/, "Is required."],
  [/^Is empty: name what to change\.$/, "You have changed nothing."],
  [/^(Has \d+) members;/, "$1 entries;"],
  [/^is not the next of a page.*/, "is out of date. Go to the first page."],
  [/narrow it with since and until/, "choose a shorter time range"],
  [/^No tenant has the id (".*"), which resembles (the tenant \S+)\.$/, "The id $1 is new, and resembles $2."],
] as const;

/** Rewrites an error or a warning of the API for somebody who has no terminal. */
export function forBrowser(text: string): string {
  return hints.reduce((result, [advice, instead]) => result.replace(advice, instead), text);
}

/** The labels of parameters and members, where they are not their names. */
const labels: Record<string, string> = {
  address: "IP address or network", after: "Page", for: "Duration", grep: "Contains", per: "Window", q: "Search", since: "From", until: "To",
};

/** The label of the field with a fault's parameter or pointer. "": the fault is about the whole input. */
export function labelAt(place: string): string {
  const name = place.split("/").findLast((part) => !/^(#|\d*)$/.test(part)) ?? "";
  return Object.hasOwn(labels, name) ? labels[name] ?? "" : name.replaceAll("_", " ").replace(/^./, (first) => first.toUpperCase());
}

/** Makes a sentence that names the field. Most details of faults have no subject: "is not one of …". */
export function sentence(label: string, detail: string): string {
  const text = detail.replace(/\.?$/, ".");
  if (!label) return text;
  const verb = /^(is|has|must|needs|does|cannot|may)\b/i.test(text);
  return verb ? `“${label}” ${text.charAt(0).toLowerCase()}${text.slice(1)}` : `${label}: ${text}`;
}
