package reload

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// This file finds the changes that a start applies. The data directory remembers the configuration that was last
// recorded. A node without that memory, such as a new container, compares with the audit log.

// StartAudit is the audit log for [Reloader.RecordStart]. Its methods wait for a database that is down, and fail only
// when ctx ends.
type StartAudit interface {
	// LastHash returns the hash of the configuration that any node has last recorded before a time, or "".
	LastHash(ctx context.Context, before time.Time) (string, error)
	// RecordStart writes an entry.
	RecordStart(context.Context, store.Entry) error
	// OutlivesNodes reports whether the log is kept apart from the node's disk.
	OutlivesNodes() bool
}

// recorded is the content of configuration.json.
type recorded struct {
	Format   int               `json:"format"`
	Hash     string            `json:"hash"`
	Settings string            `json:"settings"` // see [conf.Outline]
	Files    map[string]string `json:"files"`    // the versions of the named files
}

func recordedOf(doc *conf.Document, files Files) recorded {
	versions := map[string]string{}
	for name, v := range files.versions {
		versions[name] = fmt.Sprintf("%x %d %d", v.sum, v.size, v.modifiedNS)
	}
	return recorded{Format: 1, Hash: doc.Hash(), Settings: conf.Outline(doc), Files: versions}
}

// readRecorded returns the zero value if the file is missing or damaged.
func readRecorded(path string) (last recorded) {
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &last) != nil {
		return recorded{}
	}
	return last
}

func (r *Reloader) recordedFile() string { return filepath.Join(r.o.DataDir, "configuration.json") }

// remember saves the configuration in force for the next start.
func (r *Reloader) remember() {
	if r.o.DataDir == "" {
		return
	}
	r.remembering.Lock()
	defer r.remembering.Unlock()
	r.mu.Lock()
	doc, files := r.inForce, r.filesInForce
	r.mu.Unlock()
	if err := atomicfile.Write(r.recordedFile(), must.JSON(recordedOf(doc, files)), 0o600); err != nil {
		r.o.Log.Warn("the configuration is not remembered, so the next start may record its change again",
			telemetry.KeyFile, r.recordedFile(), telemetry.KeyError, err)
	}
}

// RecordStart writes an audit entry if the process has started with another configuration than the last recorded one.
// If ctx ends before the database has it, the next start writes it.
func (r *Reloader) RecordStart(ctx context.Context, audit StartAudit, started time.Time) (err error) {
	doc, last := r.o.InForce, r.recorded
	r.recorded = recorded{}
	now := recordedOf(doc, r.o.Files)
	if reflect.DeepEqual(last, now) {
		return nil
	}
	if last.Hash == "" {
		if last.Hash, err = audit.LastHash(ctx, started); err != nil {
			return err
		}
	}
	edited := slices.DeleteFunc(slices.Clone(r.o.Files.named), func(file conf.NamedFile) bool {
		was, known := last.Files[file.Name]
		return !known || was == now.Files[file.Name]
	})
	changes := append(conf.OutlineChanges(last.Settings, now.Settings), changesOf(edited, doc)...)
	isChange := last.Hash != "" && (last.Hash != now.Hash || len(changes) > 0)
	// Nodes that lose their disks need a first entry to compare with.
	isFirst := last.Hash == "" && audit.OutlivesNodes()
	if isChange || isFirst {
		e := changeEntry(last.Hash, doc, changes, sectionsOf(changes))
		e.Action = "start"
		e.Time = started
		if isFirst {
			e.Before = nil
		}
		if err := audit.RecordStart(ctx, *e); err != nil {
			return err
		}
	}
	r.remember()
	return nil
}

// sectionsOf returns the names of the sections that have these changes.
func sectionsOf(changes []conf.Change) []string {
	names := []string{}
	for _, c := range changes {
		names = append(names, sectionOf(c.Path))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
