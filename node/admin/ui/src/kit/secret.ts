/**
 * Returns only the public id if the text has an API key of sluice's format (tenant/auth/apikey.go), and otherwise the
 * text. A whole key may have any prefix. With the gateway's prefix, its beginning is enough, as while it is typed.
 */
export function withoutSecret(text: string, prefix = "slc"): string {
  const whole = /_live_([0-9A-Za-z]{12})[0-9A-Za-z]{38}(?![0-9A-Za-z])/;
  const begun = new RegExp(`${prefix}_live_([0-9A-Za-z]{12})`, "i"); // a prefix has only letters and digits
  return (whole.exec(text) ?? begun.exec(text))?.[1] ?? text;
}
