package consumption

import (
	"fmt"
	"time"

	"sluice/telemetry/usage"
)

// maxWriters is how many processes a node with SQLite names to tell its database from copies of it.
const maxWriters = 10_000

// A copy of a data directory has a database with the same id, and with the same usage until it was copied. The
// processes that have written to two databases tell which is the case.

// sameDatabase reports whether two nodes write to one database.
func sameDatabase(a, b *flushed) bool {
	if a.Database != b.Database {
		return false
	}
	_, aKnowsB := a.Writers[b.Writer]
	_, bKnowsA := b.Writers[a.Writer]
	return aKnowsB || bKnowsA || len(a.Writers) == 0 || len(b.Writers) == 0
}

// commonUntil returns until when two databases have the same usage, in Unix seconds; 0: they have none in common.
func commonUntil(a, b *flushed) (until int64) {
	for writer, through := range a.Writers {
		until = max(until, min(through, b.Writers[writer]))
	}
	return until
}

// withoutCommon returns the query for the usage of a node that is not in the databases which were read. Hours cannot be
// divided, so it leaves out the one in which a data directory was copied, and notes that. nil: nothing is left.
func withoutCommon(q *usage.Query, node string, its *flushed, read []*flushed, tally *usage.Tally) *usage.Query {
	var until int64
	for _, other := range read {
		until = max(until, commonUntil(its, other))
	}
	if until == 0 {
		return q
	}
	zone := tally.Time(until).Location()
	rest := *q
	rest.From = max(q.From, usage.HourStart(until+usage.Hour, zone))
	if rest.From > q.From && until < q.To {
		const layout = time.DateTime + " MST"
		text := fmt.Sprintf("The data directory of the node %s and that of another node are copies of each other. "+
			"Usage that both have counts once, but its own between %s and %s is missing; give the nodes a common "+
			"database.", node, tally.Time(until).Format(layout), tally.Time(rest.From).Format(layout))
		tally.Note(usage.Note{Kind: usage.NoteCloned, Node: node, Time: tally.Time(until), Text: text})
	}
	if rest.From >= rest.To {
		return nil
	}
	return &rest
}
