import type { Schema } from "../../api/client";

/** Where the tier of a tenant comes from. token is the tier in its newest token. */
export function tierSourceWords(source: Schema<"TierSource"> | undefined, token?: string): string {
  switch (source) {
    case "operator":
      return token ? `set by an operator; its token says ${token}` : "set by an operator";
    case "token":
      return "from its newest token";
    case "default":
      return token ? `the default tier; its token says ${token}, which is not configured` : "the default tier";
    default:
      return "";
  }
}
