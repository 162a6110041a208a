package store

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/wait"
)

// saveInterval is the shortest time between two writes of the last known objects. Many are written less often, so
// that writing takes at most a twentieth of the time.
const saveInterval = time.Second

// saveOnChange writes the file after each change until the channel is closed, and then writes what is left.
// It tries again after an error. Otherwise a key that was revoked since would be valid after a start without
// the database.
func (s *Store) saveOnChange(ctx context.Context, changed <-chan struct{}) {
	for range changed {
		for failed := false; ; failed = true {
			began := time.Now()
			err := s.save()
			if err != nil && !failed {
				s.log.Warn("the snapshot of policies cannot be written", "error", err.Error())
			}
			if err != nil {
				s.unsaved.Fail(fmt.Errorf("a start without the database would have outdated policies: %w", err))
			}
			if wait.Sleep(ctx, max(saveInterval, 20*time.Since(began))) != nil || err == nil {
				break
			}
		}
	}
}

// SnapshotTrouble returns why the last known objects could not be written lately, or nil.
func (s *Store) SnapshotTrouble() error { return s.unsaved.Trouble() }

// fileHeader is the first line of the file. One object a line follows.
type fileHeader struct {
	Objects int `json:"objects"`
}

// save writes the file completely or not at all. It writes line by line, because a large one as a single
// text would take more memory than all its objects.
func (s *Store) save() (err error) {
	if s.file == "" {
		return nil
	}
	file, err := atomicfile.Create(s.file, 0o600)
	if err != nil {
		return err
	}
	objects := s.allLastKnown()
	w := bufio.NewWriterSize(file, 64<<10)
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	err = enc.Encode(fileHeader{len(objects)})
	for i := 0; i < len(objects) && err == nil; i++ {
		err = enc.Encode(&objects[i])
	}
	if err = errors.Join(err, w.Flush()); err != nil {
		file.Abort()
		return err
	}
	return file.Commit()
}

// load reads the file. ok is false when there is no valid one.
func (s *Store) load() (objects []Object, ok bool) {
	file, err := os.Open(s.file)
	if errors.Is(err, fs.ErrNotExist) { // also without a name
		return nil, false
	}
	if err == nil {
		defer file.Close()
		objects, err = readObjects(bufio.NewReaderSize(file, 64<<10))
	}
	if err != nil {
		s.log.Error("the snapshot of policies cannot be read", "error", fmt.Sprint(err))
		return nil, false
	}
	return objects, true
}

// readObjects reads a complete file, or fails.
func readObjects(r io.Reader) ([]Object, error) {
	dec := json.NewDecoder(r)
	var h fileHeader
	if err := dec.Decode(&h); err != nil {
		return nil, err
	}
	var objects []Object
	for range h.Objects {
		var o Object
		if err := dec.Decode(&o); err != nil {
			return nil, err
		}
		if o.Kind == "" || o.ID == "" || o.Body == nil {
			return nil, errors.New("an object has no kind, no id or no body")
		}
		objects = append(objects, o)
	}
	return objects, nil
}

// hasLastKnown reports whether any objects are known.
func (s *Store) hasLastKnown() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.lastKnown != nil
}

// listLastKnown is List for the objects in memory.
func (s *Store) listLastKnown(q Query, first bool) []Object {
	list := slices.DeleteFunc(s.allLastKnown(), func(o Object) bool { return o.Kind != q.Kind })
	order := func(a, b Object) int {
		c := cmp.Compare(a.ID, b.ID)
		if q.ByRevision {
			c = cmp.Compare(a.Revision, b.Revision)
		}
		if q.Descending {
			c = -c
		}
		return c
	}
	slices.SortFunc(list, order)
	if !first {
		at := Object{ID: q.AfterID, Revision: q.AfterRevision}
		list = slices.DeleteFunc(list, func(o Object) bool { return order(o, at) <= 0 })
	}
	return list[:min(len(list), q.Limit)]
}

// updateLastKnown stores objects for the time when the database is down, and reports whether anything changed.
func (s *Store) updateLastKnown(fresh []Object, all bool) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed = all
	if all || s.lastKnown == nil {
		s.lastKnown = make(map[[2]string]Object, len(fresh))
	}
	for _, o := range fresh {
		if o.ExpiresMS > 0 {
			continue // its owner keeps mirrored objects
		}
		if key := [2]string{o.Kind, o.ID}; o.Body == nil {
			delete(s.lastKnown, key)
		} else {
			s.lastKnown[key] = o
		}
		changed = true
	}
	return changed
}

func (s *Store) allLastKnown() []Object {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Collect(maps.Values(s.lastKnown))
}

// warnIfEmptied warns of a database without policies when the file has some, because the URL may be
// that of another database.
func (s *Store) warnIfEmptied() {
	if had, _ := s.load(); len(had) > 0 {
		s.log.Warn("the database has no policies, and the last snapshot has some; is store.url correct?",
			"count", len(had))
	}
}
