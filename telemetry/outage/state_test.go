package outage

import (
	"bytes"
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
	"sluice/internal/task"
)

// lockedOut returns a site whose four customers have got a wrong 401 for two minutes.
func lockedOut() *site {
	s := newSite(1)
	s.play(20*time.Minute, tenants(4, answer)...)
	s.play(2*time.Minute, strangers(4, wrong401)...)
	return s
}

func TestTheNextProcessKnowsVotesRequestsAndAddresses(t *testing.T) {
	s := lockedOut()
	stored := must.Get(os.ReadFile("testdata/format1.json")) // of the same site, by the first version that had the format
	for name, text := range map[string][]byte{"this version": s.nodes[0].Encode(s.now), "format 1": stored} {
		next := newSite(1)
		next.now, next.isAlerted = s.now, true
		if err := next.nodes[0].Restore(text); err != nil {
			t.Fatal(name, err)
		}
		want(t, name+", at once", next.step(), Census{4, 4, wrong401})
		want(t, name+", later", next.play(3*time.Minute, strangers(3, wrong401)...), Census{3, 3, wrong401})
	}
}

func TestNodesHashAddressesDifferently(t *testing.T) {
	e := tenants(1, answer)[0]
	if a, b := newWatch(), newWatch(); a.addresses.hash(networkOf(e.Address)) == b.addresses.hash(networkOf(e.Address)) {
		t.Error("two nodes have the same hash of an address")
	}
}

func TestAnUnreadableStateChangesNothing(t *testing.T) {
	s := lockedOut()
	whole := s.nodes[0].Encode(s.now)
	for text, reason := range map[string]string{
		"":                                "end of JSON",
		string(whole[:len(whole)/2]):      "end of JSON",
		"{}":                              "incomplete",
		`{"format":2,"histories":[1]}`:    "format 2",
		`{"format":1,"histories":"AAAA"}`: "whole number",
	} {
		if err := s.nodes[0].Restore([]byte(text)); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%.40q: %v, want an error with %q", text, err, reason)
		}
	}
	want(t, "afterwards", s.step(), Census{4, 4, wrong401})
}

func TestADamagedStateNeverPanics(t *testing.T) {
	s := lockedOut()
	whole := s.nodes[0].Encode(s.now)
	random := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		text := bytes.Clone(whole)
		for range 1 + random.IntN(4) {
			text[random.IntN(len(text))] = "09/Az-"[random.IntN(6)]
		}
		next := newSite(1)
		next.now = s.now
		if next.nodes[0].Restore(text) == nil {
			if c := next.step(tenants(4, hang)...); c.CutOff > c.Voters {
				t.Fatalf("%s gives %+v", text, c)
			}
		}
	}
}

func TestTheFileIsWrittenOnlyWhenItIsOursAndHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isOurs, hasFailed atomic.Bool
		dir := filepath.Join(t.TempDir(), "data")
		path, w := filepath.Join(dir, "outage.json"), newWatch()
		running := task.Start(func(ctx context.Context) error {
			return w.Run(ctx, File{Path: path, IsOurs: isOurs.Load, Failed: func(error) { hasFailed.Store(true) }})
		})
		wantWritten := func(what string, d time.Duration, want bool) {
			t.Helper()
			synctest.Sleep(d)
			if err := newWatch().Load(path); err != nil {
				t.Fatal(err)
			}
			if got := os.Remove(path) == nil; got != want {
				t.Errorf("%s: written is %v", what, got)
			}
		}
		request := &tenants(1, answer)[0]
		w.Observe(request)
		wantWritten("by another process", time.Minute, false)
		if hasFailed.Load() {
			t.Error("it has tried to write the file of another process")
		}
		isOurs.Store(true)
		wantWritten("without its folder", step, false)
		if !hasFailed.Load() {
			t.Error("the failure is not reported")
		}
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		wantWritten("at the next try", step, true)
		w.Observe(request)
		wantWritten("before a minute is over", 3*step, false)
		w.Report(&Query{IsAlerted: true}, time.Now())
		wantWritten("while alerted", step, true)
		wantWritten("without a change", time.Hour, false)
		w.Observe(request)
		if err := running.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantWritten("at the stop", 0, true)
	})
}
