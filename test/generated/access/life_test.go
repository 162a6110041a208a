package access

import (
	"encoding/json"
	"flag"
	"iter"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/test/generated/access/model"
)

var replayLife = flag.String("life", "", "play only the life in this file")

const (
	concurrentLives = 4 // each of them mostly waits for the nodes
	usualLives      = 4
)

// triedInLives is what the usual run must have tried.
var triedInLives = []string{
	"revoke key of a maker", "rotate key of a maker", "ban of a maker", "keys that were taken over", "keys: banned",
	"keys: suspended", "make key: 409", "apply: 200", "delete tenant: 204", "proven domains",
	"requests that customers saw",
}

func TestWhatWasEndedStaysEnded(t *testing.T) {
	t.Parallel()
	if *replay != "" {
		return
	}
	p := startLifeRig(t)
	if *replayLife != "" {
		var steps []model.Step
		must.Do(json.Unmarshal(must.Get(os.ReadFile(*replayLife)), &steps))
		if fault := p.live(steps, tally{}); fault != nil {
			t.Errorf("%s\n%s", fault.kind, fault.detail)
		}
		return
	}
	search := &lifeSearch{
		lifeRig: p, counts: tally{}, failures: tally{}, seeds: long.SharedSeeds(long.Plan{First: 1, Count: usualLives}),
	}
	var players sync.WaitGroup
	for range concurrentLives {
		players.Go(search.run)
	}
	players.Wait()
	t.Logf("%s", encode(search.counts))
	if len(search.failures) > 0 {
		t.Logf("lives with faults: %s", encode(search.failures))
	}
	for _, what := range triedInLives {
		if !long.On() && search.counts[what] == 0 {
			t.Errorf("no life has %q, so the generator has become too narrow", what)
		}
	}
}

// lifeSearch plays the life of each seed.
type lifeSearch struct {
	*lifeRig
	seeds iter.Seq[uint64]

	mu               sync.Mutex // guards the fields below
	counts, failures tally
}

// run plays one life after the other, and reports the smallest one for each kind of fault.
func (s *lifeSearch) run() {
	for seed := range s.seeds {
		steps, counts := generateLife(seed), tally{"lives": 1}
		fault := s.live(steps, counts)
		if isFirst := s.add(counts, fault); isFirst {
			steps, fault = s.shrink(steps, fault)
			s.t.Errorf("seed %d: %s\n%s\n%s\n%s", seed, fault.kind, fault.detail, encode(steps), long.Repeat(s.t, seed))
		}
	}
}

// add counts a life, and reports whether its fault is the first of its kind.
func (s *lifeSearch) add(counts tally, fault *lifeFault) (isFirst bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for what, n := range counts {
		s.counts[what] += n
	}
	if fault == nil {
		return false
	}
	s.failures[fault.kind]++
	return s.failures[fault.kind] == 1
}

// shrink leaves out ever fewer steps at a time, for as long as the life keeps its kind of fault.
func (s *lifeSearch) shrink(steps []model.Step, fault *lifeFault) ([]model.Step, *lifeFault) {
	end := time.Now().Add(shrinking)
	for size := len(steps) / 2; size > 0; size /= 2 {
		for at := len(steps) - size; at >= 0 && time.Now().Before(end); at -= size {
			fewer := slices.Delete(slices.Clone(steps), at, at+size)
			if found := s.live(fewer, tally{}); found != nil && found.kind == fault.kind {
				steps, fault = fewer, found
			}
		}
	}
	return steps, fault
}
