package query

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster"
	"sluice/cluster/replicated"
	"sluice/cluster/simnet"
	"sluice/conf"
)

// member is a node that responds with its name and the request.
type member struct {
	*Topic[string, string]
	stop func()
}

func start(t *testing.T, net *simnet.Network, i int) member {
	t.Helper()
	addr := fmt.Sprintf("10.0.0.%d:7946", i+1)
	o := cluster.Options{
		Name:      fmt.Sprint("gw-", i),
		Config:    conf.Cluster{Bind: "0.0.0.0:7946", Secret: conf.Secret(base64.StdEncoding.EncodeToString(make([]byte, 32)))},
		Transport: net.Transport(addr),
	}
	if i > 0 {
		o.Config.Join = []string{"10.0.0.1:7946"}
	}
	var err error
	if o.Store, err = replicated.Open(replicated.Options{}); err != nil {
		t.Fatal(err)
	}
	n, err := cluster.New(o)
	if err != nil {
		t.Fatal(err)
	}
	local := func(_ context.Context, q *string) *string {
		response := n.Name() + " " + *q
		switch {
		case *q == "silence" && i == 1:
			return nil
		case *q == "long":
			response = strings.Repeat(n.Name(), 50_000)
		}
		return &response
	}
	topic := New(Options[string, string]{Name: "test", Node: n.Name(), Timeout: 2 * time.Second, Local: local})
	topic.Attach(n)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	return member{topic, func() { cancel(); <-done }}
}

func TestEveryMemberRespondsOrIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := simnet.New(1)
		net.Shape(simnet.Link{Delay: time.Millisecond})
		var nodes []member
		for i := range 4 {
			nodes = append(nodes, start(t, net, i))
			defer nodes[i].stop()
		}
		time.Sleep(30 * time.Second)

		ask := func(q string) (map[string]string, []string, time.Duration) {
			began := time.Now()
			responses, missing := nodes[0].Ask(t.Context(), &q)
			took, texts := time.Since(began), map[string]string{}
			for name, a := range responses {
				texts[name] = *a
			}
			return texts, missing, took
		}
		responses, missing, took := ask("hello")
		if len(responses) != 4 || responses["gw-0"] != "gw-0 hello" || responses["gw-3"] != "gw-3 hello" ||
			len(missing) != 0 || took >= 2*time.Second {
			t.Errorf("%q, missing %v, after %v", responses, missing, took)
		}
		if responses, _, _ := ask("long"); len(responses["gw-2"]) != 200_000 {
			t.Errorf("a long response has %d bytes", len(responses["gw-2"]))
		}
		responses, missing, took = ask("silence")
		const timeout = 2*time.Second + 4*2*time.Millisecond // with four round trips for the network
		if len(responses) != 3 || !slices.Equal(missing, []string{"gw-1"}) || took != timeout {
			t.Errorf("%q, missing %v, after %v", responses, missing, took)
		}
		if len(nodes[0].pending) != 0 {
			t.Errorf("%d requests are still pending", len(nodes[0].pending))
		}
		// A response from a node that was not asked, a request in another format, and an empty message are ignored.
		nodes[0].receive(nil, 7, []byte("a\x00\x00\x00\x00\x00\x00\x00\x01x"))
		nodes[0].receive(nil, 7, []byte("q\x00\x00\x00\x00\x00\x00\x00\x01x"))
		nodes[0].receive(nil, 7, nil)

		hello := "hello"
		for _, m := range nodes[0].Others() {
			if a, err := nodes[0].AskOne(t.Context(), m, &hello); err != nil || *a != m.Name+" hello" {
				t.Errorf("%s alone: %v, %v", m.Name, a, err)
			}
		}
	})
}

func TestANodeAloneAsksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, simnet.New(1), 0)
		defer n.stop()
		time.Sleep(time.Second)
		hello := "hello"
		if responses, missing := n.AskOthers(t.Context(), &hello); len(responses)+len(missing) != 0 {
			t.Errorf("%v, missing %v", responses, missing)
		}
		responses, missing := n.Ask(t.Context(), &hello)
		if len(responses) != 1 || *responses["gw-0"] != "gw-0 hello" || len(missing) != 0 {
			t.Errorf("%v, missing %v", responses, missing)
		}
	})
}

// TestTheMessagesOfReleasedVersions holds the bytes on the wire: during an upgrade, nodes of two versions ask each
// other.
func TestTheMessagesOfReleasedVersions(t *testing.T) {
	type request struct{ Window int }
	topic := New(Options[request, request]{Name: "test"})
	if kind, text := topic.o.Encode(&request{7}); kind != 'q' || string(text) != `{"Window":7}` {
		t.Errorf("%q %s", kind, text)
	}
	if q := topic.o.Decode('q', []byte(`{"Window":7,"Later":true}`)); q == nil || q.Window != 7 {
		t.Errorf("a request with a new field: %v", q)
	}
	if topic.o.ResponseKind != 'a' {
		t.Errorf("responses begin with %q", topic.o.ResponseKind)
	}
}

// Forty requests a second go to a member in another region, with a timeout that is meant for one data center.
func TestFarMembersRespondInTime(t *testing.T) {
	for _, rtt := range []time.Duration{80 * time.Millisecond, 300 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			net := simnet.New(1)
			net.Shape(simnet.Link{Delay: rtt / 2})
			near, far := start(t, net, 0), start(t, net, 1)
			defer time.Sleep(time.Minute) // the library's last probes end
			defer near.stop()
			defer far.stop()
			near.o.Timeout = 100 * time.Millisecond
			time.Sleep(10 * time.Second)

			var asking sync.WaitGroup
			var unanswered atomic.Int64
			for range 250 {
				asking.Go(func() {
					if _, err := near.AskByName(t.Context(), "gw-1", new("hello")); err != nil {
						unanswered.Add(1)
					}
				})
				time.Sleep(25 * time.Millisecond)
			}
			asking.Wait()
			if got := unanswered.Load(); got != 0 {
				t.Errorf("round trips of %v: %d of 250 requests got no response", rtt, got)
			}
			if got := near.ExchangeTime("gw-1"); got < 3*rtt || got > 5*rtt {
				t.Errorf("round trips of %v: an exchange is said to take %v", rtt, got)
			}
		})
	}
}
