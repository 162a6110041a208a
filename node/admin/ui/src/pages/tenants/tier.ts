import type { Schema } from "../../api/client";

/** Where the tier of a tenant comes from. token is the tier in its newest token. */
export function tierSourceWords(source: Schema<"TierSource"> | undefined, token?: string): string {
  switch (source) {
    case "operator":
      return token ? `set by an operator, overriding ${token} in the token` : "set by an operator";
    case "token":
      return "from the latest token";
    case "default":
      return token ? `default, because the token's tier ${token} does not exist` : "by default";
    default:
      return "";
  }
}
