package limiter

import (
	"encoding/binary"
	"net/netip"
	"runtime"
	"strconv"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

func TestAFloodOfValuesDisplacesNoAddressAndTakesNoMoreMemory(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	r := compile(t, "route", perHour(1))
	admits := func(l *Limiter, k Key) bool {
		var d Decision
		l.Decide(start, []Charge{{Rule: r, Key: k, Cost: 1}}, &d)
		return d.Admitted
	}
	flood := func(l *Limiter, key func(i int) Key) (heapBytes uint64) {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.GC() // what earlier tests have left in pools outlasts one collection
		runtime.ReadMemStats(&before)
		for i := range 1_000_000 {
			admits(l, key(i))
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		runtime.KeepAlive(l)
		return after.HeapAlloc - before.HeapAlloc
	}
	l := New(Options{Clock: frozen(&start)})
	address := func(i int) Key {
		return l.KeyAddr(r, netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, uint32(i)))))
	}
	forAddresses := flood(l, address)
	l = New(Options{Clock: frozen(&start)})
	for i := range 1000 {
		admits(l, address(i))
	}
	forValues := flood(l, func(i int) Key { return l.KeyValue(r, "", "session-"+strconv.Itoa(i)) })
	t.Logf("a million addresses take %d bytes, and as many values %d", forAddresses, forValues)
	if forValues > forAddresses+forAddresses/100 {
		t.Error("values take more")
	}
	for i := range 1000 {
		if admits(l, address(i)) {
			t.Fatalf("address %d has lost its count", i)
		}
	}
}
