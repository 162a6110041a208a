package trace

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit/race"
	"sluice/telemetry"
	"sluice/telemetry/redact"
)

type lines struct {
	mu  sync.Mutex
	all []string
}

func (l *lines) Write(line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, string(line))
}

func record(id string) *telemetry.Record {
	c := telemetry.NewTrace(0)
	return &telemetry.Record{
		Time: time.Unix(1_700_000_000, 0), RequestID: id, TraceID: c.TraceID, SpanID: c.SpanID, Method: "GET", Path: "/a", Host: "h",
		Route: "/a", Service: "app", Status: 200, Origin: "upstream", Duration: 5 * time.Millisecond, Tenant: "acme",
	}
}

// Invariants 2 and 4: the memory copies the client's texts, and later requests replace earlier ones.
func TestMemoryHasTheLastRequestsAndNothingOfTheirBuffers(t *testing.T) {
	race.Skip(t)
	m := NewMemory()
	buffer := []byte("request-1")
	r := record(string(buffer))
	charges := []Charge{{Name: "tenant", Limit: 10, Wait: time.Second}}
	tries := []Try{{Upstream: "http://a", Status: 502}}
	m.Add(r, &Request{Charges: charges, Tries: tries})
	r.Path, charges[0].Name, tries[0].Status = "/other", "other", 200
	got, j, ok := m.Find("request-1")
	if !ok || got.Path != "/a" || got.Tenant != "acme" || j.Charges[0].Name != "tenant" || j.Tries[0].Status != 502 {
		t.Errorf("%v %+v %+v", ok, got, j)
	}
	for i := range 40 * shards * slots {
		later := record(fmt.Sprint("later-", i))
		later.Time = later.Time.Add(time.Duration(i) * 10 * time.Millisecond)
		m.Add(later, &Request{})
	}
	if _, _, ok := m.Find("request-1"); ok {
		t.Error("a request is kept for ever")
	}
	if _, _, ok := m.Find(fmt.Sprint("later-", 40*shards*slots-1)); !ok {
		t.Error("the last request is forgotten")
	}
}

// fill gives every field of v a value of its own.
func fill(v reflect.Value, n *int) {
	switch *n++; {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(int64(*n), 0)))
	case v.Type() == reflect.TypeFor[netip.Addr]():
		v.Set(reflect.ValueOf(netip.AddrFrom4([4]byte{10, 0, 0, byte(*n)})))
	case v.CanInt():
		v.SetInt(-1000 * int64(*n))
	case v.CanUint():
		v.SetUint(uint64(*n))
	case v.CanFloat():
		v.SetFloat(float64(*n) / 3)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(strings.Repeat("x", *n))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, n)
		}
	default:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		}
		for i := range v.Len() {
			fill(v.Index(i), n)
		}
	}
}

// A new field of a record or a trace fails here until the memory keeps it.
func TestMemoryKeepsEveryField(t *testing.T) {
	var r telemetry.Record
	var j Request
	n := 0
	fill(reflect.ValueOf(&r).Elem(), &n)
	fill(reflect.ValueOf(&j).Elem(), &n)
	m := NewMemory()
	m.Add(&r, &j)
	j.Scheme, j.SentPath, j.Stages, j.Marks = "", "", nil, nil // only for spans
	for i := range j.Tries {
		j.Tries[i].Span, j.Tries[i].Kind = telemetry.SpanID{}, ""
	}
	for _, id := range []string{r.RequestID, r.ServiceID} {
		if got, trace, _ := m.Find(id); !reflect.DeepEqual(got, &r) || !reflect.DeepEqual(trace, &j) {
			t.Errorf("got\n%+v\n%+v\nwant\n%+v\n%+v", got, trace, r, j)
		}
	}
}

func TestMemoryIsNotFloodedByUnremarkableRequests(t *testing.T) {
	race.Skip(t)
	m := NewMemory()
	for i := range 40 * shards * slots {
		m.Add(record(fmt.Sprint("first-", i)), &Request{})
	}
	refused := record("refused")
	refused.Status = 429
	m.Add(refused, &Request{})
	m.Add(record("queued"), &Request{Queued: time.Second})
	for i := range 40 * shards * slots {
		r := record(fmt.Sprint("later-", i))
		r.Time = r.Time.Add(minRetention - 1)
		m.Add(r, &Request{})
	}
	if _, _, ok := m.Find("refused"); !ok {
		t.Error("the one that was refused is forgotten")
	}
	if _, _, ok := m.Find("queued"); !ok {
		t.Error("the one that waited in a queue is forgotten")
	}
}

