import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Action, Badge, Command, Empty, Loaded, Time, useLoad } from "../../kit";
import { may } from "../../session";

type Receiver = Schema<"AlertReceiver">;

/** The receivers, whether notifications reach them, and their last notifications. */
export function Receivers() {
  const load = useLoad((signal) => ok(api.GET("/api/v1/alerts/receivers", { signal })), [], { every: 10_000 });
  const [tested, setTested] = useState<Record<string, string>>();
  const test = async () => {
    const { deliveries } = await ok(api.POST("/api/v1/alerts:test"));
    setTested(Object.fromEntries(deliveries.map((d) => [d.receiver, d.error ?? ""])));
  };
  return (
    <Loaded of={load} lines={4}>
      {({ items }) => items.length === 0 ? (
        <Empty title="No receivers">
          <p>To get notified of alerts, add a webhook, Alertmanager or email address to the configuration:</p>
          <Command text={'alerts: {webhooks: [{url: "https://hooks.example.com/…"}]}'} />
        </Empty>
      ) : (
        <>
          {may("operator") && <p><Action look="main" run={test}>Send test notification</Action></p>}
          <ul class="alerts-list">{items.map((r) => <One key={r.name} receiver={r} test={tested?.[r.name]} />)}</ul>
        </>
      )}
    </Loaded>
  );
}

function One({ receiver: r, test }: { receiver: Receiver; test: string | undefined }) {
  return (
    <li class="alerts-one">
      <div class="alerts-head">
        <strong>{r.name}</strong>
        {test !== undefined && (test === "" ? <Badge state="good">test delivered</Badge> : <Badge state="bad">test failed</Badge>)}
      </div>
      {test && <p>{test}</p>}
      {r.deliveries.length === 0 ? <p><small>No notifications in the last 24 hours.</small></p> : (
        <table class="alerts-deliveries">
          <tbody>
            {r.deliveries.map((d) => (
              <tr key={d.rule}>
                <td><Time at={d.time} /></td>
                <td>{d.error ? <Badge state="bad">failed</Badge> : <Badge state="good">delivered</Badge>}</td>
                <td>{d.summary}{d.error && <div><small>{d.error}. Delivery will be retried.</small></div>}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </li>
  );
}
