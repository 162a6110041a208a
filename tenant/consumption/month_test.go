package consumption

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// The size of the simulation: three days, or all of October in a long run. October 25 has 25 hours.
var (
	firstDay         = long.Size(24, 1)
	simulatedDays    = long.Size(3, 31)
	simulatedTenants = long.Size(4, 100)
	requestsPerStep  = long.Size(20, 200)
	stepMinutes      = long.Size(60, 30)
	keepHoursDays    = long.Size(1, 10)
)

// simulation drives the meters of three nodes on one PostgreSQL in simulated time.
type simulation struct {
	*testing.T
	random   *rand.Rand
	zone     *time.Location
	database string
	network  *testkit.FaultProxy
	now      time.Time
	nodes    [3]*Meter

	counted         map[[3]string]usage.Counts // what clients got, by tenant, route and day, without what kills took
	sent, lost      int64
	kills, upgrades int
}

// serve sends requests to a process at random times of the next d. With doomed, it is killed before it has kept them.
func (s *simulation) serve(m *Meter, requests int, d time.Duration, doomed bool) {
	for range requests {
		at := s.now.Add(time.Duration(s.random.Int64N(int64(d))))
		c := usage.Cell{Start: at.Unix(), Counts: usage.Counts{Requests: 1, BytesOut: s.random.Int64N(5000)}}
		c.Tenant, c.Route = fmt.Sprint("tenant-", s.random.IntN(simulatedTenants)), fmt.Sprint("route-", s.random.IntN(3))
		if s.random.IntN(10) == 0 {
			c.Refused = 1
		}
		m.o.Counter.Add(&c)
		if s.sent++; doomed {
			s.lost++
			continue
		}
		key := [3]string{c.Tenant, c.Route, at.In(s.zone).Format(time.DateOnly)}
		was := s.counted[key]
		s.counted[key] = usage.Counts{
			Requests: was.Requests + 1, Refused: was.Refused + c.Refused, BytesOut: was.BytesOut + c.BytesOut,
		}
	}
}

// restart replaces the process of a node, which has ended, by one on this data directory.
func (s *simulation) restart(i int, dataDir string) {
	s.nodes[i] = newProcess(s.T, s.database, fmt.Sprint("gw-", i), dataDir)
	s.nodes[i].collect(s.now, store.WriterRunning)
}

func (m *Meter) dataDir() string { return m.o.Node.DataDir }

func (s *simulation) kill(i int, dataDir string) {
	s.serve(s.nodes[i], 3, intervalSec*time.Second, true)
	s.nodes[i].kill()
	s.restart(i, dataDir)
	s.kills++
}

func (s *simulation) upgradeNode(i int) {
	old := s.nodes[i]
	s.restart(i, old.dataDir())
	s.serve(old, 3, time.Second, false) // it drains
	old.collect(s.now, store.WriterEnded)
	old.finish()
	old.kill()
	s.upgrades++
}

// loseCommit makes a node write a batch again, as it does when the database's response is lost.
func (s *simulation) loseCommit(m *Meter) {
	b, err := m.spool.next()
	check(s.T, err)
	check(s.T, m.store.AddUsage(s.Context(), b))
}

func (s *simulation) step(number int, reachable bool) {
	step := time.Duration(stepMinutes) * time.Minute
	for _, m := range s.nodes {
		s.serve(m, requestsPerStep, step, false)
	}
	s.now = s.now.Add(step)
	for _, m := range s.nodes {
		m.collect(s.now, store.WriterRunning)
		if reachable && s.random.IntN(10) == 0 {
			s.loseCommit(m)
		}
		if err := m.write(s.Context(), s.now); (err == nil) != reachable {
			s.Fatalf("at %v the database is reachable: %v, and a write gives %v", s.now, reachable, err)
		}
		if reachable {
			check(s.T, m.writeOrphans(s.Context()))
		}
	}
	if reachable && number%4 == 0 {
		check(s.T, s.nodes[number%3].upkeep(s.Context(), s.now))
	}
}

