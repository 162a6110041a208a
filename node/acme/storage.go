package acme

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"

	"sluice/cluster/replicated"
)

// Kinds of entries. Their keys are hashes, because a path can be longer than a key.
const (
	fileKind      = "acme.file"      // path → file
	partKind      = "acme.part"      // content, number → part of the content
	lockKind      = "acme.lock"      // name → holder
	challengeKind = "acme.challenge" // token or domain → answer
	failureKind   = "acme.failure"   // authority, domain → Failure
)

// storage keeps the files of certmagic in the replicated entries, so that all nodes have them. An entry is small, so
// the content of a file is in several, under its hash. A file counts as missing until all of them have arrived.
type storage struct {
	*locker
	entries *replicated.Store
}

var _ certmagic.Storage = (*storage)(nil)

// file is what an entry says about a file.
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

// oldContents is how long the content of a replaced file is kept, for nodes that do not have the new one yet.
const oldContents = time.Hour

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

func (s *storage) Store(_ context.Context, path string, data []byte) error {
	c := content{hashOf(string(data)), len(data)}
	for i, key := range c.keys() {
		part := data[i*replicated.MaxValueLen:]
		if err := s.entries.Set(partKind, key, part[:min(len(part), replicated.MaxValueLen)], time.Time{}); err != nil {
			return err
		}
	}
	return s.replace(path, []content{c})
}

// join makes a file of others. It replaces the former file at once, however many there are.
func (s *storage) join(path string, sources ...string) error {
	var contents []content
	for _, source := range sources {
		f, ok := s.file(source)
		if !ok {
			return fmt.Errorf("%s: %w", source, fs.ErrNotExist)
		}
		contents = append(contents, f.Contents...)
	}
	return s.replace(path, contents)
}

func (s *storage) replace(path string, contents []content) error {
	old, _ := s.file(path)
	if slices.Equal(old.Contents, contents) {
		return nil
	}
	entry, err := json.Marshal(file{path, contents, time.Now().UTC().Truncate(time.Second)})
	if err != nil {
		return err
	}
	if err := s.entries.Set(fileKind, hashOf(path), entry, time.Time{}); err != nil {
		return err
	}
	s.expire(old.Contents)
	return nil
}

// expire lets contents end soon that no file has any more.
func (s *storage) expire(contents []content) {
	if len(contents) == 0 {
		return
	}
	used := make(map[content]bool)
	for _, f := range s.files() {
		for _, c := range f.Contents {
			used[c] = true
		}
	}
	for _, c := range contents {
		if used[c] {
			continue
		}
		for _, key := range c.keys() {
			if e, ok := s.entries.Get(partKind, key); ok {
				_ = s.entries.Set(partKind, key, e.Value, time.Now().Add(oldContents)) // otherwise it takes up a little memory
			}
		}
	}
}

// files returns all files, sorted by path.
func (s *storage) files() (all []file) {
	for _, e := range s.entries.Snapshot(fileKind) {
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

func (s *storage) Load(_ context.Context, path string) ([]byte, error) {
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

func (s *storage) Delete(_ context.Context, path string) error {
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

func (s *storage) Exists(ctx context.Context, path string) bool {
	_, err := s.Stat(ctx, path)
	return err == nil
}

func (s *storage) List(_ context.Context, path string, recursive bool) (paths []string, err error) {
	prefix := ""
	if path = strings.Trim(path, "/"); path != "" {
		prefix = path + "/"
	}
	for _, f := range s.files() {
		rest, below := strings.CutPrefix(f.Path, prefix)
		if !below {
			continue
		}
		if !recursive {
			rest, _, _ = strings.Cut(rest, "/")
		}
		paths = append(paths, prefix+rest)
	}
	if paths == nil {
		return nil, fs.ErrNotExist
	}
	return slices.Compact(paths), nil
}

func (s *storage) Stat(ctx context.Context, path string) (certmagic.KeyInfo, error) {
	if data, err := s.Load(ctx, path); err == nil {
		f, _ := s.file(path)
		return certmagic.KeyInfo{Key: path, Modified: f.Time, Size: int64(len(data)), IsTerminal: true}, nil
	}
	_, err := s.List(ctx, path, true)
	return certmagic.KeyInfo{Key: path}, err
}
