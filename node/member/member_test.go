package member

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/internal/testkit/long"
	"sluice/node/upgrade"
)

// chain is this process's position in its chain, of which it can have only one.
var chain = sync.OnceValues(func() (*upgrade.Chain, error) { return upgrade.Join("test", time.Minute) })

// TestHandoverWhileAnotherNodeAsks hands a member over while it responds to a request for which it must look at itself.
func TestHandoverWhileAnotherNodeAsks(t *testing.T) {
	long.Test(t)
	log := slog.New(slog.DiscardHandler)
	chain, err := chain()
	if err != nil {
		t.Fatal(err)
	}
	settings := &conf.Cluster{Bind: "127.0.0.1:0", Secret: "MDEyMzQ1Njc4OWFiY2RlZg==", Label: "test"}
	store, err := replicated.Open(replicated.Options{Node: 1})
	if err != nil {
		t.Fatal(err)
	}
	g := New(&conf.Document{Node: conf.Node{Name: "gw-1", DataDir: t.TempDir()}, Cluster: settings}, store, chain, "test", log)
	asked := make(chan struct{}, 1)
	query.Add(g, query.Options[int, bool]{Name: "state", Timeout: 200 * time.Millisecond, Local: func(ctx context.Context, _ *int) *bool {
		select {
		case asked <- struct{}{}:
		default:
		}
		for ctx.Err() == nil {
			g.Current()
		}
		return new(true)
	}})
	if err := g.Bind(); err != nil {
		t.Fatal(err)
	}
	if err := g.Join(nil); err != nil {
		t.Fatal(err)
	}

	sockets, err := cluster.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	other := *settings
	other.Join = []string{g.Current().Addr().String()}
	entries, err := replicated.Open(replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	peer, err := cluster.New(cluster.Options{Name: "gw-2", Config: other, Sockets: sockets, Store: entries, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	topic := query.New(query.Options[int, bool]{Name: "state", Node: "gw-2", Local: func(context.Context, *int) *bool { return nil }})
	topic.Attach(peer)
	run := task.Start(peer.Run)
	defer run.Stop(context.Background()) // the other node has gone
	// A request that arrives before gw-1 knows gw-2 gets no response, so ask again.
	for waits := true; waits; {
		go topic.AskOthers(t.Context(), new(int))
		select {
		case <-asked:
			waits = false
		case <-time.After(time.Second):
		}
	}

	if err := g.Part().Export(func([]byte) error { return nil }); err != nil || g.Current() != nil {
		t.Errorf("%v; still a member: %t", err, g.Current() != nil)
	}
}
