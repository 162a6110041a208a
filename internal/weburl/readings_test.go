package weburl

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/race"
)

// symbols is a path for the judge, with one element for each character or escape.
type symbols []string

func (s symbols) String() string { return strings.Join(s, "") }

func isAnyOf(list string) func(string) bool {
	return func(symbol string) bool { return slices.Contains(strings.Fields(list), symbol) }
}

// readBy returns the reading of a path, symbol by symbol.
func (s symbols) readBy(way Way) (out symbols) {
	control := isAnyOf("%01 %09 %0A %0D %7F")
	inParameter := false
	for i, symbol := range s {
		beginsParameter := symbol == ";" || (symbol == "%3B" && way == DropParameters)
		inParameter = symbol != "/" && (inParameter || beginsParameter)
		onlyControlsLeft := !slices.ContainsFunc(s[i:], func(next string) bool { return !control(next) })
		switch {
		case way == DecodeSlashes && symbol == "%2F", way == DecodeSeparators && isAnyOf("%2F %5C")(symbol):
			out = append(out, "/")
		case (way == DropParameters || way == DropPlainParameters) && inParameter:
		case way == DropControls && control(symbol):
		case way == DropFinalControls && onlyControlsLeft:
		case way == DropTabsAndLineEnds && isAnyOf("%09 %0A %0D")(symbol):
		case way == DropFinalLineFeed && symbol == "%0A" && i == len(s)-1:
		default:
			out = append(out, symbol)
		}
	}
	return out
}

func (s symbols) merged() symbols {
	return slices.CompactFunc(s, func(a, b string) bool { return a == "/" && b == "/" })
}

func (s symbols) step(e Enumerator, way Way) symbols {
	switch {
	case e.KeepsSlashes && (way == DecodeSlashes || way == DecodeSeparators):
		return s
	case e.Unresolved:
		return s.readBy(way)
	}
	return s.readBy(way).merged()
}

// judgeTurns returns the sorted paths on the way through all steps.
func judgeTurns(path symbols, e Enumerator, ways []Way) []string {
	found := map[string]bool{path.String(): true}
	for _, way := range ways {
		path = path.step(e, way)
		found[path.String()] = true
	}
	return slices.Sorted(maps.Keys(found))
}

// judgeReadings returns the sorted paths to which at most so many steps lead.
func judgeReadings(path symbols, e Enumerator, ways []Way, steps int) []string {
	found := map[string]bool{path.String(): true}
	for last := []symbols{path}; steps > 0 && len(last) > 0; steps-- {
		var next []symbols
		for _, from := range last {
			for _, way := range ways {
				reading := from.step(e, way)
				if !found[reading.String()] {
					found[reading.String()] = true
					next = append(next, reading)
				}
			}
		}
		last = next
	}
	return slices.Sorted(maps.Keys(found))
}

func TestTheEnumeratorFindsEachReadingOnceAndKeepsItsBounds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	alphabet := strings.Fields("/ / a b 2F ; %3B %2F %5C %01 %09 %0A %0A %0D %7F %20 %25")
	for range 2000 {
		path := symbols{"/"}
		for range random.IntN(12) {
			path = append(path, alphabet[random.IntN(len(alphabet))])
		}
		path = path.merged()
		hasOthers := slices.ContainsFunc(path, isAnyOf("; %3B %2F %5C %01 %09 %0A %0D %7F"))
		if HasOtherReadings(path.String()) != hasOthers {
			t.Fatalf("HasOtherReadings(%s) is %t, want %t", path, !hasOthers, hasOthers)
		}
		var ways []Way
		for _, way := range random.Perm(int(DropFinalLineFeed) + 1)[:1+random.IntN(6)] {
			ways = append(ways, Way(way))
		}
		free := Enumerator{KeepsSlashes: random.IntN(4) == 0, Unresolved: random.IntN(4) == 0}
		enumerate, want := (*Enumerator).Once, judgeReadings(path, free, ways, 1)
		switch random.IntN(3) {
		case 0:
			enumerate, want = (*Enumerator).Repeatedly, judgeReadings(path, free, ways, 100)
		case 1:
			enumerate, want = (*Enumerator).InTurn, judgeTurns(path, free, ways)
		}
		bounded := free
		bounded.MaxPaths, bounded.MaxBytes = 1+random.IntN(8), 1+random.IntN(80)

		all := enumerate(&free, []string{path.String()}, ways...)
		if all[0] != path.String() || !slices.Equal(slices.Sorted(slices.Values(all)), want) || free.Exceeded() {
			t.Fatalf("%s by %v with %+v: got %q, want %q", path, ways, free, all, want)
		}

		fits := len(all)
		for fits > bounded.MaxPaths || len(strings.Join(all[1:fits], "")) > bounded.MaxBytes {
			fits--
		}
		got := enumerate(&bounded, []string{path.String()}, ways...)
		if !slices.Equal(got, all[:fits]) || bounded.Exceeded() != (fits < len(all)) {
			t.Fatalf("%s by %v with %+v: got %q, want the first %d of %q", path, ways, bounded, got, fits, all)
		}
	}
}

func TestAPathWithoutOtherReadingsCostsNoAllocation(t *testing.T) {
	race.Skip(t)
	for _, path := range []string{"/api/orgs/7", "/caf%C3%A9/a%20b/"} {
		allocations := testing.AllocsPerRun(100, func() {
			var e Enumerator
			e.Repeatedly([]string{path}, DecodeSlashes, DecodeSeparators, DropParameters, DropControls)
		})
		if allocations != 0 {
			t.Errorf("%s: %v allocations, want 0", path, allocations)
		}
	}
}
