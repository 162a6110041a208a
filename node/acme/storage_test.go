package acme

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sluice/cluster/replicated"
)

func newStorage(t *testing.T, onChange func([]*replicated.Version)) *storage {
	t.Helper()
	entries, err := replicated.Open(replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	entries.OnChange(onChange)
	return New(Options{Entries: entries, Log: slog.New(slog.DiscardHandler)}).storage
}

// TestFilesArriveWhole compares random changes with a map. Another node gets the entries in random order, and may miss
// a file meanwhile, but never sees another content.
func TestFilesArriveWhole(t *testing.T) {
	const seed = 22
	random := rand.New(rand.NewPCG(seed, seed))
	var under []*replicated.Version // on their way to the other node
	here := newStorage(t, func(list []*replicated.Version) { under = append(under, list...) })
	there := newStorage(t, nil)
	long := strings.Repeat("a-long-label.", 19) + "com"
	paths := []string{"a", "dir/a", "dir/sub/b", "dir-2/c", "certificates/x/" + long + "/" + long + ".crt"}
	want := map[string][]byte{}
	ever := map[string]bool{} // path and content
	for step := range 400 {
		path := paths[random.IntN(len(paths))]
		if random.IntN(4) == 0 {
			if err := here.Delete(t.Context(), path); err != nil {
				t.Fatal(err)
			}
			delete(want, path)
		} else {
			data := bytes.Repeat([]byte{byte(random.IntN(3))}, random.IntN(3*replicated.MaxValueLen))
			if err := here.Store(t.Context(), path, data); err != nil {
				t.Fatal(err)
			}
			want[path], ever[path+string(data)] = data, true
		}
		random.Shuffle(len(under), func(i, j int) { under[i], under[j] = under[j], under[i] })
		n := random.IntN(len(under) + 1)
		there.entries.Merge(under[:n])
		under = under[n:]
		for _, path := range paths {
			if got, err := here.Load(t.Context(), path); !bytes.Equal(got, want[path]) || (err == nil) != (want[path] != nil) {
				t.Fatalf("step %d, seed %d: %s has %d bytes, %v; want %d", step, seed, path, len(got), err, len(want[path]))
			}
			if got, err := there.Load(t.Context(), path); err == nil && !ever[path+string(got)] {
				t.Fatalf("step %d, seed %d: the other node has %d wrong bytes in %s", step, seed, len(got), path)
			}
		}
	}
	there.entries.Merge(under)
	got, err := there.List(t.Context(), "", true)
	if all := slices.Sorted(maps.Keys(want)); err != nil || !slices.Equal(got, all) {
		t.Errorf("the other node lists %q, %v; want %q", got, err, all)
	}
}

// TestStorageIsLikeAFileSystem checks what certmagic.Storage documents.
func TestStorageIsLikeAFileSystem(t *testing.T) {
	s, ctx := newStorage(t, nil), t.Context()
	for _, path := range []string{"a/b", "a/c/d", "a/c/e", "ab/c"} {
		if err := s.Store(ctx, path, []byte(path)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		path      string
		recursive bool
		want      string
	}{
		{"", false, "[a ab]"}, {"a", false, "[a/b a/c]"}, {"a", true, "[a/b a/c/d a/c/e]"}, {"a/c", false, "[a/c/d a/c/e]"},
	} {
		if got, err := s.List(ctx, c.path, c.recursive); err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("List(%q, %v) = %v, %v; want %s", c.path, c.recursive, got, err, c.want)
		}
	}
	if i, err := s.Stat(ctx, "a/b"); err != nil || !i.IsTerminal || i.Size != 3 || i.Modified.IsZero() {
		t.Errorf("a file: %+v, %v", i, err)
	}
	if i, err := s.Stat(ctx, "a/c"); err != nil || i.IsTerminal {
		t.Errorf("a directory: %+v, %v", i, err)
	}
	if err := errors.Join(s.Delete(ctx, "a"), s.Delete(ctx, "missing")); err != nil {
		t.Error(err)
	}
	for _, path := range []string{"a", "a/b", "missing"} {
		_, loading := s.Load(ctx, path)
		_, listing := s.List(ctx, path, true)
		_, stating := s.Stat(ctx, path)
		for _, err := range []error{loading, listing, stating} {
			if !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s after its end: %v", path, err)
			}
		}
	}
	if !s.Exists(ctx, "ab/c") {
		t.Error("Delete(a) has removed ab/c")
	}
}
