package billing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/internal/testkit/race"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m)) }

const token = "sk_live_example"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// platform is a database with one export, and a clock.
type platform struct {
	*testing.T
	store   *store.Store
	config  conf.UsageExport
	now     time.Time
	batches int64

	records  [][]byte // of the journal
	replayed int
}

func newPlatform(t *testing.T, database, kind, address string) *platform {
	s, err := store.Open(store.Options{URL: cmp.Or(database, "sqlite://"+filepath.Join(t.TempDir(), "db")), Timeout: time.Minute})
	check(t, err)
	t.Cleanup(func() { s.Close() })
	return &platform{T: t, store: s, now: time.Now().Add(-48 * time.Hour).Truncate(time.Hour), config: conf.UsageExport{
		Type: kind, URL: address, Token: token, Event: "api_usage", Value: "served", Every: conf.Duration(time.Hour),
	}}
}

// memoryJournal is the journal of a node whose disk never fails.
type memoryJournal struct{ p *platform }

func (j memoryJournal) Append(_ context.Context, record []byte) {
	j.p.records = append(j.p.records, record)
}
func (j memoryJournal) Flush(context.Context) {}

func (j memoryJournal) Recover(ctx context.Context) error {
	for ; j.p.replayed < len(j.p.records); j.p.replayed++ {
		if err := Replay(ctx, j.p.store, j.p.records[j.p.replayed]); err != nil {
			return err
		}
	}
	return nil
}

func (p *platform) options(owner string) *Options {
	return &Options{
		Store: p.store, Journal: memoryJournal{p}, Owner: owner, Zone: func() *time.Location { return time.UTC },
		Now: func() time.Time { return p.now }, Health: new(telemetry.Health), Log: slog.New(slog.DiscardHandler),
	}
}

func (p *platform) exports() map[string]conf.UsageExport {
	return map[string]conf.UsageExport{"billing": p.config}
}

// process returns the export of a new process.
func (p *platform) process(owner string) *Export {
	e := NewExport(p.options(owner), "billing", p.exports())
	p.Cleanup(e.to.client.CloseIdleConnections)
	return e
}

// setBillingID changes a tenant now.
func (p *platform) setBillingID(tenant, id string) {
	body := json.RawMessage(fmt.Sprintf(`{"billing_id":%q}`, id))
	_, err := p.store.Put(p.Context(), store.Entry{Time: p.now}, store.AnyRevision, store.KindTenant, tenant, body)
	check(p.T, err)
}

// use adds five requests on a route for each tenant, of which three were served.
func (p *platform) use(at time.Time, route string, tenants ...string) {
	p.batches++
	b := store.UsageBatch{Writer: "w", Number: p.batches}
	for _, tenant := range tenants {
		b.Cells = append(b.Cells, usage.Cell{
			Names: usage.Names{Tenant: tenant, Route: route}, Start: at.Truncate(15 * time.Minute).Unix(),
			Counts: usage.Counts{Requests: 5, Refused: 1, Errors: 1},
		})
	}
	check(p.T, p.store.AddUsage(p.Context(), &b))
}

func (p *platform) pass(d time.Duration) { p.now = p.now.Add(d) }

func wantServed(t *testing.T, f *fake, want map[string]int) {
	t.Helper()
	if got := f.served(); !maps.Equal(got, want) {
		t.Errorf("the receiver has %v, want %v", got, want)
	}
}

// Invariants 1 to 3. The receiver fails before and after it takes events, and each failure ends the process.
func TestEachEventArrivesOnceThroughFailuresAndRestarts(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	for kind, database := range map[string]string{"openmeter": "", "lago": "", "stripe": pgtest.Database(t)} {
		t.Run(kind, func(t *testing.T) {
			f := startFake(t)
			p := newPlatform(t, database, kind, f.URL+"/"+kind)
			p.config.By = []string{"route"}
			check(t, p.process("first").Step(t.Context()))
			want, tenants := map[string]int{}, []string{""}
			for i := range 60 {
				tenants = append(tenants, fmt.Sprint("cus_", i))
				want[fmt.Sprint("cus_", i, "/a")], want[fmt.Sprint("cus_", i, "/b")] = 6, 3
			}
			p.use(p.now, "/a", tenants...)
			p.use(p.now.Add(30*time.Minute), "/a", tenants...)
			p.use(p.now, "/b", tenants...)
			p.pass(time.Hour + sealDelay)

			faults := []int{-503, 429, 401, 302, 0, -500, 0, 0, -504, 500} // negative: after it has taken the events
			f.setFault(func() (status int, after bool) {
				if len(faults) > 0 {
					status, faults = faults[0], faults[1:]
				}
				return max(status, -status), status < 0
			})
			for restarts := 0; p.process(fmt.Sprint(restarts)).Step(t.Context()) != nil; restarts++ {
				if p.pass(lockTTL); restarts > 10 {
					t.Fatal("it fails more often than the receiver")
				}
			}
			wantServed(t, f, want)
			arrivals := f.arrivals
			p.pass(2 * time.Hour)
			last := p.process("last")
			check(t, last.Step(t.Context()))
			if len(f.taken) != 120 || f.arrivals != arrivals || last.waiting.Load() != 0 {
				t.Errorf("%d events, %d more arrivals and %d waiting; want 120 and none",
					len(f.taken), f.arrivals-arrivals, last.waiting.Load())
			}
		})
	}
}

