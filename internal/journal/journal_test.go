package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

func newJournal(t *testing.T) *Journal[int] {
	j := New[int](filepath.Join(t.TempDir(), "journal"))
	t.Cleanup(func() { j.Close() })
	return j
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func records(list ...int) func() []int { return func() []int { return list } }

func wantFile(t *testing.T, j *Journal[int], want string) {
	t.Helper()
	got, err := os.ReadFile(j.path)
	if err != nil || string(got) != want {
		t.Fatalf("the file has %q (%v), want %q", got, err, want)
	}
}

func wantRead(t *testing.T, j *Journal[int], want ...string) {
	t.Helper()
	var got []string
	check(t, j.Read(func(line []byte) error {
		got = append(got, string(line))
		return nil
	}))
	if !slices.Equal(got, want) {
		t.Fatalf("read %q, want %q", got, want)
	}
}

func TestATornLineIsNeitherReadNorContinued(t *testing.T) {
	for before, after := range map[string]string{
		"":        "7\n",
		"1":       "1\n7\n",
		"12\n":    "12\n7\n",
		"12\n3":   "12\n3\n7\n",
		"12\n\n3": "12\n\n3\n7\n",
	} {
		j := newJournal(t)
		check(t, os.WriteFile(j.path, []byte(before), mode))
		check(t, j.Read(func(line []byte) error {
			if line[len(line)-1] != '\n' {
				t.Errorf("read the torn line %q of %q", line, before)
			}
			return nil
		}))
		check(t, j.Append([]int{7}))
		wantFile(t, j, after)
	}
}

func TestReadFollowsAnotherProcess(t *testing.T) {
	reader := newJournal(t)
	if err := reader.Read(nil); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("without a file: %v, want ErrNotExist", err)
	}
	check(t, os.WriteFile(reader.path, []byte("1\n2"), mode))
	wantRead(t, reader, "1\n")
	check(t, os.WriteFile(reader.path, []byte("1\n23\n"), mode))
	wantRead(t, reader, "23\n")
	check(t, New[int](reader.path).Compact(records(4, 5, 6)))
	wantRead(t, reader, "4\n", "5\n", "6\n")
	if got := reader.Stats().Lines; got != 3 {
		t.Errorf("%d lines, want 3", got)
	}
}

func TestACompactionKeepsWhatIsAppendedMeanwhile(t *testing.T) {
	j := newJournal(t)
	check(t, j.Append([]int{1, 2, 3}))
	check(t, j.Compact(func() []int {
		check(t, j.Append([]int{4}))
		check(t, j.Compact(records(99))) // does nothing
		return []int{3}
	}))
	check(t, j.Append([]int{50}))
	wantFile(t, j, "3\n4\n50\n")
	if got, want := j.Stats(), (Stats{Lines: 3, CompactedBytes: 4, AppendedBytes: 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAFrozenJournalWritesNothing(t *testing.T) {
	j := newJournal(t)
	check(t, j.Append([]int{1}))
	check(t, j.Compact(func() []int {
		j.Freeze()
		return []int{2}
	}))
	check(t, j.Append([]int{3}))
	check(t, j.Compact(records(4)))
	wantFile(t, j, "1\n")
	j.Thaw(true)
	check(t, j.Append([]int{5}))
	wantFile(t, j, "1\n5\n")
	if !j.Stats().Stale {
		t.Error("the file lacks changes, and is not stale")
	}
}

func TestTheFileIsStaleFromAFullDiskUntilACompaction(t *testing.T) {
	j := newJournal(t)
	check(t, os.Symlink("/dev/full", j.path))
	if err := j.Append([]int{1}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v, want ENOSPC", err)
	}
	check(t, os.Remove(j.path))
	check(t, j.Append([]int{2}))
	if !j.Stats().Stale {
		t.Error("the file lacks a record, and is not stale")
	}
	check(t, j.Compact(records(1, 2)))
	wantFile(t, j, "1\n2\n")
	if j.Stats().Stale {
		t.Error("the file is stale after a compaction")
	}
}

func TestAFailedCompactionLeavesTheFile(t *testing.T) {
	j := newJournal(t)
	check(t, j.Append([]int{1}))
	check(t, os.MkdirAll(j.path+".new/in the way", 0o700))
	if err := j.Compact(records(2)); err == nil || !j.Stats().Stale {
		t.Errorf("got %v and %+v, want an error and a stale file", err, j.Stats())
	}
	check(t, j.Append([]int{3}))
	wantFile(t, j, "1\n3\n")
}

func TestAVanishedFileIsNotReplacedByTheChangesAlone(t *testing.T) {
	j := newJournal(t)
	check(t, j.Compact(records(1)))
	check(t, os.Remove(j.path))
	if err := j.Append([]int{2}); !errors.Is(err, fs.ErrNotExist) || !j.Stats().Stale {
		t.Errorf("got %v and %+v, want ErrNotExist and a stale file", err, j.Stats())
	}
}
