package usage

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"sluice/internal/testkit/race"
	"sluice/telemetry"
)

func newCounter() *Counter {
	return NewCounter(telemetry.NewMetrics(telemetry.MetricsOptions{}).Stripes())
}

func request(tenant, route string, at int64) Cell {
	return Cell{
		Names: Names{Tenant: tenant, Route: route, Endpoint: route}, Start: at,
		Counts: Counts{Requests: 1, BytesOut: 100}, Cost: Amount{Whole: 1},
	}
}

func TestEachRequestIsCollectedOnce(t *testing.T) {
	const callers, each = 8, 3000
	c := NewCounter(4, func() int { return rand.IntN(4) })
	var running sync.WaitGroup
	for range callers {
		running.Go(func() {
			for i := range each {
				c.Add(new(request(fmt.Sprint("tenant-", i%1500), "/a", Quarter+int64(i%Quarter))))
			}
		})
	}
	var all []Cell
	for range 20 {
		all = append(all, c.Collect()...)
	}
	running.Wait()
	all = Merge(append(all, c.Collect()...))
	if len(all) != 1500 {
		t.Fatalf("%d cells, want one for each of 1500 tenants", len(all))
	}
	for _, cell := range all {
		if cell.Start != Quarter || cell.Requests != 2*callers || cell.BytesOut != 200*callers || cell.Cost.Whole != 2*callers {
			t.Fatalf("%+v, want %d requests in the second quarter", cell, 2*callers)
		}
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	race.Skip(t)
	c := NewCounter(1, func() int { return 0 })
	var requests []Cell
	for i := range 2000 {
		requests = append(requests, request(fmt.Sprint("tenant-", i), "/a", 0))
	}
	for range 2 { // both tables grow to the size of the traffic
		for i := range requests {
			c.Add(&requests[i])
		}
		c.Collect()
	}
	i := 0
	count := func() {
		onStack := requests[i]
		c.Add(&onStack)
		i++
	}
	if n := testing.AllocsPerRun(len(requests)-1, count); n != 0 {
		t.Errorf("the first request of a tenant after a collection allocates %v times", n)
	}
}

func TestAnyNameCanBeStored(t *testing.T) {
	c := newCounter()
	c.Add(new(request("a\x00b\xff", "x"+strings.Repeat("é", maxName), 0)))
	cells, err := Decode(nil, Encode(c.Collect()))
	if err != nil || cells[0].Tenant != "a?b?" || cells[0].Route != "x"+strings.Repeat("é", maxName/2-1)+"?" {
		t.Errorf("%+v, %v", cells, err)
	}
}

func TestSumsAreExactAndNeverWrap(t *testing.T) {
	var money, huge Amount
	for range 1_000_000 {
		money.add(AmountOf(0.00000021))
		huge.add(AmountOf(1e300))
	}
	if money.String() != "0.21" || huge.Whole != math.MaxInt64 {
		t.Errorf("a million times 0.00000021 is %v, and times 1e300 %v", money, huge)
	}
	for f, want := range map[float64]string{0.1 + 0.2: "0.3", 0.9999999999: "1", -1: "0", math.NaN(): "0", 1e15: "1000000000000000"} {
		var read Amount
		if err := read.UnmarshalJSON([]byte(AmountOf(f).String())); err != nil || read.String() != want {
			t.Errorf("%v is %v, %v; want %s", f, read, err, want)
		}
	}
}

func TestCellsSurviveTheirEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	words := []string{"", "/a", "/a/b", "/ab", "é", "è", "GET /a/{id}"}
	for range 2000 {
		cells := make([]Cell, random.IntN(8))
		for i := range cells {
			for _, name := range cells[i].fields() {
				*name = words[random.IntN(len(words))]
			}
			for _, n := range cells[i].numbers() {
				*n = random.Int64() >> random.IntN(90)
			}
			cells[i].Cost.Nanos %= billion
			cells[i].Start, cells[i].Late = random.Int64N(3)*Quarter, random.IntN(2) == 0
		}
		encoded := Encode(cells)
		if got, err := Decode(nil, encoded); err != nil || !slices.Equal(got, cells) {
			t.Fatalf("%+v became %+v, %v", cells, got, err)
		}
		encoded[random.IntN(len(encoded))] = byte(random.Uint32())
		if got, err := Decode(nil, encoded[:random.IntN(len(encoded)+1)]); err != nil && got != nil {
			t.Fatalf("damaged bytes give both cells and %v", err)
		}
	}
}

// Databases keep these bytes for years. They were worked out from the description of the format.
func TestTheFormatStaysReadable(t *testing.T) {
	const stored = "\x01" + "\xa5\x00\x01t\x00\x02/a\x84\x07\x21\x02\x03" + "\xd4\x02\x01b\x00\x03USD\x41\x01\x05"
	want := []Cell{
		{Names: Names{"t", "", "/a", "/a", ""}, Start: 900, Counts: Counts{Requests: 2}, Cost: Amount{Whole: 3}},
		{Names: Names{"t", "", "/ab", "/ab", "USD"}, Start: 900, Late: true, Counts: Counts{Requests: 1}, Cost: Amount{Nanos: 5}},
	}
	if got, err := Decode(nil, []byte(stored)); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

// BenchmarkCount counts requests of so many tenants on 20 routes, and collects them after each 50,000.
func BenchmarkCount(b *testing.B) {
	for _, tenants := range []int{10, 100_000} {
		b.Run(fmt.Sprint("tenants=", tenants), func(b *testing.B) {
			c := newCounter()
			requests := make([]Cell, 50_000)
			for i := range requests {
				requests[i] = request(fmt.Sprintf("org_%016x", rand.IntN(tenants)), fmt.Sprint("/api/v1/route-", rand.IntN(20)), 0)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if c.Add(&requests[i%len(requests)]); i%len(requests) == 0 {
					b.StopTimer()
					c.Collect()
					b.StartTimer()
				}
			}
		})
	}
}
