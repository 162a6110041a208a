// Package alert evaluates alert rules and notifies receivers.
//
//	Config ───┐
//	Measure ──┼─► evaluate ──► alerts (replicated) ──┬─► deliver, for each receiver ──► webhook, Slack,
//	baseline ─┘   one node     on every node         │   alerts, compared with the      Alertmanager, mail
//	                                                 │   notifications (replicated)
//	                                                 └─► List: admin API, sluice top
//
// One node of a cluster, the leader, asks all nodes for their measurements, evaluates each rule and writes
// the results into the replicated state. So the next leader continues where the last one stopped. It only
// does not know how long an alert that is held back has met its condition, and may send that one a "for" later.
//
// An alert is one rule on one set of labels, such as a route. In the diagram, "beyond" means that the value is beyond
// the rule's threshold, and "for" and "clear.for" are the times for which a condition must hold:
//
//	           beyond                  for               clear              clear.for
//	nothing ──────────► pending ──────────────► firing ────────► recovering ──────────► resolved
//	   ▲                   │                       ▲                  │
//	   └───────────────────┘ not beyond            └──────────────────┘ not clear
//
// # Invariants
//
//  1. An alert fires only after its condition has held at every evaluation for the rule's time, apart from the
//     gaps that [keepPending] allows. It ends only after the clear condition has held for its own time.
//  2. A receiver is notified at least once when an alert fires and when it ends; exactly once while one node
//     leads, apart from repetitions (Repeat). A failed delivery is tried again until it succeeds or is out of
//     date.
//  3. A receiver is notified of the end of an alert only if it was notified of the alert.
//  4. While a silence matches, receivers are notified only of the end of alerts that they had been notified
//     of before.
//  5. Evaluation does not wait for receivers, and receivers do not wait for each other.
//  6. Nothing that a client wrote becomes a mention, a link or HTML in a text for people: see markup.go.
//  7. An alert that is only pending holds another back for at most [pendingHold].
//
// A partitioned cluster has a leader in each part. A receiver that both reach is notified twice, which is
// better than not at all.
//
// # Concurrency
//
// [Evaluator.Run] owns all goroutines. List, Silences and the other methods read the replicated state and are
// safe for concurrent use.
//
// # Out of scope
//
// Alerts are complete: the package gets no further rule and no further exception, and changes only for a fault. A
// reader must be able to predict a page from it.
//
// The package measures nothing itself: package node collects the measurements of the nodes. An alert that has ended is
// kept for a day; there is no longer history.
//
// Sources: Prometheus's alerting rules (for, keep_firing_for) and Alertmanager (grouping, silences, API v2)
// for the terms; Standard Webhooks for the signature.
package alert