func TestMemoryIsSafeForConcurrentUse(t *testing.T) {
	m := NewMemory()
	var running sync.WaitGroup
	for g := range 4 {
		running.Go(func() {
			for i := range 2000 {
				id := fmt.Sprint(g, "-", i)
				m.Add(record(id), &Request{Tries: []Try{{Upstream: id}}})
				if r, j, ok := m.Find(id); ok && (r.RequestID != id || j.Tries[0].Upstream != id) {
					t.Errorf("%s: found %s, %v", id, r.RequestID, j.Tries)
				}
			}
		})
	}
	running.Wait()
}

func TestSampling(t *testing.T) {
	var nobody *Tracer
	c := telemetry.NewTrace(0)
	if nobody.Begin(&c, false) {
		t.Error("no tracer, and yet sampled")
	}
	tr := NewTracer(new(lines), redact.None)
	for _, ratio := range []float64{0, .25, 1} {
		tr.Sample(ratio)
		sampled := 0
		for range 10_000 {
			c := telemetry.NewTrace(0)
			if tr.Begin(&c, false) {
				sampled++
			}
			if tr.Begin(&c, true) != c.Sampled() {
				t.Fatal("the client's word does not hold")
			}
		}
		// Ten standard deviations of a binomial distribution are 433.
		if want := int(10_000 * ratio); sampled < want-433 || sampled > want+433 || ratio == 0 && sampled > 0 || ratio == 1 && sampled < 10_000 {
			t.Errorf("%v: %d of 10,000 sampled", ratio, sampled)
		}
	}
}

func TestSpans(t *testing.T) {
	to := new(lines)
	tr := NewTracer(to, redact.Default())
	r := record("one")
	r.Status, r.Error, r.Path = 502, `reset "x" Bearer eyJhbGciOiJub25lIn0.eyJzdWIiOiJhIn0.c2ln`, "/reset/anna@example.com"
	parent := telemetry.NewTrace(0).SpanID
	j := Request{
		Stages: []string{"client", "auth"}, Marks: []time.Duration{time.Millisecond, 3 * time.Millisecond},
		Tries: []Try{{Upstream: "http://a", Start: 3 * time.Millisecond, Duration: time.Millisecond, Error: "refused"}, {Upstream: "http://b", Start: 4 * time.Millisecond, Duration: time.Millisecond, Status: 502}},
	}
	tr.End(r, &j, true, parent)
	r.Status = 200
	tr.End(r, &Request{}, false, parent) // neither sampled nor failed
	if len(to.all) != 1 {
		t.Fatalf("%d lines: %q", len(to.all), to.all)
	}
	for _, secret := range []string{"anna@example.com", "eyJzdWIi"} {
		if strings.Contains(to.all[0], secret) {
			t.Errorf("spans say %s", secret)
		}
	}
	var spans []struct {
		TraceID, SpanID, ParentSpanID, Name string
		StartTimeUnixNano, EndTimeUnixNano  int64 `json:",string"`
		Status                              struct{ Code int }
	}
	if err := json.Unmarshal([]byte("["+to.all[0]+"]"), &spans); err != nil {
		t.Fatalf("%v: %s", err, to.all[0])
	}
	want := []string{"GET /a", "client", "auth", "upstream", "upstream"}
	if len(spans) != len(want) {
		t.Fatalf("%d spans", len(spans))
	}
	for i, s := range spans {
		up := r.SpanID.String()
		if i == 0 {
			up = parent.String()
		}
		if s.Name != want[i] || s.TraceID != r.TraceID.String() || s.ParentSpanID != up || s.EndTimeUnixNano < s.StartTimeUnixNano {
			t.Errorf("span %d: %+v", i, s)
		}
	}
	if spans[0].Status.Code != 2 || spans[1].Status.Code != 0 || spans[3].Status.Code != 2 || spans[2].StartTimeUnixNano != spans[1].EndTimeUnixNano {
		t.Errorf("%+v", spans)
	}
}

// BenchmarkKeep shows that adding a request allocates nothing (invariant 1).
func BenchmarkKeep(b *testing.B) {
	for _, status := range []int{200, 429} {
		b.Run(fmt.Sprint(status), func(b *testing.B) {
			m := NewMemory()
			r, j := record("01JDCN3K5T8V7XQ2M4B6A9WZ0E"), &Request{Charges: make([]Charge, 2), Tries: make([]Try, 1)}
			r.Status = status
			for range 40 * shards * slots {
				m.Add(r, j)
			}
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					m.Add(r, j)
				}
			})
		})
	}
}

func TestAnExplanationCutsALongRule(t *testing.T) {
	rule := `tenant in ["` + strings.Repeat("é", 4000) + `"]`
	notes := Explain(record("a"), &Request{Decision: Decision{Rule: rule}}, nil).Notes
	if len(notes) != 1 || len(notes[0]) > 600 || !strings.HasSuffix(notes[0], "é…") {
		t.Errorf("got %q", notes)
	}
}
