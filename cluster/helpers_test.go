package cluster

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"

	"sluice/cluster/replicated"
	"sluice/cluster/simnet"
	"sluice/conf"
)

// TestMain checks invariant 6.
func TestMain(m *testing.M) { goleak.VerifyTestMain(afterProbes{m}) }

// afterProbes runs the tests, and then gives goroutines time to end. The Shutdown of memberlist does not wait for a
// running probe, which ends only with its timeout of up to nine seconds.
type afterProbes struct{ tests *testing.M }

func (a afterProbes) Run() int {
	code := a.tests.Run()
	for began := time.Now(); code == 0 && time.Since(began) < time.Minute; {
		if goleak.Find() == nil { // it tries for half a second
			break
		}
	}
	return code
}

func secretOf(b byte) conf.Secret {
	key := make([]byte, 32)
	for i := range key {
		key[i] = b
	}
	return conf.Secret(base64.StdEncoding.EncodeToString(key))
}

// newNode is New with a store, which runs until the node ends.
func newNode(o Options) (n *Node, err error) {
	if o.Store == nil {
		if o.Store, err = replicated.Open(replicated.Options{Node: rand.Uint64(), Now: o.Now}); err != nil {
			return nil, err
		}
	}
	if n, err = New(o); err == nil {
		n.spawn(func() { o.Store.Run(n.ctx) })
	}
	return n, err
}

// sim is a cluster on a simulated network.
type sim struct {
	t     *testing.T
	net   *simnet.Network
	nodes []*simNode
}

type simNode struct {
	*Node
	addr   string
	done   chan struct{}
	cancel context.CancelFunc
}

// newSim runs the cluster on one processor: the race detector crashes when two goroutines of a bubble find
// timers due at once, as happens with many nodes (golang/go#78156).
func newSim(t *testing.T, seed uint64) *sim {
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	return &sim{t: t, net: simnet.New(seed)}
}

func simAddr(i int) string { return fmt.Sprintf("10.0.%d.%d:7946", i/200, i%200+1) }

func simConfig() conf.Cluster { return conf.Cluster{Bind: "0.0.0.0:7946", Secret: secretOf(1)} }

// add starts a node. i determines its address, and its name unless o has one. The node joins the first
// node.
func (s *sim) add(i int, change ...func(*Options)) *simNode {
	s.t.Helper()
	o := Options{
		Name:   fmt.Sprintf("gw-%d", i),
		Config: simConfig(),
	}
	if i > 0 {
		o.Config.Join = []string{simAddr(0)}
	}
	addr := simAddr(i)
	for _, f := range change {
		f(&o)
	}
	o.Transport = s.net.Transport(addr)
	n, err := newNode(o)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.start(n, addr)
}

func (s *sim) start(n *Node, addr string) *simNode {
	ctx, cancel := context.WithCancel(s.t.Context())
	sn := &simNode{Node: n, addr: addr, done: make(chan struct{}), cancel: cancel}
	s.nodes = append(s.nodes, sn)
	go func() {
		defer close(sn.done)
		if err := n.Run(ctx); err != nil {
			s.t.Errorf("%s: Run: %v", n.Name(), err)
		}
	}()
	return sn
}

// kill ends a node without telling the others.
func (sn *simNode) kill() {
	sn.cancel()
	<-sn.done
}

// stop ends all nodes, and waits until the library's remaining work has ended.
func (s *sim) stop() {
	for _, n := range s.nodes {
		n.kill()
	}
	time.Sleep(time.Minute) // takes no real time in a bubble
}

// eventually waits for a condition. In a bubble, time passes when all goroutines wait.
func eventually(t *testing.T, within time.Duration, what string, ok func() bool) time.Duration {
	t.Helper()
	began := time.Now()
	for !ok() {
		if time.Since(began) > within {
			t.Fatalf("not within %v: %s", within, what)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(began)
}

func (s *sim) alive(nodes []*simNode, want int) bool {
	for _, n := range nodes {
		if len(n.members.others())+1 < want {
			return false // cheaper than Stats
		}
		if n.Stats().Members[Alive] != want {
			return false
		}
	}
	return true
}

func (s *sim) converged(within time.Duration) time.Duration {
	s.t.Helper()
	return eventually(s.t, within, fmt.Sprintf("%d nodes see each other", len(s.nodes)), func() bool {
		return s.alive(s.nodes, len(s.nodes))
	})
}

func get(n *simNode, kind, key string) string {
	f, _ := n.replicated.Get(kind, key)
	return string(f.Value)
}

// logLine has the fields of the log that tests look at.
type logLine struct{ Msg, Node, State, Rival string }

// logTo returns a log that calls f for each line.
func logTo(f func(logLine)) *slog.Logger { return slog.New(slog.NewJSONHandler(lineWriter(f), nil)) }

type lineWriter func(logLine)

func (w lineWriter) Write(text []byte) (int, error) {
	var l logLine
	err := json.Unmarshal(text, &l)
	w(l)
	return len(text), err
}

// Member returns the member with that incarnation id, when it is alive or suspect.
func (n *Node) Member(id NodeID) (Member, bool) {
	for _, m := range n.Members() {
		if m.ID == id && m.Present() {
			return m, true
		}
	}
	return Member{}, false
}
