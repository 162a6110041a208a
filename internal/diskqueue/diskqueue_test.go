package diskqueue

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

var layout = Layout{LockFile: "lock", Ext: ".item"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// create returns a locked queue with empty files of these names.
func create(t *testing.T, dir string, files ...string) *Queue {
	t.Helper()
	q := New(dir, layout)
	check(t, q.Create())
	t.Cleanup(func() { _ = q.Close() }) // the test may have closed it
	for _, name := range files {
		check(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	return q
}

// wantOrphans checks the names of the orphans beside q, and leaves them on disk.
func wantOrphans(t *testing.T, q *Queue, want ...string) {
	t.Helper()
	var got []string
	for orphan, err := range q.Orphans() {
		check(t, err)
		got = append(got, filepath.Base(orphan.Dir()))
		check(t, orphan.Close())
	}
	if !slices.Equal(got, want) {
		t.Errorf("the orphans are %q, want %q", got, want)
	}
}

func TestAQueueIsAnOrphanFromCloseUntilRemove(t *testing.T) {
	root := t.TempDir()
	old := create(t, filepath.Join(root, "old"), "1.item")
	successor := create(t, filepath.Join(root, "successor"))
	wantOrphans(t, successor)
	check(t, old.Close())
	wantOrphans(t, old) // not its own
	wantOrphans(t, successor, "old")
	for orphan, err := range successor.Orphans() {
		check(t, err)
		wantOrphans(t, New(filepath.Join(root, "third"), layout))
		check(t, orphan.Remove())
	}
	wantOrphans(t, successor)
}

func TestAnOrphanHasItsFilesInTheOrderOfTheirNumbers(t *testing.T) {
	root := filepath.Join(t.TempDir(), "[a]") // a path is not a pattern
	old := create(t, filepath.Join(root, "old"), "10.item", "9.item", "100.item", "11.item.new", "12", "0.item")
	check(t, old.Close())
	var got []int64
	for orphan, err := range New(filepath.Join(root, "successor"), layout).Orphans() {
		check(t, err)
		got = orphan.Numbers
		check(t, orphan.Close())
	}
	if want := []int64{9, 10, 100}; !slices.Equal(got, want) {
		t.Errorf("the numbers are %v, want %v", got, want)
	}
}

func TestWhatIsNoOrphanIsLeftAlone(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"unlocked.new", "skipped", "without-lock-file"} {
		check(t, os.Mkdir(filepath.Join(root, name), 0o700))
	}
	check(t, os.WriteFile(filepath.Join(root, "file"), nil, 0o600))
	skipping := layout
	skipping.Skip = func(entry fs.DirEntry) bool { return entry.Name() == "skipped" }
	wantOrphans(t, New(filepath.Join(root, "own"), skipping), "without-lock-file")
}

func TestCreateCanBeRetried(t *testing.T) {
	root := filepath.Join(t.TempDir(), "root")
	check(t, os.WriteFile(root, nil, 0o600))
	q := New(filepath.Join(root, "own"), layout)
	if err := q.Create(); err == nil || q.LockFile() != nil {
		t.Fatalf("below a file: the error is %v and the lock %v, want an error and no lock", err, q.LockFile())
	}
	check(t, os.Remove(root))
	check(t, q.Create())
	check(t, q.Create())
	check(t, q.Remove())
	if left, err := os.ReadDir(root); err != nil || len(left) > 0 {
		t.Errorf("left on disk: %v, %v; want nothing", left, err)
	}
}

// Invariant 1.
func TestEachFileIsAdoptedOnce(t *testing.T) {
	root := t.TempDir()
	var want []string
	for name := 'a'; name <= 'z'; name++ {
		q := create(t, filepath.Join(root, string(name)), "1.item")
		want = append(want, q.Path(1))
		check(t, q.Close())
	}
	adopted := make([][]string, 4)
	var processes sync.WaitGroup
	for i := range adopted {
		processes.Go(func() {
			for orphan, err := range New(filepath.Join(root, "own"), layout).Orphans() {
				if err != nil {
					t.Error(err)
					continue
				}
				for _, number := range orphan.Numbers {
					adopted[i] = append(adopted[i], orphan.Path(number))
					if err := os.Remove(orphan.Path(number)); err != nil {
						t.Error(err)
					}
				}
				_ = orphan.Remove() // another process may have made a new lock file in it
			}
		})
	}
	processes.Wait()
	got := slices.Concat(adopted...)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("adopted %q, want %q", got, want)
	}
}
