package long

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAMistakeInTheOptionIsNamed(t *testing.T) {
	for _, text := range []string{"1", "minutes", "minutes=0", "minutes=1.5", "minutes=99999999999", "seed=-1", "seed=1 minutes=2", "hours=1"} {
		if o, err := parseOption(text); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%q gives %+v, %v; want an error that quotes it", text, o, err)
		}
	}
}

func TestAGeneratorPlaysUntilItsTimeIsUp(t *testing.T) {
	for option, want := range map[string][]uint64{
		"":                  {5, 6},
		"seed=17":           {17},
		"seed=17,minutes=1": {17}, // one case takes longer than the share
		"minutes=8,seed=17": {17, 18, 19, 20},
	} {
		t.Setenv(Env, option)
		synctest.Test(t, func(t *testing.T) {
			var got []uint64
			for seed := range Seeds(t, Plan{First: 5, Count: 2, Share: 0.5}) {
				got = append(got, seed)
				time.Sleep(time.Minute)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%q plays %v, want %v", option, got, want)
			}
		})
	}
}

func TestEachSharedSeedGoesToOneGoroutine(t *testing.T) {
	t.Setenv(Env, "")
	seeds := SharedSeeds(Plan{Count: 1000})
	parts := make([][]uint64, 4)
	var all sync.WaitGroup
	for i := range parts {
		all.Go(func() { parts[i] = slices.Collect(seeds) })
	}
	all.Wait()
	got := slices.Sorted(slices.Values(slices.Concat(parts...)))
	if len(got) != 1000 || len(slices.Compact(got)) != 1000 || got[999] != 999 {
		t.Errorf("the seeds are %v, want 0 to 999", got)
	}
}

// failing is a test whose failure is expected.
type failing struct {
	testing.TB
	failed bool
	log    string
}

func (f *failing) Name() string    { return "TestA/it's_(so)" }
func (f *failing) Failed() bool    { return f.failed }
func (f *failing) Log(args ...any) { f.log += fmt.Sprintln(args...) }

func TestTheFirstFailurePrintsTheCommandThatRepeatsIt(t *testing.T) {
	t.Setenv(Env, "seed=17,minutes=60")
	for _, fatal := range []bool{false, true} {
		f := &failing{TB: t}
		var test sync.WaitGroup
		test.Go(func() {
			for seed := range Seeds(f, Plan{}) {
				f.failed = seed >= 19
				if f.failed && fatal {
					runtime.Goexit()
				}
				if seed == 21 {
					break
				}
			}
		})
		test.Wait()
		const want = `To repeat it: SLUICE_LONG=seed=19 go test -C internal/testkit/long -run '^TestA$/^it'\''s_\(so\)$' -timeout 1h` + "\n"
		if f.log != want {
			t.Errorf("fatal %v: the log is %q, want %q", fatal, f.log, want)
		}
	}
}

func TestEachSeedSamplesAnotherPart(t *testing.T) {
	chosen := func(o option) (names []int) {
		for i := range 1000 {
			if o.chooses(fmt.Sprint("TestDrills/", i), 40*time.Minute) {
				names = append(names, i)
			}
		}
		return names
	}
	one, other := chosen(option{seed: 1, length: 10 * time.Minute}), chosen(option{seed: 2, length: 10 * time.Minute})
	if len(one) < 200 || len(one) > 300 || slices.Equal(one, other) {
		t.Errorf("a quarter of the time chooses %v, and with another seed %v", one, other)
	}
	for _, o := range []option{{seed: 1, length: 40 * time.Minute}, {seed: 1}} {
		if n := len(chosen(o)); n != 1000 {
			t.Errorf("%+v chooses %d, want all 1000", o, n)
		}
	}
}

func TestShuffledCasesArePlayedOnce(t *testing.T) {
	t.Setenv(Env, "seed=17,minutes=60")
	var got []int
	Shuffled(t, 8, 1, func(_ *testing.T, i int) { got = append(got, i) })
	if slices.IsSorted(got) || !slices.Equal(slices.Sorted(slices.Values(got)), []int{0, 1, 2, 3, 4, 5, 6, 7}) {
		t.Errorf("the cases are %v, want 0 to 7 in another order", got)
	}
}
