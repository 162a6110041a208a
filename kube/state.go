package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/kube/object"
	"sluice/telemetry"
)

// The state file has the objects that the last translation depends on, as lists by the names of their kinds. It has the
// keys of the Gateways' certificates, so only its owner may read it.

func stateFileOf(doc *conf.Document) string {
	return filepath.Join(doc.Node.DataDir, "kubernetes.json")
}

// save writes the state file if it is out of date.
func (c *Controller) save() {
	if listed, _ := c.known(); !c.unsaved || !listed {
		return
	}
	state := make(map[string][]object.Object)
	for _, kind := range object.Kinds {
		for key, o := range c.store.All(kind) {
			if slice, ok := o.(*object.EndpointSlice); ok {
				key = slice.Service()
			}
			if c.result.Uses(key) {
				state[kind.Name] = append(state[kind.Name], o)
			}
		}
	}
	text, err := json.Marshal(state)
	if err == nil {
		err = atomicfile.Write(c.stateFile, text, 0o600)
	}
	if c.unsaved, c.saveErr = err != nil, nil; err != nil {
		c.saveErr = fmt.Errorf("save the last known objects: %w", err)
	}
}

// restore fills the store from the state file, if that can be read as a whole.
func (c *Controller) restore() {
	switch store, err := readState(c.stateFile); {
	case err == nil:
		c.store, c.restored = store, true
	case !errors.Is(err, fs.ErrNotExist):
		c.log.Warn("the last known objects of Kubernetes cannot be read", telemetry.KeyFile, c.stateFile, telemetry.KeyError, err)
	}
}

func readState(file string) (*object.Store, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var state map[string][]json.RawMessage
	if err := json.Unmarshal(text, &state); err != nil {
		return nil, err
	}
	store := object.NewStore()
	for _, kind := range object.Kinds {
		for _, text := range state[kind.Name] {
			o := kind.New()
			if err := json.Unmarshal(text, o); err != nil {
				return nil, err
			}
			// Without a version, the API server's own replaces it: an earlier release may have read fewer fields.
			o.Metadata().ResourceVersion, o.Metadata().UID = "", ""
			store.Put(o.Metadata().Key(kind), o)
		}
	}
	return store, nil
}
