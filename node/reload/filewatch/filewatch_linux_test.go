package filewatch

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// patience is long enough for a slow machine.
const patience = 30 * time.Second

func open(t *testing.T, path string) *Watcher {
	t.Helper()
	w, err := Open(func() (_, _ []string) { return []string{path}, nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close() })
	return w
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (w *Watcher) wait(t *testing.T, what string) {
	t.Helper()
	select {
	case <-w.Saved():
	case <-time.After(patience):
		t.Fatalf("no event for: %s", what)
	}
}

func TestAFileIsSavedWhenItsWriterClosesIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.yaml")
	write(t, path, "old")
	w := open(t, path)
	if s := w.State(); s.Writing || len(w.Saved()) > 0 {
		t.Errorf("before anything happened: %+v", s)
	}
	f, err := os.Create(path) // as a shell does for >, before the command starts
	if err != nil {
		t.Fatal(err)
	}
	if !w.State().Writing {
		t.Error("an emptied file is not being written")
	}
	if _, err := f.WriteString("half"); err != nil {
		t.Fatal(err)
	}
	if !w.State().Writing {
		t.Error("half a file is not being written")
	}
	select {
	case <-w.Saved():
		t.Error("saved before it was closed")
	default:
	}
	f.Close()
	w.wait(t, "closing the file")
	if w.State().Writing {
		t.Error("a closed file is being written")
	}
}

// TestAReplacedFileIsFollowed replaces the file as editors, deployment tools and Kubernetes do.
func TestAReplacedFileIsFollowed(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, step := range map[string]func(path string){
		"renamed over": func(path string) { write(t, at("new"), "new"); must(os.Rename(at("new"), path)) },
		"made again":   func(path string) { must(os.Remove(path)); write(t, path, "new") },
		"a link elsewhere": func(path string) {
			must(os.MkdirAll(at("v2"), 0o700))
			write(t, at("v2/f"), "new")
			must(os.Symlink("v2/f", at("link")))
			must(os.Rename(at("link"), path))
		},
	} {
		path := at(name)
		write(t, path, "old")
		w := open(t, path)
		step(path)
		w.wait(t, name)
		if w.State().Writing {
			t.Errorf("%s: still being written", name)
		}
		for len(w.Saved()) > 0 {
			<-w.Saved()
		}
		write(t, path, "newer")
		w.wait(t, name+", then written")
	}
	// A mounted ConfigMap: f links to ..data/f, and ..data is replaced.
	for _, v := range []string{"..1", "..2"} {
		must(os.Mkdir(at(v), 0o700))
		write(t, at(v+"/f"), v)
	}
	must(os.Symlink("..1", at("..data")))
	must(os.Symlink("..data/f", at("f")))
	w := open(t, at("f"))
	must(os.Symlink("..2", at("..new")))
	must(os.Rename(at("..new"), at("..data")))
	w.wait(t, "another ..data")
}

func TestNeighboursAreNoEvent(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.yaml")
	write(t, path, "old")
	w := open(t, path)
	before := w.State()
	for range 100 {
		write(t, filepath.Join(dir, "access.log"), "line")
		if err := os.Rename(filepath.Join(dir, "access.log"), filepath.Join(dir, "access.log.1")); err != nil {
			t.Fatal(err)
		}
	}
	if after := w.State(); after != before || len(w.Saved()) > 0 {
		t.Errorf("%+v became %+v", before, after)
	}
}