func TestAnHourIsSentAfterItsEndAndLateCountsFollow(t *testing.T) {
	f := startFake(t)
	p := newPlatform(t, "", "openmeter", f.URL+"/openmeter/api/v1/")
	e, other, began := p.process("a"), p.process("b"), p.now
	check(t, e.Step(t.Context()))
	p.use(began, "/a", "acme")
	p.use(began.Add(time.Hour), "/a", "acme")
	p.pass(time.Hour + sealDelay - time.Second)
	check(t, e.Step(t.Context()))
	p.pass(time.Second)
	check(t, other.Step(t.Context())) // it does not own the export
	wantServed(t, f, map[string]int{})
	check(t, e.Step(t.Context()))
	wantServed(t, f, map[string]int{"acme": 3})

	p.use(began, "/a", "acme")
	e.Release()
	check(t, other.Step(t.Context()))
	wantServed(t, f, map[string]int{"acme": 6}) // without waiting for the next round
	p.pass(time.Hour)
	check(t, other.Step(t.Context()))
	byHour := map[time.Duration]int{}
	for _, event := range f.taken {
		byHour[time.Unix(event.time, 0).Sub(began).Truncate(time.Hour)]++
	}
	if !maps.Equal(byHour, map[time.Duration]int{0: 2, time.Hour: 1}) {
		t.Errorf("events by hour: %v, want the late one in the first", byHour)
	}
}

// Invariant 4.
func TestARefusedEventWaitsForTheBillingID(t *testing.T) {
	for _, kind := range []string{"lago", "stripe"} {
		f := startFake(t)
		p := newPlatform(t, "", kind, f.URL+"/"+kind)
		name := p.setBillingID
		name("acme", "cus_acme")
		name("globex", unknownCustomer)
		e := p.process("a")
		check(t, e.Step(t.Context()))
		p.use(p.now, "/a", "acme", "globex", unknownCustomer, "free")
		p.pass(time.Hour + sealDelay)
		check(t, e.Step(t.Context()))
		want := map[string]int{"cus_acme": 3}
		if kind == "lago" { // it can know tenants by their own ids
			want["free"] = 3
		}
		wantServed(t, f, want)

		name("globex", "cus_globex")
		check(t, e.Step(t.Context()))
		want["cus_globex"] = 3
		wantServed(t, f, want)
		p.pass(giveUpAfter)
		check(t, e.Step(t.Context()))
		if expired := e.results[resultExpired].Load(); e.waiting.Load() != 0 || int(expired) != 4-len(want) {
			t.Errorf("%s: %d events wait, and %d have expired", kind, e.waiting.Load(), expired)
		}
	}
}

func TestAFailingReceiverIsAskedLessAndLess(t *testing.T) {
	f := startFake(t)
	p := newPlatform(t, "", "cloudevents", f.URL+"/openmeter/api/v1/events")
	e := p.process("a")
	f.setFault(func() (int, bool) { return http.StatusTooManyRequests, false })
	err := e.to.post(t.Context(), []*event{{UsageEvent: store.UsageEvent{ID: "1", Customer: "acme"}}})
	if err == nil || strings.Contains(err.Error(), token) {
		t.Fatalf("the error is %v, want one without the token", err)
	}
	for _, c := range []struct {
		err         error
		failures    int
		least, most time.Duration
	}{
		{err, 1, 30 * time.Second, 30 * time.Second}, {err, 7, time.Minute, 128 * time.Second},
		{errors.New("refused"), 99, 150 * time.Second, 5 * time.Minute},
	} {
		if got := retry.After(c.failures, c.err); got < c.least || got > c.most {
			t.Errorf("after %v, the failure %d, it waits %v; want %v to %v", c.err, c.failures, got, c.least, c.most)
		}
	}
}

func TestCostsOfDifferentUnitsAreNeverAdded(t *testing.T) {
	var cells []usage.Cell
	for unit, cost := range map[string]float64{"": 2, "tokens": 1500, "USD": 0.00000021} {
		cells = append(cells, usage.Cell{Names: usage.Names{Tenant: "acme", Unit: unit}, Cost: usage.AmountOf(cost)})
	}
	for _, c := range []struct {
		export conf.UsageExport
		want   string
	}{
		{conf.UsageExport{Type: "lago"}, "0.00000021 USD, 1500 tokens, 2 units"},
		{conf.UsageExport{Type: "stripe", Value: "cost"}, "2 units"},
		{conf.UsageExport{Type: "stripe", Value: "cost", Unit: "tokens"}, "1500 tokens"},
		{conf.UsageExport{Type: "stripe", Value: "served"}, ""},
	} {
		var got []string
		s := sealer{config: &c.export, zone: time.UTC, now: time.Now()}
		events, _ := s.seal(cells, nil, nil)
		for _, stored := range events {
			var e body
			check(t, json.Unmarshal([]byte(stored.Body), &e))
			got = append(got, e.Data.Cost.String()+" "+e.Data.Unit)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%+v gets %q, want %s", c.export, got, c.want)
		}
	}
}

func TestAnEventThatBreaksTheReceiverHoldsNothingUp(t *testing.T) {
	f := startFake(t)
	p := newPlatform(t, "", "lago", f.URL+"/lago")
	e := p.process("a")
	check(t, e.Step(t.Context()))
	for _, tenant := range []string{breakingCustomer, "acme"} { // the first event is the older one
		p.use(p.now, "/a", tenant)
		p.pass(time.Hour + sealDelay)
		if err := e.Step(t.Context()); err == nil {
			t.Fatal("no failure")
		}
	}
	p.pass(time.Minute)
	_ = e.Step(t.Context()) // it fails for the first event again
	wantServed(t, f, map[string]int{"acme": 3})
}
