package upstream

import (
	"testing"

	"sluice/conf"
)

func TestDrainedEndpointsGetNothingNew(t *testing.T) {
	r := NewRegistry(Options{})
	names := []EndpointName{{"test", "http://upstream-a"}, {"test", "http://upstream-b"}}
	use := func(urls ...string) *Service {
		c := conf.Service{}
		for _, u := range urls {
			c.Upstreams = append(c.Upstreams, conf.Upstream{URL: u})
		}
		s, err := r.Service("test", c)
		if err != nil {
			t.Fatal(err)
		}
		r.Use([]*Service{s})
		return s
	}
	chosen := func(s *Service) (a, b bool) {
		for range 100 {
			url := s.Pick(0, nil).URL()
			a, b = a || url == names[0].URL, b || url == names[1].URL
		}
		return a, b
	}
	expect := func(what string, s *Service, wantA, wantB bool) {
		t.Helper()
		if a, b := chosen(s); a != wantA || b != wantB {
			t.Errorf("%s: chosen %t %t, want %t %t", what, a, b, wantA, wantB)
		}
	}
	s := use(names[0].URL, names[1].URL)
	expect("at first", s, true, true)
	r.Drain(names[:1])
	expect("one drained", s, false, true)
	if st := r.Status()[0].Endpoints; !st[0].Drained || st[1].Drained {
		t.Errorf("%+v", st)
	}
	// Neither an unhealthy neighbour nor a new configuration ends the drain.
	s.listed()[1].state.healthy = false
	s.rebuild()
	expect("the other one is unhealthy", s, false, true)
	s = use(names[1].URL, names[0].URL)
	expect("after a reload", s, false, true)
	r.Drain(names)
	expect("all drained", s, true, true)
	r.Drain(nil)
	s.listed()[0].state.healthy = true
	s.rebuild()
	expect("no longer drained", s, true, true)
}
