import { useHref, useQuery } from "../../address";
import { Tabs } from "../../kit";
import { Bans } from "./bans";
import { Events } from "./events";
import { Lists } from "./lists";
import { Rules } from "./rules";
import { Traffic } from "./traffic";
import "./security.css";

const tabs = [
  ["", "Attacks", Traffic],
  ["bans", "Bans", Bans],
  ["lists", "Address lists", Lists],
  ["rules", "Firewall rules", Rules],
  ["events", "Events", Events],
] as const;

/** Attacks, and the means against them. */
export function Security() {
  const [query] = useQuery();
  const href = useHref();
  const [at, , View] = tabs.find(([name]) => name === query.tab) ?? tabs[0];
  return (
    <div class="security">
      <h1>Security</h1>
      <Tabs label="Security" tabs={tabs} at={at} href={(name) => href("/security", undefined, { tab: name })} />
      <View />
    </div>
  );
}
