import { Few } from "../kit/few";
import { useLoad } from "../kit/load";
import { exact } from "../kit/numbers";
import { Time } from "../kit/time";
import { api, ok } from "./api";
import { Section } from "./section";

/** How many entries of the ledger are loaded. */
const most = 100;

const kinds = { grant: "Credits added", refund: "Credits refunded", expiry: "Credits expired", correction: "Usage corrected" };

/** What is left of the credits, and their history. A customer who has never had any sees nothing. */
export function Balance() {
  const { data } = useLoad((signal) => ok(api.GET("/api/v1/balance", { params: { query: { limit: most } }, signal })), [], { every: 60_000 });
  if (!data?.items.length) return null;
  return (
    <Section title="Balance">
      {data.balances.map((b, i) => (
        <p key={i}>
          <strong>{exact(b.amount, 6)} {b.unit ?? "requests"}</strong>{b.routes && ` for ${b.routes.join(", ")}`}
          {!b.limit && " (not used by your current tier)"}
          {b.expires && <small> · {exact(b.expiring ?? 0, 6)} expire <Time at={b.expires} as="ago" /></small>}
        </p>
      ))}
      <div class="table">
        <Few of={data.items} first={10} beyond={data.items.length === most && "Ask support for earlier entries."}>
          {(shown) => (
            <table>
              <thead><tr><th>Recent activity</th><th class="number">Amount</th><th>Time</th></tr></thead>
              <tbody>
                {shown.map((e, i) => (
                  <tr key={i}>
                    <td>{kinds[e.kind]}</td>
                    <td class="number">{e.amount === undefined ? "remaining balance" : `${exact(e.amount, 6)} ${e.unit ?? "requests"}`}</td>
                    <td><Time at={e.at} /></td>
                  </tr>
                ))}
              </tbody>
            </table>
          )}
        </Few>
      </div>
    </Section>
  );
}
