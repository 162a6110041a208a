package acme

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/must"
)

// Kinds of entries. Their keys are hashes, because a path can be longer than a key.
const (
	fileKind      = "acme.file"      // path → file
	partKind      = "acme.part"      // content, number → part of the content
	lockKind      = "acme.lock"      // name → holder
	challengeKind = "acme.challenge" // token or domain → key authorization
	stateKind     = "acme.state"     // path of an own name → state
	limitKind     = "acme.limit"     // bucket → when it is full; pause → its end and reason
	checkKind     = "acme.check"     // domain → domain, until the leader has polled it
	changeKind    = "acme.change"    // set anew when a row in the database has changed
)

// storage keeps the account key and the certificates of own names as files in the replicated entries. An entry is
// small, so the content of a file is in several, under its hash. A file counts as missing until all of them have
// arrived.
type storage struct{ entries *replicated.Store }

// file describes a file in an entry.
type file struct {
	Path     string    `json:"p"`
	Contents []content `json:"c"` // one after the other
	Time     time.Time `json:"t"`
}

// content is data that several files can share.
type content struct {
	Hash string `json:"h"`
	Size int    `json:"s"`
}

// oldContentTTL is how long the content of a replaced file is kept, for nodes that do not have the new one yet.
const oldContentTTL = time.Hour

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

func (c content) keys() []string {
	keys := make([]string, (c.Size+replicated.MaxValueLen-1)/replicated.MaxValueLen)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s/%d", c.Hash, i)
	}
	return keys
}

func (s *storage) store(path string, data []byte) error {
	c := content{hashOf(string(data)), len(data)}
	for i, key := range c.keys() {
		part := data[i*replicated.MaxValueLen:]
		if err := s.entries.Set(partKind, key, part[:min(len(part), replicated.MaxValueLen)], time.Time{}); err != nil {
			return err
		}
	}
	old, _ := s.file(path)
	contents := []content{c}
	if slices.Equal(old.Contents, contents) {
		return nil
	}
	entry := must.JSON(file{path, contents, time.Now().UTC().Truncate(time.Second)})
	if err := s.entries.Set(fileKind, hashOf(path), entry, time.Time{}); err != nil {
		return err
	}
	s.expire(old.Contents)
	return nil
}

// expire lets contents end soon that no file has any more. It changes its argument.
func (s *storage) expire(contents []content) {
	if len(contents) == 0 {
		return
	}
	for _, f := range s.files() {
		contents = slices.DeleteFunc(contents, func(c content) bool { return slices.Contains(f.Contents, c) })
	}
	for _, c := range contents {
		for _, key := range c.keys() {
			if e, ok := s.entries.Get(partKind, key); ok {
				_ = s.entries.Set(partKind, key, e.Value, time.Now().Add(oldContentTTL)) // otherwise it takes up a little memory
			}
		}
	}
}

// files returns all files, sorted by path.
func (s *storage) files() (all []file) {
	for _, e := range s.entries.List(fileKind) {
		var f file
		if json.Unmarshal(e.Value, &f) == nil {
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b file) int { return strings.Compare(a.Path, b.Path) })
	return all
}

func (s *storage) file(path string) (f file, ok bool) {
	e, ok := s.entries.Get(fileKind, hashOf(path))
	return f, ok && json.Unmarshal(e.Value, &f) == nil
}

func (s *storage) load(path string) ([]byte, error) {
	f, ok := s.file(path)
	if !ok {
		return nil, fs.ErrNotExist
	}
	return s.read(f)
}

func (s *storage) read(f file) (data []byte, err error) {
	for _, c := range f.Contents {
		for _, key := range c.keys() {
			e, ok := s.entries.Get(partKind, key)
			if !ok {
				return nil, fmt.Errorf("a part of %s has not arrived yet: %w", f.Path, fs.ErrNotExist)
			}
			data = append(data, e.Value...)
		}
	}
	return data, nil
}

// remove removes a file, or a directory with its files.
func (s *storage) remove(path string) error {
	for _, f := range s.files() {
		if f.Path != path && !strings.HasPrefix(f.Path, path+"/") {
			continue
		}
		if err := s.entries.Delete(fileKind, hashOf(f.Path)); err != nil {
			return err
		}
		s.expire(f.Contents)
	}
	return nil
}
