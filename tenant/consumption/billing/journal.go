package billing

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"

	"sluice/internal/must"
	"sluice/tenant/store"
)

// Journal keeps the sent events outside the database, because a restore makes the database forget them. Exports call it
// from their goroutines; all methods may block.
type Journal interface {
	// Append keeps a record for [Replay] on the disks of all nodes, as far as they work. It keeps the slice.
	Append(ctx context.Context, record []byte)
	// Recover gives the database all that this node has kept and a restore has taken back.
	Recover(ctx context.Context) error
	// Flush asks all nodes to recover, and to write the usage that they have counted.
	Flush(ctx context.Context)
}

// ErrRecord is the error for a record of the journal that is damaged.
var ErrRecord = errors.New("billing: a record of the journal is damaged")

// maxRecordBytes limits the JSON in a record: far more than a page of events with the longest names.
const maxRecordBytes = 32 << 20

// encodeRecord returns the record with the state of some events of one export.
func encodeRecord(events []store.UsageEvent) []byte {
	var b bytes.Buffer
	w := must.Get(gzip.NewWriterLevel(&b, gzip.BestSpeed))
	must.Get(w.Write(must.JSON(events)))
	must.Do(w.Close())
	return b.Bytes()
}

// Replay writes a record of the journal to the database, unless that has the same or a later state.
func Replay(ctx context.Context, to *store.Store, record []byte) error {
	r, err := gzip.NewReader(bytes.NewReader(record))
	if err != nil {
		return ErrRecord
	}
	text, err := io.ReadAll(io.LimitReader(r, maxRecordBytes))
	var events []store.UsageEvent
	if err != nil || json.Unmarshal(text, &events) != nil {
		return ErrRecord
	}
	for i := range events {
		parsed, err := parseEvent(&events[i])
		if err != nil {
			return ErrRecord
		}
		events[i] = parsed.UsageEvent
	}
	return to.RecordEvents(ctx, events)
}
