package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"sluice/conf"
	"sluice/internal/journal"
	"sluice/kube/object"
)

// stateFile is a journal of the objects that the last translation depends on. It is compacted after a translation.
// Changed EndpointSlices are appended, so that they cost nothing for the other objects.
type stateFile struct {
	path     string
	journal  *journal.Journal[record[object.Object]]
	outdated bool                // by a translation, or by a save that has failed
	slices   map[object.Key]bool // that have changed since the last save
}

// record says what an object is now.
type record[T any] struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Object    T      `json:"object,omitempty"` // absent: it is deleted
}

func recordOf(key object.Key, o object.Object) record[object.Object] {
	return record[object.Object]{Kind: key.Kind.Name, Namespace: key.Namespace, Name: key.Name, Object: o}
}

func newStateFile(doc *conf.Document) stateFile {
	path := filepath.Join(doc.Node.DataDir, "kubernetes.jsonl")
	return stateFile{path: path, journal: journal.New[record[object.Object]](path), slices: map[object.Key]bool{}}
}

// save brings the file up to date with the objects of the store that are used.
func (f *stateFile) save(store *object.Store, uses func(object.Key) bool) error {
	var err error
	switch {
	case f.needsCompaction():
		err = f.journal.Compact(func() []record[object.Object] { return usedRecords(store, uses) })
	case len(f.slices) > 0:
		err = f.appendSlices(store)
	}
	clear(f.slices)
	f.outdated = err != nil
	if err != nil {
		return fmt.Errorf("save the last known objects: %w", err)
	}
	return nil
}

func (f *stateFile) needsCompaction() bool {
	stats := f.journal.Stats()
	return f.outdated || stats.AppendedBytes > stats.CompactedBytes
}

func usedRecords(store *object.Store, uses func(object.Key) bool) []record[object.Object] {
	var records []record[object.Object]
	for _, kind := range object.Kinds {
		for key, o := range store.All(kind) {
			slice, isSlice := o.(*object.EndpointSlice)
			ofUsedService := isSlice && uses(slice.Service())
			if ofUsedService || uses(key) {
				records = append(records, recordOf(key, o))
			}
		}
	}
	return records
}

func (f *stateFile) appendSlices(store *object.Store) error {
	var records []record[object.Object]
	for key := range f.slices {
		records = append(records, recordOf(key, store.Get(key)))
	}
	err := f.journal.Append(records)
	// The file does not stay open: during an upgrade, the node's other process may replace it.
	return errors.Join(err, f.journal.Close())
}

// read returns the objects in the file, or nil if there is none. It ignores a last line that a crash has torn, but any
// other damage is an error: a route must not be served without its policy.
func (f *stateFile) read() (*object.Store, error) {
	defer f.journal.Close()
	store := object.NewStore()
	err := f.journal.Read(func(line []byte) error { return applyRecord(store, line) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return store, nil
}

// applyRecord changes the store as a line of the file says.
func applyRecord(store *object.Store, line []byte) error {
	var r record[json.RawMessage]
	if err := json.Unmarshal(line, &r); err != nil {
		return err
	}
	i := slices.IndexFunc(object.Kinds, func(k *object.Kind) bool { return k.Name == r.Kind })
	if i < 0 {
		return nil // a kind of a later release
	}
	key := object.Key{Kind: object.Kinds[i], Namespace: r.Namespace, Name: r.Name}
	if r.Object == nil {
		store.Put(key, nil)
		return nil
	}
	o := key.Kind.New()
	if err := json.Unmarshal(r.Object, o); err != nil {
		return err
	}
	// So the API server's own object counts as new: an earlier release may have read fewer of its fields.
	o.Metadata().UID = ""
	store.Put(key, o)
	return nil
}
