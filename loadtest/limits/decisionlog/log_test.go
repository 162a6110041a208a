package decisionlog

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"sluice/internal/testkit/race"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

func TestWhatIsAddedIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	w, err := Create(path, 4)
	if err != nil {
		t.Fatal(err)
	}
	want := []Record{
		{BeforeNS: 1 << 50, TookNS: 1<<32 - 1, WaitNS: 1 << 31, Cost: 7, Key: 1<<64 - 1, Limit: 1 << 31, WindowMS: 3_600_000, Admitted: true, Zone: 2},
		{BeforeNS: 2, Cost: 1, Key: 3, Limit: 5, WindowMS: 1000, Zone: 1},
	}
	for _, r := range want {
		w.Add(r)
	}
	got, slots, lost, err := Read(path, 0) // while it is open, as after its process was killed
	if err != nil || lost != 0 || slots != 2 || !cmp.Equal(got, want) {
		t.Errorf("lost %d, %v\n%s", lost, err, cmp.Diff(want, got))
	}
	for range 5 {
		w.Add(want[0])
	}
	if got, slots, lost, err = Read(path, 1); err != nil || lost != 3 || slots != 4 || len(got) != 3 {
		t.Errorf("%d records, lost %d, %v; want 3 and 3", len(got), lost, err)
	}
	if err := unix.Munmap(w.data); err != nil {
		t.Error(err)
	}
}

func TestRecordsOfManyGoroutinesAreWhole(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	w, err := Create(path, 4000)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(w.data)
	var all sync.WaitGroup
	for g := range uint32(4) {
		all.Go(func() {
			for i := range uint32(1000) {
				n := g*1000 + i + 1
				w.Add(Record{BeforeNS: int64(n), TookNS: n, WaitNS: n, Cost: n, Key: uint64(n), Limit: n, WindowMS: n})
			}
		})
	}
	all.Wait()
	got, _, _, err := Read(path, 0)
	if err != nil || len(got) != 4000 {
		t.Fatalf("%d records, %v", len(got), err)
	}
	for _, r := range got {
		n := uint32(r.BeforeNS)
		if r != (Record{BeforeNS: int64(n), TookNS: n, WaitNS: n, Cost: n, Key: uint64(n), Limit: n, WindowMS: n}) {
			t.Fatalf("torn: %+v", r)
		}
	}
}

func TestOtherFilesAreRejected(t *testing.T) {
	for name, text := range map[string]string{"empty": "", "short": "x", "other": string(make([]byte, 200))} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, _, err := Read(path, 0); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestAddDoesNotAllocate(t *testing.T) {
	race.Skip(t)
	w, err := Create(filepath.Join(t.TempDir(), "log"), 2000)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(w.data)
	if n := testing.AllocsPerRun(1000, func() { w.Add(Record{BeforeNS: 1}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestWhatIsForgottenTakesNoRoom(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	w, err := Create(path, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(w.data)
	const old, fresh = 100_000, 50
	for i := range old {
		w.Add(Record{BeforeNS: int64(i + 1)})
	}
	if err := Forget(path, old); err != nil {
		t.Fatal(err)
	}
	for i := range fresh {
		w.Add(Record{BeforeNS: int64(old + i + 1)})
	}
	got, slots, lost, err := Read(path, old)
	if err != nil || lost != 0 || slots != old+fresh || len(got) != fresh || got[0].BeforeNS != old+1 {
		t.Errorf("%d records of %d slots, lost %d, %v", len(got), slots, lost, err)
	}
	var s unix.Stat_t
	if err := unix.Stat(path, &s); err != nil || s.Blocks*512 > int64(old*slotBytes/4) {
		t.Errorf("%d bytes of disk, %v", s.Blocks*512, err)
	}
}
