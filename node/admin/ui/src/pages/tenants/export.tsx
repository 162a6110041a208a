import { api, ApiError, ok, type Schema } from "../../api/client";
import { Ask, Badge, exact, Failure, Time, toast, toastError, useLoad, type State } from "../../kit";
import { may } from "../../session";
import { amount } from "./usage-chart";

type Waiting = Schema<"WaitingUsage">;

const reasons: Record<Waiting["reason"], [State, string]> = {
  next_round: ["info", "scheduled"],
  sending: ["info", "sending"],
  receiver: ["warn", "receiver failing"],
  no_billing_id: ["warn", "billing ID missing"],
  refused: ["bad", "rejected by the receiver"],
  unconfirmed: ["bad", "not confirmed"],
  removed: ["warn", "export removed"],
};

/** What a tenant has used and the billing systems do not have yet. If nothing waits, there is no section. */
export function NotExported({ tenant }: { tenant: string }) {
  const waiting = useLoad((signal) => ok(api.GET("/api/v1/usage/waiting", { params: { query: { tenant } }, signal })), [tenant], { every: 15_000 });
  const send = async () => {
    const left = await ok(api.POST("/api/v1/usage:send", { body: { tenant } }));
    // The call has succeeded. An exception would make the next attempt a repeat of this one.
    if (left.missing.length > 0) toastError(`Recent usage from ${left.missing.join(", ")} was not exported.`);
    else if (left.waiting.some((w) => w.reason !== "next_round")) toastError("Some usage was not exported. See the table for details.");
    else toast("Usage exported");
  };
  const usageIsOff = waiting.error instanceof ApiError && waiting.error.status === 409; // the report says so
  if (waiting.error && !usageIsOff) return <Failure error={waiting.error} retry={waiting.reload} />;
  const items = waiting.data?.items ?? [];
  if (items.length === 0) return null;
  return (
    <section class="tenant-part">
      <header>
        <h2>Waiting for export</h2>
        {may("operator") && (
          <Ask label="Export now" title="Export this usage now?" submit="Export" run={send}>
            <p>The tenant's waiting usage is sent to the billing systems. It cannot be taken back.</p>
          </Ask>
        )}
      </header>
      <div class="tenant-scroll" tabIndex={0} role="region" aria-label="Usage waiting for export">
        <table class="tenant-lines">
          <thead>
            <tr>
              <th scope="col">Export</th><th scope="col" class="minor">Since</th><th scope="col" class="number">Requests</th><th scope="col" class="number minor">Cost</th>
            </tr>
          </thead>
          <tbody>
            {items.map((w) => (
              <tr key={`${w.export} ${w.reason} ${w.detail ?? ""} ${w.from}`}>
                <td>{w.export} <Why of={w} /></td>
                <td class="minor"><Time at={w.from} as="minute" /></td>
                <td class="number">{exact(w.requests)}</td>
                <td class="number minor">{Object.entries(w.cost).map(([unit, n]) => <div key={unit}>{amount(n)} {unit}</div>)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

function Why({ of: w }: { of: Waiting }) {
  const [state, words] = reasons[w.reason];
  return (
    <>
      <Badge state={state}>{words}</Badge>
      {w.detail && <small class="below">{w.detail}</small>}
      {w.reason === "unconfirmed" ? (
        <small class="below">Not retried, because the receiver may already have it. To resend it, run <code>sluice usage send --unconfirmed</code></small>
      ) : w.given_up && <small class="below">Automatic retries have stopped. Select Export now to retry.</small>}
    </>
  );
}
