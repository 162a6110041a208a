import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { follow, Loaded, Time, useLoad } from "../../kit";
import { may } from "../../session";
import { ExceptionDialog } from "../security/ban";
import { End, NoEffect } from "../security/entry";
import { Target } from "../security/target";
import { identitiesOf, type Line } from "./line";
import { Offer } from "./offer";

/** The error of a banned request is "banned: TARGET: REASON". */
const prefix = "banned: ";

export function isBanned({ origin, error }: Line): boolean {
  return origin !== "upstream" && error?.startsWith(prefix) === true;
}

/** The ban that an error names. null: no operator and no detector has it now. */
async function findBan(error: string, signal: AbortSignal): Promise<Schema<"Ban"> | null> {
  const pieces = error.slice(prefix.length).split(": ");
  for (let n = 1; n < pieces.length; n++) { // a user agent in the target may have the separator, too
    const target = pieces.slice(0, n).join(": ");
    try {
      return await ok(api.GET("/api/v1/bans/{target}", { params: { path: { target } }, signal }));
    } catch (thrown) {
      if (!(thrown instanceof ApiError) || thrown.passing) throw thrown;
    }
  }
  return null;
}

/** The next step for a request that a ban has rejected. */
export function Banned({ line }: { line: Line }) {
  const href = useHref();
  const [exempting, setExempting] = useState(false);
  const load = useLoad((signal) => findBan(line.error ?? "", signal), [line.error], { every: follow });
  const allBans = <a href={href("/security", undefined, { tab: "bans" })}>View bans</a>;
  const callers = [...identitiesOf(line), line.client_ip];
  return (
    <>
      <Loaded of={load} lines={2}>
        {(ban) => !ban ? <Offer text="This ban has ended, or it is set in the configuration file.">{allBans}</Offer> : (
          <Offer text={<><Target of={ban.target} /> is banned until <Time at={ban.until} as="minute" />. {ban.exempt_by && <NoEffect by={ban.exempt_by} />}</>}>
            {may("operator") && <End kind="ban" of={ban} label="Lift ban…" look="main" />}
            {may("operator") && !callers.includes(ban.target) && <button type="button" onClick={() => setExempting(true)}>Exempt this caller…</button>}
            {allBans}
          </Offer>
        )}
      </Loaded>
      {exempting && <ExceptionDialog targets={callers} ban={load.data?.target} onClose={() => setExempting(false)} />}
    </>
  );
}
