package upstream

import (
	"fmt"
	"testing"

	"sluice/conf"
)

func discovered(t testing.TB, r *Registry, count int) []*Service {
	services := make([]*Service, count)
	for i := range services {
		var err error
		if services[i], err = r.Service(fmt.Sprint("s", i), conf.Service{Discovered: true}); err != nil {
			t.Fatal(err)
		}
	}
	r.Use(services)
	return services
}

func TestUpdateKeepsTheEndpointsThatStay(t *testing.T) {
	r := NewRegistry(Options{})
	s := discovered(t, r, 1)[0]
	a, b := conf.Upstream{URL: "http://192.0.2.1"}, conf.Upstream{URL: "http://192.0.2.2"}
	update := func(list ...conf.Upstream) {
		if err := r.Update("s0", list); err != nil || len(r.inUse) != len(list) {
			t.Fatalf("update to %v: %v, and %d endpoints in use", list, err, len(r.inUse))
		}
	}
	update(a, b)
	stays := s.listed()[1].Endpoint
	update(b)
	for range 10 {
		if e := s.Pick(0, nil); e != stays {
			t.Fatalf("picked %s, want the same endpoint for %s as before", e.URL(), b.URL)
		}
	}
	if update(); s.Pick(0, nil) != nil || !s.Empty() {
		t.Error("a service without upstreams has an endpoint")
	}
}

func TestOnlyPodsWithWorkAreChecked(t *testing.T) {
	r := NewRegistry(Options{})
	s := discovered(t, r, 1)[0]
	r.Update("s0", []conf.Upstream{{URL: "http://192.0.2.1"}, {URL: "http://192.0.2.2"}})
	want := func(when string, count int) {
		if got := len(r.activeEndpoints(nil)); got != count {
			t.Errorf("%s, %d endpoints are checked, want %d", when, got, count)
		}
	}
	want("without requests", 0)
	e := s.Pick(0, nil)
	e.load.Add(loadBegin)
	e.ensureActive()
	want("during an exchange", 1)
	e.noteUnreachable()
	e.load.Add(loadEnd)
	want("while one accepts no connections", 1)
	e.noteConnected()
	want("afterwards", 0)
}

func BenchmarkUpdate(b *testing.B) {
	for _, count := range []int{50, 5000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			r := NewRegistry(Options{})
			discovered(b, r, count)
			for i := 0; b.Loop(); i++ {
				r.Update("s7", []conf.Upstream{{URL: "http://192.0.2.1"}, {URL: fmt.Sprint("http://192.0.2.", 2+i%2)}})
			}
		})
	}
}
