package session

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// ranInOwnProcess runs the test again in a process of its own, unless this is that one. The limit of limitFiles also
// holds for the files that go test writes.
func ranInOwnProcess(t *testing.T) bool {
	const variable = "SLUICE_TEST_OWN_PROCESS"
	if os.Getenv(variable) != "" {
		return false
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return true
}

// limitFiles lets no file of the process grow beyond size, as on a full disk, until the result is called.
func limitFiles(t *testing.T, size int64) (free func()) {
	var before unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_FSIZE, &before); err != nil {
		t.Fatal(err)
	}
	signal.Ignore(unix.SIGXFSZ)
	set := func(limit unix.Rlimit) {
		if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &limit); err != nil {
			panic(err)
		}
	}
	set(unix.Rlimit{Cur: uint64(size), Max: before.Max})
	return func() { set(before) }
}

func openAlone(t *testing.T, path string, successor bool) *Store {
	s, err := New(Options{Path: path, Successor: successor})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Stop(t.Context()) })
	return s
}

func TestAFullDiskBringsNoSessionBack(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	path := filepath.Join(t.TempDir(), "sessions.log")
	s := openAlone(t, path, false)
	stolen, stolenCookie := begin(t, s, "ada", "a")
	_, earlyCookie := begin(t, s, "bob", "b")
	stolen.Replace(t.Context(), *stolen.Record(), "renewed")
	next := openAlone(t, path, true)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}

	free := limitFiles(t, info.Size())
	_, lateCookie := begin(t, s, "cy", "c")
	stolen.End(t.Context())
	free()
	if s.Trouble() == nil || s.EndsSaved() != nil {
		t.Errorf("the trouble is %v, and that of ends %v; want only the first", s.Trouble(), s.EndsSaved())
	}
	afterCrash := openAlone(t, path, true)
	want(t, afterCrash, stolenCookie, "")
	want(t, afterCrash, earlyCookie, "b")

	if err := next.Restore(s.Pause()); err != nil {
		t.Fatal(err)
	}
	if err := s.ExportUnsaved(next.RestoreUnsaved); err != nil {
		t.Fatal(err)
	}
	s.HandedOver(next.HandlePredecessor(nil))
	next.TakeOver()
	for _, later := range []*Store{next, openAlone(t, path, true)} {
		want(t, later, stolenCookie, "")
		want(t, later, earlyCookie, "b")
		want(t, later, lateCookie, "c")
	}
}

func TestAnEndThatCannotBeWrittenIsReportedUntilItIs(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	path := filepath.Join(t.TempDir(), "sessions.log")
	s := openAlone(t, path, false)
	x, cookie := begin(t, s, "ada", "a")
	free := limitFiles(t, 0)
	x.End(t.Context())
	free()
	if s.EndsSaved() == nil {
		t.Error("the end counts as saved")
	}
	s.sweep()
	if s.EndsSaved() != nil || s.Trouble() != nil {
		t.Errorf("with room again: %v, %v", s.EndsSaved(), s.Trouble())
	}
	want(t, openAlone(t, path, true), cookie, "")
}
