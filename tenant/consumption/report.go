package consumption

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
	"sluice/telemetry/usage"
	"sluice/tenant/store"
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

// flushRequest asks a node to write its counts now.
type flushRequest struct {
	Send bool `json:"send,omitempty"` // its exports are to look for due events, too
}

// flushed is the response of a node that was asked to write its counts now.
type flushed struct {
	Database string `json:"database"` // its id; "": the node cannot write to it

	// With SQLite: the node's process, and the result of [store.Store.LatestWriters].
	Writer  string           `json:"writer,omitempty"`
	Writers map[string]int64 `json:"writers,omitempty"`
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
	m.collect(m.o.Now(), store.WriterRunning)
	return errors.Join(m.write(ctx, m.o.Now()), m.writeOrphans(ctx))
}

// flushAll has all nodes write their counts. It returns the responses of the others, and the nodes that could not.
func (m *Meter) flushAll(ctx context.Context, r *flushRequest) (others map[string]*flushed, silent []string) {
	others, silent = m.flushes.AskOthers(ctx, r)
	if m.flush(ctx) != nil {
		silent = append(silent, m.o.Node.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if others[name].Database == "" {
			silent = append(silent, name)
			delete(others, name)
		}
	}
	return others, silent
}

func (m *Meter) serveFlush(ctx context.Context, r *flushRequest) *flushed {
	if r.Send {
		m.exports.Wake()
	}
	if m.flush(ctx) != nil {
		return &flushed{}
	}
	own, err := m.probe(ctx)
	if err != nil {
		return &flushed{}
	}
	return own
}

// probe reports which database this node has. It fails soon if that is away.
func (m *Meter) probe(ctx context.Context) (own *flushed, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	own = new(flushed)
	own.Database, err = m.store.UsageID(ctx)
	if err == nil && m.store.Dialect() == "sqlite" {
		own.Writer = m.spool.writer()
		own.Writers, err = m.store.LatestWriters(ctx, maxWriters)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w: %w", store.ErrDown, err)
	}
	return own, err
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
	return m.store.Usage(ctx, q, m.now())
}

// HasUsage reports whether the database has usage of a tenant from the last year; it is false if that cannot be read.
// Unlike a report, it waits neither for other nodes nor for other reports.
func (m *Meter) HasUsage(ctx context.Context, tenant string) bool {
	now := m.now()
	lastYear := now.AddDate(-1, 0, 0).Format(time.DateOnly)
	q, err := usage.ParseQuery(url.Values{"tenant": {tenant}, "by": {"tenant"}, "from": {lastYear}}, m.zone(), now)
	if err != nil {
		return false
	}
	tally, err := m.store.Usage(ctx, q, now)
	return err == nil && len(tally.Report().Rows) > 0
}

// ServedWithoutKey reports whether the database has requests of the last day that a tenant has made without an API key.
// It reports false if the database fails.
func (m *Meter) ServedWithoutKey(ctx context.Context, tenant string) bool {
	now := m.now()
	from := now.Add(-24 * time.Hour).UTC().Format(time.RFC3339)
	q, err := usage.ParseQuery(url.Values{"tenant": {tenant}, "by": {"key"}, "from": {from}}, m.zone(), now)
	if err != nil {
		return false
	}
	tally, err := m.store.Usage(ctx, q, now)
	if err != nil {
		return false
	}
	for _, row := range tally.Report().Rows {
		if row.Of[0] == "" && row.Served() > 0 {
			return true
		}
	}
	return false
}

// Report returns the usage of all nodes that the parameters of the API ask for. Its errors include
// *usage.ParameterError, usage.ErrTooLarge and store.ErrDown.
func (m *Meter) Report(ctx context.Context, parameters url.Values) (*usage.Report, error) {
	q, err := usage.ParseQuery(parameters, m.zone(), m.now())
	if err != nil {
		return nil, err
	}
	own, err := m.probe(ctx)
	if err != nil {
		return nil, err
	}
	if q.Customers {
		q.Deletions, err = m.store.DeletionsSince(ctx, time.Unix(q.From, 0))
		if err != nil {
			return nil, err
		}
	}
	others, silent := m.flushAll(ctx, &flushRequest{})
	tally, err := m.read(ctx, q)
	if err != nil {
		return nil, err
	}
	separate := !m.HasAllNodes()
	read := []*flushed{own}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		its := others[name]
		if slices.ContainsFunc(read, func(other *flushed) bool { return sameDatabase(its, other) }) {
			continue
		}
		separate = true
		responded, err := m.addReportOf(ctx, name, withoutCommon(q, name, its, read, tally), tally)
		if err != nil {
			return nil, err
		}
		if responded {
			read = append(read, its)
		} else {
			silent = append(silent, name)
		}
	}
	noteAbsent(tally, silent, separate, q.To > m.now().Add(-time.Minute).Unix())
	if q.Rounded {
		noteRounded(tally, q)
	}
	report := tally.Report()
	if q.Customers {
		err = m.addCustomers(ctx, report)
	}
	return report, err
}

func noteRounded(tally *usage.Tally, q *usage.Query) {
	const layout = "2006-01-02 15:04 MST"
	text := fmt.Sprintf("Usage is kept by the hour, so the report is from %s until %s. A report that continues it "+
		"has the rest of the hour.", tally.Time(q.From).Format(layout), tally.Time(q.To).Format(layout))
	tally.Note(usage.Note{Kind: usage.NoteRounded, Text: text})
}

// endOfTime is after every deletion.
var endOfTime = time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC)

// addCustomers adds the names and billing ids to a report by tenant. A tenant has those of its newest row.
func (m *Meter) addCustomers(ctx context.Context, report *usage.Report) error {
	stored, err := m.store.Customers(ctx, report.Tenants())
	if err != nil {
		return err
	}
	column := slices.Index(report.By, "tenant")
	report.Customers = make(map[string]usage.Customer, len(stored))
	newest := make(map[string]time.Time, len(stored))
	for _, row := range report.Rows {
		tenant := row.Of[column]
		at := endOfTime
		if row.Former != nil {
			at = row.Former.Deleted
			row.Former.Customer = stored[tenant].At(at)
		}
		if at.After(newest[tenant]) {
			newest[tenant] = at
		}
	}
	for tenant, at := range newest {
		if customer := stored[tenant].At(at); customer != (usage.Customer{}) {
			report.Customers[tenant] = customer
		}
	}
	return nil
}

// addReportOf adds the report of another node's database, and reports whether that node has responded. A nil
// query adds nothing.
func (m *Meter) addReportOf(ctx context.Context, node string, q *usage.Query, tally *usage.Tally) (bool, error) {
	if q == nil {
		return true, nil
	}
	response, err := m.reports.AskByName(ctx, node, q)
	if err != nil {
		return false, nil // the report names the node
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

// noteAbsent notes the missing usage of nodes that did not respond. With a common database, that can only be their
// recent counts: the database itself tells of nodes that have been silent for longer.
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
