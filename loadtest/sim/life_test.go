package sim

import (
	"fmt"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/loadtest/limits/life"
)

func TestLives(t *testing.T) {
	long.Test(t)
	eachSeed(t, 24, livesShare, func(t *testing.T, s uint64) { playInItsWeather(t, life.Generate(s)) })
}

func TestRoughLives(t *testing.T) {
	long.Test(t)
	eachSeed(t, 6, roughLivesShare, func(t *testing.T, s uint64) { playInItsWeather(t, life.Rough(s)) })
}

func TestShortLives(t *testing.T) {
	long.Test(t)
	eachSeed(t, 24, shortLivesShare/2, func(t *testing.T, s uint64) { playInItsWeather(t, life.Short(s)) })
}

func TestLivesOfOneChange(t *testing.T) {
	long.Test(t)
	eachSeed(t, 24, shortLivesShare/2, func(t *testing.T, s uint64) { playInItsWeather(t, life.Single(s)) })
}

func TestTriples(t *testing.T) {
	long.Test(t)
	if long.On() {
		share := onTwoCores(t, triplesShare)
		all := life.Triples(runSeed())
		long.Shuffled(t, len(all), share, func(t *testing.T, i int) { playInItsWeather(t, all[i]) })
		return
	}
	const oneIn = 101
	all := life.Triples(0)
	for i := 0; i < len(all); i += oneIn {
		t.Run(fmt.Sprint(i), func(t *testing.T) { playInItsWeather(t, all[i]) })
	}
}

// No process is left that could miss a heartbeat in an old snapshot, so the guide says to start Redis empty.
func TestRedisIsEmptiedWhileAllNodesAreStopped(t *testing.T) {
	long.Test(t)
	for s := range uint64(12) {
		l := life.Rough(s)
		l.Nodes, l.Redis = life.MinNodes, true
		upgrade := life.Change{Kind: life.Upgrade, Nodes: []int{0, 1, 2}}
		l.Changes = []life.Change{upgrade, upgrade, {Kind: life.RestartFlushed}}
		playIn(t, l, weather{})
	}
}

// Four seeds in a row are both modes, with and without Redis.
func TestMonths(t *testing.T) {
	long.Test(t)
	eachSeed(t, 4, monthsShare, func(t *testing.T, s uint64) {
		playMonth(t, s, long.Size(32, 32<<(s/4%3)))
	})
}

// The seed chooses the mode, and whether there is Redis.
func TestAMonthOfManyProcesses(t *testing.T) {
	long.Only(t, "large")
	playMonth(t, long.Seed(t, 0), 2000)
}

func playMonth(t *testing.T, seed uint64, processes int) {
	l := life.Month(seed, processes)
	c := startLifeIn(l, weather{drift: weatherOf(seed).drift})
	if err := life.Play(l, c); err != nil {
		t.Errorf("%d processes, strict %v, Redis %v: %v", processes, l.Strict, l.Redis, c.withHistory(err))
	}
}

// playInItsWeather plays a life in the weather of its seed.
func playInItsWeather(t *testing.T, l life.Life) {
	t.Helper()
	w := weatherOf(l.Seed)
	playIn(t, w.over(l), w)
}

// playIn plays a life in which the nodes keep saving the use of credits.
func playIn(t *testing.T, l life.Life, w weather) {
	t.Helper()
	defer failOnPanic(t)
	c := startLifeIn(l, w)
	c.keepSavingCredits()
	if err := life.Play(l, c); err != nil {
		t.Errorf("seed %d, strict %v, %d nodes, Redis %v, %+v, %v:\n%v",
			l.Seed, l.Strict, l.Nodes, l.Redis, w, l.Changes, c.withHistory(err))
	}
}

// Otherwise the lives above prove nothing.
func TestTheLedgerFindsASeededBug(t *testing.T) {
	l := life.Generate(0)
	l.Changes = []life.Change{{Kind: life.RestartAll}}
	l.Redis = false
	c := startLife(l)
	c.Disks = false
	if life.Play(l, c) == nil {
		t.Error("nodes that forget all counts in a restart have passed")
	}
}
