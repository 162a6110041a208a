package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"sluice/internal/wait"
)

// knownObjects has objects by kind and id. The objects are never changed.
type knownObjects map[string]map[string]*Object

// get returns an object, or the zero value.
func (k knownObjects) get(kind, id string) Object { return *cmp.Or(k[kind][id], new(Object)) }

func (k knownObjects) all(yield func(*Object) bool) {
	for _, ofKind := range k {
		for _, o := range ofKind {
			if !yield(o) {
				return
			}
		}
	}
}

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

// fileContent returns what the file should have.
func (s *Store) fileContent() (fileHeader, []*Object) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	objects := slices.Collect(s.lastKnown.all)
	header := fileHeader{Objects: len(objects), Revoked: len(s.revoked), Database: s.database}
	if len(s.held) == 0 {
		header.Newest = s.newest
	}
	for _, key := range s.revoked {
		objects = append(objects, &key)
	}
	return header, objects
}

// Retire leaves the files to a successor, which follows the same changes. Two writers could mix their contents.
func (s *Store) Retire() { s.retired.Store(true) }

// Retired reports whether Retire was called.
func (s *Store) Retired() bool { return s.retired.Load() }

// save writes the last known objects to their file. The copy of lost policies is on the disk first, because until then
// that file may be their last copy.
func (s *Store) save() error {
	if s.file == "" || s.Retired() {
		return nil
	}
	header, objects := s.fileContent()
	if err := s.saveLostCopy(); err != nil {
		return err
	}
	return writeFile(s.file, header, objects)
}

// recall makes the objects of the file the last known ones, and reports whether there is a valid file.
func (s *Store) recall() bool {
	header, had, err := readFile(s.file)
	if errors.Is(err, fs.ErrNotExist) { // also without a name
		return false
	}
	if err != nil {
		s.log.Error("the snapshot of policies cannot be read", "error", err.Error())
		return false
	}
	s.setDatabase(header.Database)
	s.updateLastKnown(had, true)
	if header.Newest == (changeID{}) {
		s.setNewest(changeID{}) // so that the next file does not claim more than this one
	}
	return true
}

// recallIfLost is for the first objects that a process reads. It recalls those of the process before, unless the
// database evidently has all its changes. That saves reading a large file at most starts.
func (s *Store) recallIfLost(fresh []Object) {
	header := s.loadHeader()
	if len(fresh) == 0 && header.Objects > 0 { // the URL may be that of another database
		s.log.Warn("the database has no policies, and the last snapshot has some; is store.url correct?",
			"count", header.Objects)
	}
	if !slices.ContainsFunc(fresh, func(o Object) bool { return o.changeID() == header.Newest }) {
		s.recall()
	}
}

// loadHeader returns the first line of the file, or the zero value.
func (s *Store) loadHeader() (header fileHeader) {
	file, err := os.Open(s.file)
	if err != nil {
		return fileHeader{}
	}
	defer file.Close()
	if json.NewDecoder(file).Decode(&header) != nil {
		return fileHeader{}
	}
	return header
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
		s.lastKnown = knownObjects{}
		s.newest = changeID{}
	}
	for o := range Keepable(fresh, all) {
		if o.ExpiresMS > 0 {
			continue // its owner keeps mirrored objects
		}
		if s.lastKnown[o.Kind] == nil {
			s.lastKnown[o.Kind] = map[string]*Object{}
		}
		if o.Body == nil {
			delete(s.lastKnown[o.Kind], o.ID)
		} else {
			s.lastKnown[o.Kind][o.ID] = o
		}
		if o.Kind == KindKey {
			s.updateRevoked(*o)
		}
		if _, held := s.held[o.key()]; !held && o.Revision > s.newest.Revision {
			s.newest = o.changeID()
		}
		changed = true
	}
	if all {
		s.forgetOldRevoked()
	}
	return changed
}

// updateRevoked notes whether a key is revoked. The caller holds s.mu.
func (s *Store) updateRevoked(key Object) {
	if key.Body != nil {
		delete(s.revoked, key.ID)
		return
	}
	if s.revoked == nil {
		s.revoked = map[string]Object{}
	}
	s.revoked[key.ID] = key
}

// forgetOldRevoked forgets the revocations that the database forgets, too. The caller holds s.mu.
func (s *Store) forgetOldRevoked() {
	before := time.Now().Add(-2 * deletedTTL).UnixMilli()
	maps.DeleteFunc(s.revoked, func(_ string, key Object) bool {
		_, held := s.held[key.key()]
		return !held && key.UpdatedMS < before
	})
}

// newestKnown returns the last change that is known.
func (s *Store) newestKnown() changeID {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.newest
}

func (s *Store) setNewest(c changeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest = c
}

func (s *Store) setDatabase(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.database = name
}

func (s *Store) allLastKnown() (list []Object) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for o := range s.lastKnown.all {
		list = append(list, *o)
	}
	return list
}