func (s *simulation) report(query string) *usage.Report {
	given, err := url.ParseQuery(query)
	check(s.T, err)
	q, err := usage.ParseQuery(given, s.zone, s.now)
	check(s.T, err)
	tally, err := s.nodes[0].store.Usage(s.Context(), q, s.now)
	check(s.T, err)
	return tally.Report()
}

func newSimulation(t *testing.T) *simulation {
	zone, err := conf.TimeZone("Europe/Berlin")
	check(t, err)
	server, err := url.Parse(pgtest.Database(t))
	check(t, err)
	s := &simulation{
		T: t, random: rand.New(rand.NewPCG(7, 7)), zone: zone, network: testkit.StartFaultProxy(t, server.Host),
		now: time.Date(2026, 10, firstDay, 0, 0, 0, 0, zone), counted: map[[3]string]usage.Counts{},
	}
	server.Host = s.network.Addr
	s.database = server.String()
	for i := range s.nodes {
		s.restart(i, t.TempDir())
	}
	return s
}

func TestAMonthWithFaultsIsReportedAsClientsCountedIt(t *testing.T) {
	long.Test(t)
	s := newSimulation(t)
	perHour := 60 / stepMinutes
	outage := (simulatedDays - 2) * 24 * perHour
	comesBack := outage + 30*perHour
	away, closedHours, asClosed := t.TempDir(), "", usage.Sums{}
	end := s.now.AddDate(0, 0, simulatedDays)
	for n := 0; s.now.Before(end); n++ {
		reachable := n < outage || n >= outage+perHour
		s.network.Set(map[bool]testkit.Fault{true: testkit.Pass, false: testkit.Refuse}[reachable])
		s.step(n, reachable)
		switch node := s.random.IntN(3); {
		case !s.now.Before(end):
		case n == outage: // one node is killed, one upgraded, and the machine of the third is gone for a day
			s.kill(0, s.nodes[0].dataDir())
			s.upgradeNode(1)
			away = s.nodes[2].dataDir()
			s.kill(2, t.TempDir())
		case n == comesBack:
			closedHours = "as_closed=true&from=2026-10-01&to=" + s.report("").ClosedUntil.UTC().Format(time.RFC3339)
			asClosed = s.report(closedHours).Total
			check(t, os.CopyFS(filepath.Join(s.nodes[2].dataDir(), "usage"), os.DirFS(filepath.Join(away, "usage"))))
		case n%47 == 46:
			s.kill(node, s.nodes[node].dataDir())
		case n%101 == 100:
			s.kill(node, t.TempDir()) // replaced, with its disk
		case n%31 == 30:
			s.upgradeNode(node)
		}
	}

	r := s.report("month=2026-10&by=tenant,route,day")
	for _, row := range r.Rows {
		if want := s.counted[[3]string(row.Of)]; row.Counts != want {
			t.Fatalf("%v: %+v, and clients counted %+v", row.Of, row.Counts, want)
		}
	}
	if len(r.Rows) != len(s.counted) || r.Total.Requests != s.sent-s.lost || len(r.Notes) != s.kills {
		t.Errorf("%d rows, %d requests and %d notes; want %d, %d and one for each of %d kills: %+v",
			len(r.Rows), r.Total.Requests, len(r.Notes), len(s.counted), s.sent-s.lost, s.kills, r.Notes)
	}
	if now := s.report(closedHours); now.Total.Counts != asClosed.Counts || now.Late < int64(requestsPerStep) {
		t.Errorf("closed hours had %+v, and now %+v with %d late requests", asClosed, now.Total, now.Late)
	}
	t.Logf("%d requests, %d kills, %d upgrades: %d reported in %d rows, %d of them late; %d in the last 5 s before kills",
		s.sent, s.kills, s.upgrades, r.Total.Requests, len(r.Rows), r.Late, s.lost)
}
