package store

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"sluice/telemetry/usage"
)

// ErrRestored is the error of a call that finds the database in an earlier state than the caller has seen.
var ErrRestored = errors.New("the database has gone back to an earlier state")

// ExportID says which export of the configuration is meant.
type ExportID struct {
	Name   string
	Target string   // the same for all exports that send the same numbers to the same meter
	All    []string // the names of all exports of the configuration
}

// Export is the state of an export in the database.
type Export struct {
	Key     string // of its queue and its events: the name that it had first
	Name    string // in the configuration of the last node that has opened it
	Owner   string // the process that sends its events
	Until   int64  // when the owner's lock ends, in Unix seconds
	Sealed  int64  // the round that was last passed to SealEvents
	Failure string // why the receiver takes no events; "": it does
	target  string
	turn    int64 // counts the calls of OpenExport, so that later calls notice a restore
}

const exportQuery = "SELECT name, COALESCE(label, name), owner, until, sealed, failure, target, turn FROM usage_exports"

func (e *Export) fields() []any {
	return []any{&e.Key, &e.Name, &e.Owner, &e.Until, &e.Sealed, &e.Failure, &e.target, &e.turn}
}

// Exports returns all exports, also those that no node has any more.
func (s *Store) Exports(ctx context.Context) ([]Export, error) {
	return query(ctx, s, (*Export).fields, exportQuery+" ORDER BY name")
}

// OpenExport returns the state of an export. From the first call on, folded usage is queued for it. An export with a
// new name continues one with the same target that the configuration no longer has.
//
// With an owner, it also makes that the one process that sends the events for ttl, unless another one is it now.
func (s *Store) OpenExport(
	ctx context.Context, id ExportID, owner string, now time.Time, ttl time.Duration,
) (e Export, err error) {
	err = s.inTransaction(ctx, func(tx *txn) {
		key := exportKey(allRows(tx, (*Export).fields, exportQuery+" ORDER BY name"), id)
		tx.exec(`INSERT INTO usage_exports (name, owner, until, sealed, label, target) VALUES ($1, '', $2, 0, $3, $4)
			ON CONFLICT (name) DO UPDATE
			SET label = excluded.label, target = excluded.target, turn = usage_exports.turn + 1`,
			key, now.Unix(), id.Name, id.Target)
		if owner != "" {
			// A lock that ends in more than a few minutes was set by a wrong clock.
			tx.exec(`UPDATE usage_exports SET owner = $1, until = $2
				WHERE name = $3 AND (owner = $1 OR until <= $4 OR until > $5)`,
				owner, now.Add(ttl).Unix(), key, now.Unix(), now.Add(10*time.Minute).Unix())
		}
		tx.row(exportQuery+" WHERE name = $1", []any{key}, e.fields()...)
	})
	return e, err
}

// exportKey returns the key of the export that id means, or a new one.
func exportKey(exports []Export, id ExportID) string {
	for _, e := range exports {
		if e.Name == id.Name {
			return e.Key
		}
	}
	for _, e := range exports {
		if e.target == id.Target && !slices.Contains(id.All, e.Name) {
			return e.Key
		}
	}
	key := id.Name
	for slices.ContainsFunc(exports, func(e Export) bool { return e.Key == key }) { // of one that was renamed
		key += "+"
	}
	return key
}

// checkTurn fails the transaction if the database is older than e.
func (t *txn) checkTurn(e *Export) {
	var turn int64
	found := t.find("SELECT turn FROM usage_exports WHERE name = $1", []any{e.Key}, &turn)
	if !found || turn < e.turn {
		t.fail(ErrRestored)
	}
}

// SetExportFailure records why the receiver of an export takes no events, or with "" that it does.
func (s *Store) SetExportFailure(ctx context.Context, key, failure string) error {
	_, err := s.exec(ctx, "UPDATE usage_exports SET failure = $1 WHERE name = $2", clean(failure), key)
	return err
}

// HasUsageBefore reports whether usage that started before a time is still to become events of an export.
func (s *Store) HasUsageBefore(ctx context.Context, key string, before int64) (has bool, err error) {
	err = s.queryRow(ctx, "SELECT EXISTS (SELECT 1 FROM usage_queue WHERE export IN ('', $1) AND oldest < $2)",
		[]any{key, before}, &has)
	return has, err
}

// billedQueue returns the name of the queue with usage that an export has sent in events which the database has
// forgotten. When that usage comes again, it must not become events again.
func billedQueue(key string) string { return billedPrefix + key }

const billedPrefix = "billed:"

// Sealer returns the events for cells, without what billed has. It also returns what is left of billed. It may be
// called again with the same cells; only the result of the last call is kept.
type Sealer func(cells, billed []usage.Cell, ids BillingIDs) (events []UsageEvent, stillBilled []usage.Cell)

// SealEvents turns the queue of an export into events. Cells that start at before or later stay in the queue. The id
// and the body of an event never change afterwards. It fails with ErrRestored if the database is older than e.
func (s *Store) SealEvents(ctx context.Context, e *Export, round, before int64, seal Sealer) error {
	ids, err := s.formerIDsOfQueue(ctx, e.Key, new(recentDeletions))
	if err != nil {
		return err
	}
	err = s.drain(ctx, e.Key, func(tx *txn, part int64, cells []usage.Cell) {
		tx.checkTurn(e)
		var ready, later, billed []usage.Cell
		for _, c := range usage.Merge(cells) {
			if c.Start < before {
				ready = append(ready, c)
			} else {
				later = append(later, c)
			}
		}
		tx.enqueue(e.Key, 0, later)
		for {
			some := s.take(tx, billedQueue(e.Key), part)
			if len(some) == 0 {
				break
			}
			billed = append(billed, some...)
		}
		events, billed := seal(ready, billed, ids)
		tx.enqueue(billedQueue(e.Key), 0, billed)
		tx.addEvents(e.Key, events)
	})
	if err != nil {
		return err
	}
	_, err = s.exec(ctx, "UPDATE usage_exports SET sealed = $1 WHERE name = $2", round, e.Key)
	return err
}

// addEvents stores new events. The usage of an event that the database knows is accounted for, so a new one with the
// same id has other usage, and needs another id.
func (t *txn) addEvents(key string, events []UsageEvent) {
	known := t.eventStates(events)
	var values []any
	for _, e := range events {
		if known[e.ID] != eventUnknown {
			e.ID = rand.Text()
		}
		known[e.ID] = eventWaiting
		e.Export = key
		values = append(values, e.values()...)
	}
	t.insertRows(insertEvents, eventWidth, values, "")
}
