package revision

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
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
	"sluice/conf/conftest"
	"sluice/internal/clock"
	"sluice/internal/must"
)

// rivalry is a set of nodes that gossip or, without a network, share only numbers as through Redis.
type rivalry struct {
	t    *testing.T
	net  *simnet.Network
	dirs [3]string

	mu    sync.Mutex // guards redis
	redis map[string]uint64
}

func (w *rivalry) highest(_ context.Context, name string, own uint64, _ time.Duration) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.redis[name] = max(w.redis[name], own)
	return w.redis[name], nil
}

type rivalNode struct {
	*Rivals
	name    string
	member  *cluster.Node
	inForce atomic.Uint64
	cutOff  atomic.Bool
	stop    func()
}

func (n *rivalNode) NodeName() string { return n.name }

func (n *rivalNode) OnNewMember(attach func(*cluster.Node)) {
	if n.member != nil {
		attach(n.member)
	}
}

// start starts the node i with a quota of so many requests.
func (w *rivalry) start(i, requests int) *rivalNode {
	doc := conftest.Document(w.t, fmt.Sprint(withLimits, requests, "}}"))
	entries := must.Get(replicated.Open(replicated.Options{}))
	numbers := New(&conf.Document{Node: conf.Node{DataDir: w.dirs[i]}}, entries, clock.Clock{}, slog.New(slog.DiscardHandler))
	n := &rivalNode{name: fmt.Sprint("gw-", i)}
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	if w.net == nil {
		numbers.ShareThrough(w.highest)
	} else {
		secret := conf.Secret(base64.StdEncoding.EncodeToString(make([]byte, 32)))
		n.member = must.Get(cluster.New(cluster.Options{
			Name: n.name, Store: entries, Transport: w.net.Transport(fmt.Sprintf("10.0.0.%d:7946", i+1)),
			Config: conf.Cluster{Bind: "0.0.0.0:7946", Secret: secret, Join: []string{"10.0.0.1:7946"}},
		}))
	}
	recompile := func() { n.inForce.Store(numbers.Of(doc)) }
	recompile()
	n.Rivals = NewRivals(numbers, n, RivalOptions{
		InForce:   func() (*conf.Document, uint64) { return doc, n.inForce.Load() },
		Recompile: recompile, HasAuthority: func() bool { return !n.cutOff.Load() },
	})
	if n.member != nil {
		running.Go(func() { _ = n.member.Run(ctx) }) // it ends with ctx
	}
	running.Go(func() { must.Do(numbers.Run(ctx, recompile)) })
	running.Go(func() { must.Do(n.Run(ctx)) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(n.stop)
	time.Sleep(10 * time.Second)
	return n
}

func TestTheLimitsOfAFileEndWithItsLastNode(t *testing.T) {
	for through, differenceWords := range map[string]string{
		"gossip": "of the node gw-2 has newer limits than that of gw-", "redis": "has other limits",
	} {
		synctest.Test(t, func(t *testing.T) {
			w := &rivalry{t: t, redis: map[string]uint64{}, dirs: [3]string{t.TempDir(), t.TempDir(), t.TempDir()}}
			if through == "gossip" {
				w.net = simnet.New(1)
				differenceWords += "|the limit tenant of the tier standard is 10 per 1h, not 1000 per 1h"
			}
			t.Cleanup(func() { time.Sleep(time.Minute) }) // so that the last probes of the stopped members end
			good, cutOff, canary := w.start(0, 1000), w.start(1, 1000), w.start(2, 10)
			wins := func(when string) {
				t.Helper()
				if good.inForce.Load() >= canary.inForce.Load() {
					t.Fatalf("%s, %s: the newer limits do not win", through, when)
				}
			}
			time.Sleep(3 * time.Minute)
			wins("while their node runs")
			for words := range strings.SplitSeq(differenceWords, "|") {
				if said := fmt.Sprint(good.Trouble()); !strings.Contains(said, words) {
					t.Errorf("%s: the problem is %q, want %q", through, said, words)
				}
			}
			if through == "gossip" && canary.Trouble() == nil {
				t.Error("the node whose limits win reports nothing")
			}

			canary.stop()
			time.Sleep(15 * time.Second)
			canary = w.start(2, 10)
			time.Sleep(time.Minute)
			wins("after a restart of their node")

			good.cutOff.Store(true)
			cutOff.cutOff.Store(true)
			canary.stop()
			time.Sleep(3 * time.Minute)
			wins("for nodes that are cut off")

			good.cutOff.Store(false)
			time.Sleep(40 * time.Second)
			for _, n := range []*rivalNode{good, cutOff} {
				if got := n.inForce.Load(); got != canary.inForce.Load()+1 || n.Trouble() != nil {
					t.Errorf("%s: %s has the number %d after %d, and the problem %v",
						through, n.name, got, canary.inForce.Load(), n.Trouble())
				}
			}

			// The node may only have been away, and its file the right one.
			canary = w.start(2, 10)
			time.Sleep(20 * time.Second)
			wins("after their node has returned")
			number := canary.inForce.Load()
			time.Sleep(3 * time.Minute)
			wins("later")
			if canary.inForce.Load() != number {
				t.Errorf("%s: the nodes keep overtaking each other", through)
			}
		})
	}
}
