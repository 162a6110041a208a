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
	"sluice/node/kube/object"
)

// stateFile is a journal of the objects that the result depends on. It is compacted after a translation of all
// objects. Other changes are appended, so that they cost nothing for the other objects.
type stateFile struct {
	path     string
	journal  *journal.Journal[record[object.Object]]
	outdated bool                // by a translation, or by a save that has failed
	changed  map[object.Key]bool // since the last save; also objects that have come into use or gone out of it
}

// changesKind is the kind of a record with several changes. They are one line, so that a crash cannot leave a route
// without its Namespace or the route that it has replaced.
const changesKind = "Changes"

// record says what an object is now.
type record[T any] struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Object    T      `json:"object,omitempty"` // absent: it is deleted

	Changes []record[T] `json:"changes,omitempty"` // of changesKind
}

func recordOf(key object.Key, o object.Object) record[object.Object] {
	return record[object.Object]{Kind: key.Kind.Name, Namespace: key.Namespace, Name: key.Name, Object: o}
}

func newStateFile(doc *conf.Document) stateFile {
	path := filepath.Join(doc.Node.DataDir, "kubernetes.jsonl")
	return stateFile{path: path, journal: journal.New[record[object.Object]](path), changed: map[object.Key]bool{}}
}

// note notes objects for the next save, and the EndpointSlices of those that are Services.
func (f *stateFile) note(store *object.Store, keys []object.Key) {
	for _, key := range keys {
		f.changed[key] = true
		for slice := range store.SlicesOf(key) {
			f.changed[slice.Key(object.EndpointSlices)] = true
		}
	}
}

// save brings the file up to date with the objects of the store that are used.
func (f *stateFile) save(store *object.Store, uses func(object.Key) bool) error {
	var err error
	switch {
	case f.needsCompaction():
		err = f.journal.Compact(func() []record[object.Object] { return usedRecords(store, uses) })
	case len(f.changed) > 0:
		err = f.appendChanged(store, uses)
	}
	f.changed = map[object.Key]bool{}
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
			if isUsed(key, o, uses) {
				records = append(records, recordOf(key, o))
			}
		}
	}
	return records
}

func isUsed(key object.Key, o object.Object, uses func(object.Key) bool) bool {
	if slice, isSlice := o.(*object.EndpointSlice); isSlice {
		return uses(slice.Service())
	}
	return uses(key)
}

func (f *stateFile) appendChanged(store *object.Store, uses func(object.Key) bool) error {
	var records []record[object.Object]
	onlySlices := true
	for key := range f.changed {
		o := store.Get(key)
		if !isUsed(key, o, uses) {
			o = nil // its later changes will not be noted
		}
		records = append(records, recordOf(key, o))
		onlySlices = onlySlices && key.Kind == object.EndpointSlices
	}
	if !onlySlices {
		records = []record[object.Object]{{Kind: changesKind, Changes: records}}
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
	err := f.journal.Read(func(line []byte) error {
		var r record[json.RawMessage]
		if err := json.Unmarshal(line, &r); err != nil {
			return err
		}
		return applyRecord(store, r)
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return store, nil
}

// applyRecord changes the store as a record says.
func applyRecord(store *object.Store, r record[json.RawMessage]) error {
	for _, change := range r.Changes {
		if err := applyRecord(store, change); err != nil {
			return err
		}
	}
	i := slices.IndexFunc(object.Kinds, func(k *object.Kind) bool { return k.Name == r.Kind })
	if i < 0 {
		return nil // changesKind, or a kind of a later release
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
