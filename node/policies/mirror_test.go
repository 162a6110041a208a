package policies

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// startMirror starts a node without gossip whose entries are copied to the database.
func startMirror(t *testing.T, url string, node uint64) (*replicated.Store, *bans.Registry) {
	t.Helper()
	s, err := store.Open(store.Options{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	f, err := replicated.Open(replicated.Options{Node: node})
	if err != nil {
		t.Fatal(err)
	}
	registry := NewBanRegistry(f, slog.New(slog.DiscardHandler))
	m := &mirror{store: s, replicated: f, log: slog.New(slog.DiscardHandler)}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Follow(ctx, m.merge) }) // it returns nil
	running.Go(func() { m.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait(); s.Close() })
	return f, registry
}

func TestBansSpreadByTheDatabaseAlone(t *testing.T) {
	long.Test(t)
	url := "sqlite://" + filepath.Join(t.TempDir(), "s.db")
	_, a := startMirror(t, url, 1)
	_, b := startMirror(t, url, 2)
	target, err := bans.ParseTarget("203.0.113.7")
	if err != nil {
		t.Fatal(err)
	}
	holds := func(registry *bans.Registry, want bool) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if found := registry.Find(bans.Banned, target) != nil; found != want {
				return fmt.Errorf("banned is %v, want %v", found, want)
			}
			return nil
		})
	}
	if _, err := a.Add(bans.Entry{Target: target, Reason: "x", Until: time.Now().Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	holds(b, true)
	_, late := startMirror(t, url, 3) // like a node that has lost its disk
	holds(late, true)
	if _, err := b.Remove(bans.Banned, target); err != nil {
		t.Fatal(err)
	}
	for _, registry := range []*bans.Registry{a, b, late} {
		holds(registry, false)
	}
}

// TestMalformedEntriesOfTheDatabaseAreLeftOut: malformed entries, written by hand for example, are logged
// and change nothing.
func TestMalformedEntriesOfTheDatabaseAreLeftOut(t *testing.T) {
	f, err := replicated.Open(replicated.Options{Node: 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Set("ban", "tenant:acme", []byte(`{"r":"x"}`), time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	good := objectOf(f.VersionsOf("ban")[0])
	var log strings.Builder
	into, err := replicated.Open(replicated.Options{Node: 2})
	if err != nil {
		t.Fatal(err)
	}
	m := mirror{replicated: into, log: slog.New(slog.NewTextHandler(&log, nil))}
	renamed := good
	renamed.ID = "tenant:globex"
	m.merge([]store.Object{{Kind: "ban", ID: "x", Body: []byte(`[]`)}, {Kind: "ban", ID: "x", Body: []byte(`{"entry":"AAAA"}`)}, renamed, good, {Kind: store.KindTenant, ID: "x", Body: []byte(`[]`)}}, true)
	if got := into.List("ban"); len(got) != 1 || got[0].Key != "tenant:acme" || strings.Count(log.String(), "level=WARN") != 3 {
		t.Errorf("%+v\n%s", got, log.String())
	}
	if missing := m.missing(time.Now()); len(missing) != 0 {
		t.Errorf("it writes back what it has read: %+v", missing)
	}
}
