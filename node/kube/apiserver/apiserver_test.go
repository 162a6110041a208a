package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/node/kube/object"
)

// responder is a transport without a network. The status 0 is a failure to connect.
type responder func(*http.Request) (status int, body string)

func (a responder) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body := a(r)
	if status == 0 {
		return nil, errors.New("connection refused")
	}
	w := httptest.NewRecorder()
	w.WriteHeader(status)
	w.WriteString(body)
	return w.Result(), nil
}

func clientOf(a responder) *Client {
	return &Client{Namespace: "system", url: "https://api.test", tokenFile: os.DevNull, http: &http.Client{Transport: a}}
}

func TestFollowGoesOnWhereItWas(t *testing.T) {
	item := func(name string, version int) string {
		return fmt.Sprintf(`{"metadata": {"name": %q, "resourceVersion": "%d"}}`, name, version)
	}
	event := func(kind, object string) string { return fmt.Sprintf(`{"type": %q, "object": %s}`, kind, object) }
	script := []struct {
		query  string
		status int
		body   string
	}{
		{"continue=&", 404, ""},
		{"continue=&", 200, `{"metadata": {"continue": "next"}, "items": [` + item("a", 1) + `]}`},
		{"continue=next&", 200, `{"metadata": {"resourceVersion": "5"}, "items": [{"spec": 1}, ` + item("b", 2) + `]}`},
		{"resourceVersion=5&", 200, event("ADDED", item("c", 6)) + event("DELETED", item("a", 7)) + event("BOOKMARK", item("", 9)) + `{"type": "AD`},
		{"resourceVersion=9&", 0, ""},
		{"resourceVersion=9&", 403, ""},
		{"resourceVersion=9&", 200, event("ERROR", `{"code": 410}`)},
		{"continue=&", 200, `{"metadata": {"resourceVersion": "20"}, "items": []}`},
	}
	want := []string{
		"unknown", "listed a unread b", "connected", "changed c", "deleted a", "failed", "failed", "failed", "connected", "listed",
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var got []string
		clientOf(func(r *http.Request) (int, string) {
			if len(script) == 0 {
				cancel()
				return 0, ""
			}
			step := script[0]
			if script = script[1:]; !strings.Contains(r.URL.RawQuery, step.query) {
				t.Errorf("request %s, want one with %s", r.URL, step.query)
			}
			return step.status, step.body
		}).Follow(ctx, object.HTTPRoutes, &Budget{NamespaceBytes: 1 << 20, TotalBytes: 1 << 20}, func(e Event) {
			text := [...]string{"listed", "changed", "deleted", "connected", "failed", "unknown"}[e.Type]
			for _, o := range e.Objects {
				text += " " + o.Metadata().Name
				if o.Metadata().Unread != "" {
					text += "unread"
				}
			}
			got = append(got, text)
		})
		if !slices.Equal(got, want) {
			t.Errorf("events %q, want %q", got, want)
		}
	})
}

// transport is a responder that also sets Retry-After.
type transport struct {
	responder
	retryAfter string
}

func (a transport) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := a.responder.RoundTrip(r)
	if err == nil && a.retryAfter != "" {
		res.Header.Set("Retry-After", a.retryAfter)
	}
	return res, err
}

// The responses are those that rest/with_retry.go and tools/cache/reflector.go of client-go v0.36 tell apart.
func TestFollowObeysAServerInTrouble(t *testing.T) {
	const tooNew = `{"code": 504, "details": {"causes": [{"reason": "ResourceVersionTooLarge"}], "retryAfterSeconds": 20}}`
	for name, c := range map[string]struct {
		status           int // of watches
		body, retryAfter string
		lists, watches   int // in 50 s, at most
	}{
		"overloaded":              {429, "", "20", 1, 3},
		"starting":                {503, "", "20", 1, 3},
		"overloaded in a watch":   {200, `{"type": "ERROR", "object": {"code": 429, "details": {"retryAfterSeconds": 20}}}`, "", 1, 3},
		"behind a load balancer":  {504, "<html>", "", 1, 60},
		"behind the last version": {504, tooNew, "", 3, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
			defer cancel()
			var lists, watches int
			client := clientOf(nil)
			client.http.Transport = transport{retryAfter: c.retryAfter, responder: func(r *http.Request) (int, string) {
				if r.URL.Query().Has("watch") {
					watches++
					return c.status, c.body
				}
				lists++
				return http.StatusOK, `{"metadata": {"resourceVersion": "5"}}`
			}}
			var last Event
			client.Follow(ctx, object.HTTPRoutes, new(Budget), func(e Event) { last = e })
			if lists != c.lists || watches > c.watches || last.Type != Failed {
				t.Errorf("%s: %d lists, %d watches, and at last %+v; want %d, at most %d, and a failure",
					name, lists, watches, last, c.lists, c.watches)
			}
		})
	}
}

// leaseServer keeps one Lease, and refuses writes that are not made from its current version.
type leaseServer struct {
	mu      sync.Mutex
	version float64
	text    []byte
}

func (s *leaseServer) respond(r *http.Request) (int, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Method != http.MethodGet {
		var l lease
		body, _ := io.ReadAll(r.Body)
		json.Unmarshal(body, &l)
		if version, _ := l.Metadata["resourceVersion"].(float64); version != s.version {
			return http.StatusConflict, ""
		}
		s.version++
		l.Metadata["resourceVersion"] = s.version
		s.text, _ = json.Marshal(l)
	}
	if s.text == nil {
		return http.StatusNotFound, ""
	}
	return http.StatusOK, string(s.text)
}

func TestOneNodeLeadsAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var server leaseServer
		var nodes [3]struct {
			leads, cutOff atomic.Bool
			stop          context.CancelFunc
		}
		for i := range nodes {
			n := &nodes[i]
			ctx, stop := context.WithCancel(t.Context())
			n.stop = func() { stop(); n.leads.Store(false) }
			go clientOf(func(r *http.Request) (int, string) {
				if n.cutOff.Load() {
					return 0, ""
				}
				return server.respond(r)
			}).Lead(ctx, "lease", fmt.Sprint("node-", i), func(leading bool, _ error) { n.leads.Store(leading) })
		}
		leaderAfter := func(d time.Duration) int {
			var leaders []int
			for range d / time.Second {
				synctest.Sleep(time.Second)
				leaders = nil
				for i := range nodes {
					if nodes[i].leads.Load() {
						leaders = append(leaders, i)
					}
				}
				if len(leaders) > 1 {
					t.Fatalf("the nodes %v lead at once", leaders)
				}
			}
			if len(leaders) == 0 {
				t.Fatalf("no node leads after %v", d)
			}
			return leaders[0]
		}
		first := leaderAfter(time.Second)
		if got := leaderAfter(time.Minute); got != first {
			t.Errorf("without a fault, the Lease went from node %d to %d", first, got)
		}
		nodes[first].cutOff.Store(true)
		second := leaderAfter(leaseDuration + 2*leasePeriod)
		nodes[second].stop()
		if third := leaderAfter(leasePeriod); second == first || third == first {
			t.Errorf("leaders %d, %d and %d, want three different ones", first, second, third)
		}
	})
}
