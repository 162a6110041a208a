package replicated

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"
	"time"
)

func seeds() [][]byte {
	c := newClock()
	s, _ := Open(Options{Node: 7, Now: c.now})
	s.Set("ban", "192.0.2.1", []byte("reason"), c.now().Add(time.Hour))
	s.Set("bypass", "acme", nil, time.Time{})
	s.Delete("ban", "192.0.2.2")
	s.Set("ban", "192.0.2.1", nil, c.now().Add(time.Minute))
	all := [][]byte{nil, {0}, bytes.Repeat([]byte{0xff}, 40)}
	var together []byte
	for _, e := range s.all() {
		all = append(all, e.Append(nil))
		together = e.Append(together)
	}
	return append(all, together)
}

func FuzzEntries(f *testing.F) {
	for _, b := range seeds() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := ParseVersions(b)
		if err != nil {
			return
		}
		var again []byte
		for _, e := range entries {
			if len(e.Kind) == 0 || len(e.Kind) > MaxKindLen || len(e.Key) > MaxKeyLen || len(e.Value) > MaxValueLen {
				t.Fatalf("out of bounds: %+v", e)
			}
			again = e.Append(again)
		}
		// Varints may be longer than necessary in the input, so the bytes may differ, but not their
		// meaning.
		second, err := ParseVersions(again)
		if err != nil || len(second) != len(entries) {
			t.Fatalf("what was written is not read back: %v", err)
		}
		c := newClock()
		for _, e := range entries {
			if e.forgetAt() <= c.now().UnixMilli() {
				return // the order matters for versions that have ended
			}
		}
		one, _ := Open(Options{Now: c.now})
		two, _ := Open(Options{Now: c.now})
		one.Merge(entries)
		for i := range second {
			two.Merge(second[len(second)-1-i : len(second)-i])
		}
		if one.Root() != two.Root() && one.Stats().Refused["full"] == 0 {
			t.Fatal("merging in another order gives other entries")
		}
		one.Sweep()
	})
}

func FuzzDigest(f *testing.F) {
	empty, _ := Open(Options{})
	f.Add(make([]byte, DigestSize))
	f.Add(append(make([]byte, DigestSize-1), 1))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, b []byte) {
		set, _, err := empty.Diff(b)
		if (err == nil) != (len(b) == DigestSize) {
			t.Fatalf("a digest of %d bytes: %v", len(b), err)
		}
		if err != nil {
			return
		}
		for i := range uint16(Ranges) {
			want := binary.LittleEndian.Uint64(b[8*i:]) != 0
			if set.Has(i) != want {
				t.Fatalf("range %d differs from an empty store: %v, want %v", i, set.Has(i), want)
			}
		}
	})
}

func FuzzSnapshotFile(f *testing.F) {
	c := newClock()
	s, _ := Open(Options{Node: 7, Now: c.now})
	f.Add(s.Encode())
	s.Set("ban", "192.0.2.1", []byte("reason"), c.now().Add(time.Hour))
	f.Add(s.Encode())
	s.Delete("ban", "192.0.2.1")
	f.Add(s.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r, _ := Open(Options{Now: c.now})
		if r.Restore(b) != nil && len(b) > 4 {
			// Correct the checksum, or the fuzzer would never get past it.
			b = binary.LittleEndian.AppendUint32(bytes.Clone(b[:len(b)-4]), crc32.Checksum(b[:len(b)-4], castagnoli))
		}
		r, _ = Open(Options{Now: c.now})
		if err := r.Restore(b); err != nil {
			if len(r.all()) != 0 {
				t.Fatal("a refused file left something behind")
			}
			return
		}
		again, _ := Open(Options{Now: c.now})
		if err := again.Restore(r.Encode()); err != nil || again.Root() != r.Root() {
			t.Fatalf("what was written is not read back: %v", err)
		}
	})
}
