package kube

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/kube/object"
)

// stateFile keeps the objects that the last translation depends on, one record on each line. It is replaced after a
// translation. Changed EndpointSlices are appended, so that they cost nothing for the other objects. It has the keys of
// the Gateways' certificates, so only its owner may read it.
type stateFile struct {
	path     string
	outdated bool                // it must be replaced
	slices   map[object.Key]bool // that have changed since the last save
	room     int                 // bytes that may be appended before it is replaced
}

// record says what an object is now.
type record[T any] struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Object    T      `json:"object,omitempty"` // absent: it is deleted
}

func newStateFile(doc *conf.Document) stateFile {
	return stateFile{path: filepath.Join(doc.Node.DataDir, "kubernetes.jsonl"), slices: map[object.Key]bool{}}
}

// save brings the file up to date with the objects of the store that are used.
func (f *stateFile) save(store *object.Store, uses func(object.Key) bool) (err error) {
	var text bytes.Buffer
	add := func(key object.Key) {
		// The objects were decoded from JSON, so they can be encoded.
		_ = json.NewEncoder(&text).Encode(record[object.Object]{key.Kind.Name, key.Namespace, key.Name, store.Get(key)})
	}
	switch {
	case f.outdated || f.room < 0:
		for _, kind := range object.Kinds {
			for key, o := range store.All(kind) {
				if slice, ok := o.(*object.EndpointSlice); ok && uses(slice.Service()) || uses(key) {
					add(key)
				}
			}
		}
		f.room, err = text.Len(), atomicfile.WriteSynced(f.path, text.Bytes(), 0o600)
	case len(f.slices) > 0:
		for key := range f.slices {
			add(key)
		}
		f.room, err = f.room-text.Len(), appendFile(f.path, text.Bytes())
	}
	clear(f.slices)
	if f.outdated = err != nil; err != nil {
		return fmt.Errorf("save the last known objects: %w", err)
	}
	return nil
}

func appendFile(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// read returns the objects in the file, or nil if there is none. It ignores a last line that a crash has cut short, but
// any other damage is an error: a route must not be served without its policy.
func (f *stateFile) read() (*object.Store, error) {
	text, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	store := object.NewStore()
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		var r record[json.RawMessage]
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(object.Kinds, func(k *object.Kind) bool { return k.Name == r.Kind })
		if i < 0 {
			continue // of a later release
		}
		key := object.Key{Kind: object.Kinds[i], Namespace: r.Namespace, Name: r.Name}
		var o object.Object
		if r.Object != nil {
			o = key.Kind.New()
			if err := json.Unmarshal(r.Object, o); err != nil {
				return nil, err
			}
			// So the API server's own object counts as new: an earlier release may have read fewer of its fields.
			o.Metadata().UID = ""
		}
		store.Put(key, o)
	}
	return store, nil
}
