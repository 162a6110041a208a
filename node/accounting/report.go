package accounting

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"time"

	"sluice/cluster"
	"sluice/store"
	"sluice/telemetry/usage"
)

const (
	// maxReports is the number of reports that are read at once. It leaves connections for writing.
	maxReports = 2
	// flushTimeout is how long a report waits for the last counts of a node.
	flushTimeout = 2 * time.Second
	// probeTimeout is how long a report waits for the first response of the database.
	probeTimeout = 5 * time.Second
	// peerTimeout is how long a report waits for the database of another node.
	peerTimeout = time.Minute
)

// flushed is the response of a node that was asked to write its counts now.
type flushed struct {
	Database string `json:"database"` // its id; "": the node cannot write to it
}

// partial is the report of one database.
type partial struct {
	Deflated []byte `json:"deflated,omitempty"` // JSON of usage.Report
	TooLarge bool   `json:"too_large,omitempty"`
}

// flush writes the counts of this node now, so that a report has the requests that have just ended.
func (m *Meter) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	m.collect(time.Now(), store.WriterRunning)
	return errors.Join(m.write(ctx, time.Now()), m.writeOrphans(ctx))
}

func (m *Meter) serveFlush(ctx context.Context, _ *struct{}) *flushed {
	if m.flush(ctx) != nil {
		return &flushed{}
	}
	id, _ := m.store.UsageID(ctx) // "" after an error
	return &flushed{id}
}

func (m *Meter) serveReport(ctx context.Context, q *usage.Query) *partial {
	tally, err := m.read(ctx, q)
	if err != nil {
		return &partial{TooLarge: errors.Is(err, usage.ErrTooLarge)}
	}
	var b bytes.Buffer
	w, _ := flate.NewWriter(&b, flate.DefaultCompression) // the level is valid
	if errors.Join(json.NewEncoder(w).Encode(tally.Report()), w.Close()) != nil {
		return &partial{}
	}
	if b.Len() > cluster.MaxMessage*3/4-1024 { // JSON has it in base64
		return &partial{TooLarge: true}
	}
	return &partial{Deflated: b.Bytes()}
}

// read reads a report from this node's database.
func (m *Meter) read(ctx context.Context, q *usage.Query) (*usage.Tally, error) {
	if err := m.reporting.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer m.reporting.Release(1)
	return m.store.Usage(ctx, q, time.Now())
}

// Report returns the usage of all nodes that the parameters of the API ask for. Its errors include
// *usage.ParameterError, usage.ErrTooLarge and store.ErrDown.
func (m *Meter) Report(ctx context.Context, parameters url.Values) (*usage.Report, error) {
	q, err := usage.ParseQuery(parameters, m.zone(), time.Now())
	if err != nil {
		return nil, err
	}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	own, err := m.store.UsageID(probe)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w: %w", store.ErrDown, err)
	}
	if err != nil {
		return nil, err
	}
	others, silent := m.flushes.AskOthers(ctx, &struct{}{})
	if m.flush(ctx) != nil {
		silent = append(silent, m.o.Node.Name)
	}
	tally, err := m.read(ctx, q)
	if err != nil {
		return nil, err
	}
	separate := m.o.Member.Configured() && m.o.Config().Store == nil
	read := map[string]bool{own: true}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		switch id := others[name].Database; {
		case id == "":
			silent = append(silent, name)
		case !read[id]:
			separate = true
			read[id], err = m.addReportOf(ctx, name, q, tally)
			if err != nil {
				return nil, err
			}
			if !read[id] {
				silent = append(silent, name)
			}
		}
	}
	noteAbsent(tally, silent, separate, q.To > time.Now().Add(-time.Minute).Unix())
	return tally.Report(), nil
}

// addReportOf adds the report of another node's database, and reports whether that node has responded.
func (m *Meter) addReportOf(ctx context.Context, node string, q *usage.Query, tally *usage.Tally) (bool, error) {
	response, err := m.reports.AskByName(ctx, node, q)
	if err != nil {
		return false, nil //nolint:nilerr // the report names the node
	}
	if response.TooLarge {
		return false, usage.ErrTooLarge
	}
	const maxBytes = 256 << 20
	inflated := io.LimitReader(flate.NewReader(bytes.NewReader(response.Deflated)), maxBytes)
	var r usage.Report
	if json.NewDecoder(inflated).Decode(&r) != nil {
		return false, nil
	}
	return true, tally.AddReport(&r)
}

// noteAbsent says what is missing of nodes that did not respond. With a common database, that can only be their recent
// counts: the database itself tells of nodes that have been silent for longer.
func noteAbsent(tally *usage.Tally, silent []string, separate, recent bool) {
	missing := "its latest counts may be missing"
	if separate {
		missing = "all its usage may be missing"
		tally.Note(usage.Note{Kind: usage.NoteSeparate, Text: "The nodes have no common database, so each keeps its " +
			"own usage. That of nodes that are stopped or were replaced is missing."})
	}
	for _, node := range silent {
		if separate || recent {
			text := fmt.Sprintf("The node %s did not respond, or cannot write to its database: %s.", node, missing)
			tally.Note(usage.Note{Kind: usage.NoteSilent, Node: node, Text: text})
		}
	}
}
