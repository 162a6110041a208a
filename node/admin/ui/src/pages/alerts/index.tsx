import { useHref, useQuery } from "../../address";
import { Tabs } from "../../kit";
import "./alerts.css";
import { Now } from "./now";
import { Receivers } from "./receivers";
import { Rules } from "./rules";
import { Silences } from "./silences";

const tabs = [["", "Now", Now], ["rules", "Rules", Rules], ["silences", "Silences", Silences], ["receivers", "Receivers", Receivers]] as const;

/** Alerts, their rules, silences and receivers. */
export function Alerts() {
  const [{ tab }] = useQuery();
  const href = useHref();
  const [at, , View] = tabs.find(([name]) => name === tab) ?? tabs[0];
  return (
    <>
      <h1>Alerts</h1>
      <Tabs label="Alert views" tabs={tabs} at={at} href={(name) => href("/alerts", undefined, { tab: name })} />
      <View />
    </>
  );
}
