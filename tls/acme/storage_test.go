package acme

import (
	"bytes"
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
	return &storage{entries}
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
			if err := here.remove(path); err != nil {
				t.Fatal(err)
			}
			delete(want, path)
		} else {
			data := bytes.Repeat([]byte{byte(random.IntN(3))}, random.IntN(3*replicated.MaxValueLen))
			if err := here.store(path, data); err != nil {
				t.Fatal(err)
			}
			want[path], ever[path+string(data)] = data, true
		}
		random.Shuffle(len(under), func(i, j int) { under[i], under[j] = under[j], under[i] })
		n := random.IntN(len(under) + 1)
		there.entries.Merge(under[:n])
		under = under[n:]
		for _, path := range paths {
			if got, err := here.load(path); !bytes.Equal(got, want[path]) || (err == nil) != (want[path] != nil) {
				t.Fatalf("step %d, seed %d: %s has %d bytes, %v; want %d", step, seed, path, len(got), err, len(want[path]))
			}
			if got, err := there.load(path); err == nil && !ever[path+string(got)] {
				t.Fatalf("step %d, seed %d: the other node has %d wrong bytes in %s", step, seed, len(got), path)
			}
		}
	}
	there.entries.Merge(under)
	var got []string
	for _, f := range there.files() {
		got = append(got, f.Path)
	}
	if all := slices.Sorted(maps.Keys(want)); !slices.Equal(got, all) {
		t.Errorf("the other node lists %q, want %q", got, all)
	}
}
