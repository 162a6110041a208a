package long

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Plan says which cases a generator plays.
type Plan struct {
	// A short run plays Count cases, from the seed First on.
	First uint64
	Count int
	// Share is the part of a long run's time that the generator gets. The shares of a suite add up to 1. 0 means 1.
	Share float64
}

// Seeds returns the seed of each case to play. In a long run, it goes on until the generator's time is up, and has at
// least one. When a case fails, it logs the command that repeats it.
func Seeds(t testing.TB, p Plan) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		play := func(seed uint64) bool {
			failedBefore := t.Failed()
			defer func() { // also after t.Fatal
				if t.Failed() && !failedBefore {
					t.Log(Repeat(t, seed))
				}
			}()
			return yield(seed)
		}
		SharedSeeds(p)(play)
	}
}

// SharedSeeds is [Seeds] for several goroutines, which range over the result at once. Each seed goes to one of them,
// and the time begins with this call. Only the caller knows which case has failed, so it logs [Repeat] itself.
func SharedSeeds(p Plan) iter.Seq[uint64] {
	o := current()
	first, count := p.First, uint64(p.Count)
	var end time.Time
	if o.on {
		first, count = o.seed, 1
		end = o.deadline(p.Share)
	}
	var taken atomic.Uint64
	return func(yield func(uint64) bool) {
		for {
			i := taken.Add(1) - 1
			if (i >= count && !time.Now().Before(end)) || !yield(first+i) {
				return
			}
		}
	}
}

// deadline returns when a generator that begins now has used its share of the time.
func (o option) deadline(share float64) time.Time {
	if share == 0 {
		share = 1
	}
	return time.Now().Add(time.Duration(share * float64(o.length)))
}

// Shuffled plays the cases 0 to n-1 of a long run as subtests with these numbers. It takes them in the order that the
// seed gives, until all are played or the test has used its share of the time.
func Shuffled(t *testing.T, n int, share float64, play func(t *testing.T, i int)) {
	o := current()
	end := o.deadline(share)
	for played, i := range rand.New(rand.NewPCG(o.seed, 0)).Perm(n) {
		if played > 0 && o.length > 0 && time.Now().After(end) {
			t.Logf("%d of %d cases were played", played, n)
			return
		}
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			repeatOnFailure(t, o.seed)
			play(t, i)
		})
	}
}

// Seed returns the seed for a test that has a fixed size: that of the long run, and otherwise short. If the test fails,
// it logs the command that repeats it.
func Seed(t testing.TB, short uint64) uint64 {
	seed := Size(short, current().seed)
	repeatOnFailure(t, seed)
	return seed
}

func repeatOnFailure(t testing.TB, seed uint64) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(Repeat(t, seed))
		}
	})
}

// Repeat returns a sentence with the command that plays the case of a seed again, for the root of the checkout. The
// seeds of a short run are always the same, so its command plays all of them.
func Repeat(t testing.TB, seed uint64) string {
	var levels []string
	for name := range strings.SplitSeq(t.Name(), "/") {
		levels = append(levels, "^"+regexp.QuoteMeta(name)+"$")
	}
	pattern := strings.ReplaceAll(strings.Join(levels, "/"), "'", `'\''`)
	command := fmt.Sprintf("go test -C %s -run '%s'", packageDir(), pattern)
	if On() {
		command = fmt.Sprintf("%s=seed=%d %s -timeout 1h", Env, seed, command)
	}
	return "To repeat it: " + command
}

// packageDir returns the working directory, relative to the root of the checkout if it is in one.
func packageDir() string {
	dir, _ := os.Getwd()
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "cmd/sluice")); err == nil {
			return strings.TrimPrefix(dir, root+"/")
		}
	}
	return dir
}
