package upstream

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/testkit"
)

var errStarting = errors.New("status 503")

var withHealth = conf.Service{Health: &conf.Health{Unhealthy: 2}}

// chosen returns the last digits of the addresses that get requests.
func chosen(s *Service) (list string) {
	for _, m := range s.table.Load().members {
		host, _, _ := strings.Cut(m.addr, ":")
		list += host[len(host)-1:]
	}
	return list
}

func TestAJoiningEndpointWaitsForItsFirstCheck(t *testing.T) {
	const one, two = "http://127.0.0.1", "http://127.0.0.2"
	for name, join := range map[string]func(r *Registry) *Service{
		"reload": func(r *Registry) *Service {
			use(t, r, withHealth, one)
			return use(t, r, withHealth, one, two)
		},
		"update": func(r *Registry) *Service {
			s := use(t, r, withHealth, one)
			if err := r.Update(s.name, []conf.Upstream{{URL: one}, {URL: two}}); err != nil {
				t.Fatal(err)
			}
			return s
		},
		"DNS": func(r *Registry) *Service {
			s := use(t, r, withHealth, "http://pods.test")
			addresses := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}
			r.resolved(s.listed()[0].Endpoint, &lookupResult{addresses: addresses[:1]})
			r.resolved(s.listed()[0].Endpoint, &lookupResult{addresses: addresses})
			return s
		},
		"upgrade": func(r *Registry) *Service {
			old := NewRegistry(Options{})
			use(t, old, withHealth, one)
			if err := r.Import(old.Export()); err != nil {
				t.Fatal(err)
			}
			return use(t, r, withHealth, one, two)
		},
		"restart": func(r *Registry) *Service {
			s := use(t, r, withHealth, one, two)
			e := s.listed()[1].Endpoint
			e.noteCheck(*s.health, true, nil)
			e.noteUnreachable()
			e.noteConnected()
			return s
		},
	} {
		for _, results := range [][]error{{nil}, {errStarting, nil}} {
			s := join(NewRegistry(Options{}))
			for _, err := range results {
				if got := chosen(s); got != "1" {
					t.Errorf("%s: endpoints %s before a check has passed, want 1", name, got)
				}
				s.endpoints()[1].noteCheck(*s.health, true, err)
			}
			s.endpoints()[1].noteCheck(*s.health, true, errStarting) // from now on, one failure is not enough
			if got := chosen(s); got != "12" {
				t.Errorf("%s: endpoints %s after a check has passed, want 12", name, got)
			}
		}
	}
}

func TestWhichEndpointsWaitForNoCheck(t *testing.T) {
	r := NewRegistry(Options{})
	s := use(t, r, withHealth, "http://127.0.0.1", "http://127.0.0.2")
	s.listed()[0].noteCheck(*s.health, true, nil)
	if got := chosen(s); got != "12" {
		t.Errorf("at the start: endpoints %s, want 12", got)
	}
	s.listed()[1].noteCheck(*s.health, true, errStarting)
	if got := chosen(s); got != "1" {
		t.Errorf("after a first check has failed: endpoints %s, want 1", got)
	}
	s = use(t, r, withHealth, "http://127.0.0.3", "http://127.0.0.4")
	if got := chosen(s); got != "34" || s.table.Load().panic {
		t.Errorf("when all are new: endpoints %s, panic %v; want 34 without", got, s.table.Load().panic)
	}
	s = use(t, r, conf.Service{}, "http://127.0.0.3", "http://127.0.0.5")
	if got := chosen(s); got != "35" {
		t.Errorf("without checks: endpoints %s, want 35", got)
	}
}

// grpcHealth is a gRPC server with these encoded statuses by encoded request; nil: it has no health service.
func grpcHealth(statuses map[string]string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body)
		response, known := statuses[string(request)]
		w.Header().Set("Content-Type", "application/grpc")
		switch {
		case r.Method != http.MethodPost || r.Header.Get("Te") != "trailers":
			w.Header().Set("Grpc-Status", "2")
		case statuses == nil || r.URL.Path != "/grpc.health.v1.Health/Check":
			w.Header().Set("Grpc-Status", "12")
		case !known:
			w.Header().Set("Grpc-Status", "5")
		default:
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			io.WriteString(w, response)
		}
	}
}

func TestHealthChecksOfGRPC(t *testing.T) {
	const (
		whole      = "\x00\x00\x00\x00\x00"
		cart       = "\x00\x00\x00\x00\x06\x0a\x04Cart"
		serving    = "\x00\x00\x00\x00\x02\x08\x01"
		notServing = "\x00\x00\x00\x00\x02\x08\x02"
	)
	byPath := conf.Health{Path: "/grpc.health.v1.Health/Check"}
	byName := conf.Health{GRPCService: "Cart"}
	type statuses = map[string]string
	for name, c := range map[string]struct {
		health   conf.Health
		statuses statuses
		want     string // in the error
	}{
		"serving":                     {byPath, statuses{whole: serving}, ""},
		"not serving":                 {byPath, statuses{whole: notServing}, "NOT_SERVING"},
		"an empty message":            {byPath, statuses{whole: whole}, "UNKNOWN"},
		"a further field":             {byPath, statuses{whole: "\x00\x00\x00\x00\x05\x12\x01a\x08\x01"}, ""},
		"a message that is cut off":   {byPath, statuses{whole: serving[:6]}, "no message"},
		"no health service":           {byPath, nil, "does not implement"},
		"one service":                 {byName, statuses{whole: serving, cart: notServing}, "NOT_SERVING"},
		"an unknown service":          {byName, statuses{whole: serving}, `no service "Cart"`},
		"detected":                    {conf.Health{}, statuses{whole: serving}, ""},
		"detected, not serving":       {conf.Health{}, statuses{whole: notServing}, "NOT_SERVING"},
		"detected, no health service": {conf.Health{}, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			url := h2cServer(t, grpcHealth(c.statuses))
			e := use(t, running(t, Options{}), conf.Service{Protocol: "h2c"}, url).Pick(0, nil)
			c.health.Timeout = conf.Duration(testkit.Timeout)
			responded, err := (&prober{e: e, conf: c.health}).check(t.Context())
			if !responded || (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("responded %v, error %v; want %q", responded, err, c.want)
			}
		})
	}
}
