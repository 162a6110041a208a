package long

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Env names the variable that makes a run of tests a long one. make long sets it.
//
//	SLUICE_LONG=minutes=10          play new cases for ten minutes, from a new seed
//	SLUICE_LONG=minutes=10,seed=17  the same, from the seed 17
//	SLUICE_LONG=seed=17             play only the case 17 of each generator, to repeat a failure
const Env = "SLUICE_LONG"

// option is the value of [Env].
type option struct {
	on     bool
	seed   uint64
	length time.Duration // 0: the run repeats one case
}

// newSeed is far from that of the second before, so that two runs play different cases. Its last digits vary, too,
// because generators choose their modes by them.
var newSeed = sync.OnceValue(func() uint64 { return uint64(time.Now().UnixMicro()) })

func parseOption(text string) (option, error) {
	if text == "" {
		return option{}, nil
	}
	o := option{on: true, seed: newSeed()}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		n, err := strconv.ParseUint(value, 10, 63)
		switch {
		case err == nil && name == "seed":
			o.seed = n
		case err == nil && name == "minutes" && n > 0 && n <= maxMinutes:
			o.length = time.Duration(n) * time.Minute
		default:
			return option{}, fmt.Errorf("%s has %q: write minutes=1 to minutes=%d, seed=NUMBER, or both with a comma", Env, part, maxMinutes)
		}
	}
	return o, nil
}

const maxMinutes = 7 * 24 * 60

// current reads the variable each time, because go test caches a result unless a running test has read it.
func current() option {
	o, err := parseOption(os.Getenv(Env))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	return o
}

// On reports whether this is a long run.
func On() bool { return current().on }

// Length returns how long the run should take. It is 0 in a short run, and in one that repeats a case.
func Length() time.Duration { return current().length }

// Size returns full in a long run, and otherwise short.
func Size[T any](short, full T) T {
	if On() {
		return full
	}
	return short
}

// Only skips a test that has no short form, unless this is a long run. suite is the one that runs it.
func Only(t testing.TB, suite string) {
	t.Helper()
	if !On() {
		t.Skipf("it takes minutes: make long SUITE=%s runs it", suite)
	}
}

// Sample lets a long run play a part of many fixed tests, which together take the time whole. It skips the test
// unless the seed has chosen it, so that each night plays other ones. A run that has the time for all plays all.
func Sample(t testing.TB, whole time.Duration) {
	t.Helper()
	o := current()
	if !o.chooses(t.Name(), whole) {
		t.Skipf("this seed has not chosen it: MINUTES=%.0f plays all", whole.Minutes())
	}
	repeatOnFailure(t, o.seed)
}

func (o option) chooses(name string, whole time.Duration) bool {
	hash := fnv.New64a()
	hash.Write([]byte(name))
	return o.length == 0 || rand.New(rand.NewPCG(o.seed, hash.Sum64())).Int64N(int64(whole)) < int64(o.length)
}
