package h1

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit/race"
)

func TestANameListHasTheNamesThatWereWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	newName := func() string { return fmt.Sprint("X", strings.Repeat("-Ab", random.IntN(2)*30), random.IntN(15)) }
	for range 1000 {
		h, written := http.Header{}, map[string]bool{}
		lines := make([]string, 1+random.IntN(3))
		for range random.IntN(20) {
			h[newName()] = nil
			name := newName()
			written[name] = true
			spellings := []string{name, strings.ToLower(name), " " + strings.ToUpper(name) + "\t,"}
			lines[random.IntN(len(lines))] += "," + spellings[random.IntN(3)]
		}
		list := NewNameList(lines, h)
		for name := range h {
			if got := list.Has(name); got != written[name] {
				t.Fatalf("%q has %s: got %t, want %t", lines, name, got, written[name])
			}
		}
	}
}

func TestAnOrdinaryNameListAllocatesNothing(t *testing.T) {
	race.Skip(t)
	h := http.Header{"Connection": {"keep-alive, Upgrade, HTTP2-Settings"}, "Upgrade": {"h2c"}}
	if n := testing.AllocsPerRun(10, func() { NewNameList(h["Connection"], h).Has("Upgrade") }); n > 0 {
		t.Errorf("%v allocations, want none", n)
	}
}
