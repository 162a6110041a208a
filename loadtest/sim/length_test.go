package sim

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// The generators' shares of a long run, which add up to 1.
const (
	triplesShare       = 0.09
	shortLivesShare    = 0.14
	livesShare         = 0.09
	roughLivesShare    = 0.11
	monthsShare        = 0.02
	strictShare        = 0.05
	availableShare     = 0.03
	fewFaultsShare     = 0.08
	oldUsesShare       = 0.05
	onlyRedisShare     = 0.02
	splitsShare        = 0.06
	budgetsShare       = 0.04
	windowsShare       = 0.04
	interruptionsShare = 0.04
	recoveryShare      = 0.03
	drainsShare        = 0.02
	rollCallsShare     = 0.02
	calendarShare      = 0.02
	overdraftsShare    = 0.02
	singleKeysShare    = 0.02
	sameRunShare       = 0.01
)

// onTwoCores lets a generator run beside another one in a long run, and returns its share of the time on its core.
func onTwoCores(t *testing.T, share float64) float64 {
	if long.On() {
		t.Parallel()
	}
	return share * float64(min(2, runtime.GOMAXPROCS(0)))
}

// eachSeed plays each seed of a generator as a subtest. A short run has count of them, from 0 on. Every failure logs
// the command that repeats it.
func eachSeed(t *testing.T, count int, share float64, play func(t *testing.T, seed uint64)) {
	generator := t
	for seed := range long.SharedSeeds(long.Plan{Count: count, Share: onTwoCores(t, share)}) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					t.Log(long.Repeat(generator, seed))
				}
			})
			defer failOnPanic(t)
			play(t, seed)
		})
	}
}

// failOnPanic is deferred, so that a broken invariant of the product ends only one run.
func failOnPanic(t *testing.T) {
	if r := recover(); r != nil {
		t.Errorf("panic: %v\n%s", r, debug.Stack())
	}
}

// runSeed returns the seed of a long run. Unlike long.Seed, it logs no command that would repeat all subtests.
func runSeed() (seed uint64) {
	for seed = range long.SharedSeeds(long.Plan{}) {
		break
	}
	return seed
}

// variants returns all in a long run, and otherwise few.
func variants[T any](all []T, few ...T) []T { return long.Size(few, all) }

// allVariantsIn is the length of a run that plays all variants. They then take a small part of its time.
const allVariantsIn = 30 * time.Minute

// sampleUnless lets a long run skip a variant, unless a short run has it too.
func sampleUnless(t *testing.T, isShort bool) {
	t.Helper()
	if !isShort {
		long.Sample(t, allVariantsIn)
	}
}
