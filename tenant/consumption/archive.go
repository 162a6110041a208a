package consumption

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/internal/must"
)

const (
	// keepArchive is how long a node can repair a restore. It covers weekly backups.
	keepArchive = 7 * 24 * time.Hour
	// maxArchiveBytes limits the archive, which then covers less time.
	maxArchiveBytes = 1 << 30
	// A file of the archive takes entries for so long, and until it has this size.
	segmentTime  = time.Hour
	segmentBytes = 4 << 20
)

// journalSuffix ends the writer of the records of the journal, which are numbered like batches.
const journalSuffix = "-journal"

// archive keeps the batches that the processes of a data directory have written to the database, to write them again
// after a restore. Each process appends to files of its own, and reads those of all. It is safe for concurrent use.
type archive struct {
	dir   string
	place string // a hash of the database's URL

	mu       sync.Mutex          // guards the fields below
	database string              // its id
	open     map[string]*segment // by writer: the file to which this process appends
	own      map[string]head     // by writer: the last batch that this process has kept, also if the disk has failed
	scanned  map[string]scan     // by name: the last files of the other writers
}

// entry is a line of a file: a batch, a record of the journal, or the end of a writer.
type entry struct {
	Number  int64  `json:"number,omitempty"`
	Began   int64  `json:"began"` // when the writer has, in Unix seconds
	Through int64  `json:"through"`
	Node    string `json:"node,omitempty"`
	State   string `json:"state,omitempty"` // of the writer, at its end
	Data    []byte `json:"data,omitempty"`
}

// head is how far a writer has come.
type head struct {
	number int64 // of its last entry with data
	last   entry // without data
}

func (h *head) advance(e entry) {
	h.number = max(h.number, e.Number)
	h.last = e
	h.last.Data = nil
}

type scan struct {
	bytes int64
	head  head
}

// segment is a file of the archive. Its name has all fields but bytes.
type segment struct {
	writer, place, database string
	after                   int64 // the number of the last entry before it
	began                   int64 // Unix seconds
	bytes                   int64
}

const segmentLayout = "%s %s %s %d %d"

func (s *segment) name() string {
	fields := fmt.Sprintf(segmentLayout, s.writer, s.place, s.database, s.after, s.began)
	return strings.ReplaceAll(fields, " ", ".") + ".jsonl"
}

func parseSegment(name string) (s segment, ok bool) {
	fields := strings.ReplaceAll(name, ".", " ")
	_, err := fmt.Sscanf(fields, segmentLayout, &s.writer, &s.place, &s.database, &s.after, &s.began)
	return s, err == nil && s.name() == name
}

func newArchive(dir, databaseURL string) *archive {
	if u, err := url.Parse(databaseURL); err == nil {
		databaseURL = u.Redacted()
	}
	hash := sha256.Sum256([]byte(databaseURL))
	return &archive{
		dir: dir, place: fmt.Sprintf("%x", hash[:8]), database: "unknown",
		open: map[string]*segment{}, own: map[string]head{}, scanned: map[string]scan{},
	}
}

// use sets the id of the database. The archive ignores files that were written for another database at another URL:
// sluice cluster database copy brings that usage.
func (a *archive) use(database string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.database = cmp.Or(database, a.database) // there is none in the middle of a restore
}

// keep appends an entry of a writer whose spool this process has locked. An entry of the journal gets the next number,
// and is on the disk when keep returns.
func (a *archive) keep(writer string, e entry, now time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.own[writer]
	e.Began = cmp.Or(h.last.Began, e.Began, e.Through)
	isJournal := strings.HasSuffix(writer, journalSuffix)
	if isJournal {
		e.Number = h.number + 1
	}
	s := a.open[writer]
	if s == nil || s.bytes >= segmentBytes || now.Sub(time.Unix(s.began, 0)).Abs() >= segmentTime {
		s = &segment{writer: writer, place: a.place, database: a.database, after: h.number, began: now.Unix()}
		a.open[writer] = s
	}
	h.advance(e)
	a.own[writer] = h
	line := append(must.JSON(e), '\n')
	if s.bytes == 0 {
		line = append([]byte{'\n'}, line...) // the file may exist, and end in a torn line
	}
	s.bytes += int64(len(line))
	err := a.appendTo(s.name(), line, isJournal)
	if err != nil {
		delete(a.open, writer)
	}
	return err
}

func (a *archive) appendTo(name string, line []byte, synced bool) error {
	if err := os.MkdirAll(a.dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(a.dir, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(line)
	if err == nil && synced {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// adopt lets this process continue the writer of one that has ended.
func (a *archive) adopt(writer string) error {
	writers, err := a.writers()
	if k := writers[writer]; k != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.own[writer] = k.head
	}
	return err
}

// leave undoes adopt.
func (a *archive) leave(writer string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.own, writer)
	delete(a.open, writer)
}

// confirmed returns the number of the last entry of a writer of this process.
func (a *archive) confirmed(writer string) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.own[writer].number
}

// segments returns all files, those of each writer in their order. It has none while the directory cannot be read.
func (a *archive) segments() (all []segment) {
	entries, _ := os.ReadDir(a.dir) // keep reports a disk that fails
	for _, file := range entries {
		if s, ok := parseSegment(file.Name()); ok {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(x, y segment) int {
		return cmp.Or(cmp.Compare(x.after, y.after), cmp.Compare(x.began, y.began))
	})
	return all
}

// kept has a writer's entries in the archive.
type kept struct {
	head
	segments []segment
}

// writers returns the writers of this database.
func (a *archive) writers() (map[string]*kept, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	writers := map[string]*kept{}
	for writer, h := range a.own {
		writers[writer] = &kept{head: h}
	}
	for _, s := range a.segments() {
		if s.place != a.place && s.database != a.database {
			continue
		}
		writers[s.writer] = cmp.Or(writers[s.writer], new(kept))
		writers[s.writer].segments = append(writers[s.writer].segments, s)
	}
	scanned := map[string]scan{}
	for writer, k := range writers {
		if _, isOwn := a.own[writer]; isOwn {
			continue
		}
		last := &k.segments[len(k.segments)-1]
		found, err := a.scanLocked(last)
		if err != nil {
			return nil, err
		}
		scanned[last.name()] = found
		k.head = found.head
	}
	a.scanned = scanned
	return writers, nil
}

// scanLocked returns how far a file goes. It reads it only if its size has changed.
func (a *archive) scanLocked(s *segment) (scan, error) {
	found := scan{head: head{number: s.after}}
	if info, err := os.Stat(filepath.Join(a.dir, s.name())); err == nil {
		found.bytes = info.Size()
	}
	if was, ok := a.scanned[s.name()]; ok && was.bytes == found.bytes {
		return was, nil
	}
	err := a.read(s, func(e entry) error {
		found.head.advance(e)
		return nil
	})
	return found, err
}

// read calls each with the entries of a file, until it fails. It skips damaged and missing entries.
func (a *archive) read(s *segment, each func(entry) error) error {
	f, err := os.Open(filepath.Join(a.dir, s.name()))
	if isPermanent(err) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewReader(f)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) || isPermanent(err) {
			return nil
		}
		if err != nil {
			return err
		}
		var e entry
		if json.Unmarshal(line, &e) != nil {
			continue
		}
		if err := each(e); err != nil {
			return err
		}
	}
}

// prune deletes the oldest files while the archive is too large. For its age it deletes only one file, so that a wrong
// clock does little harm. The journal outlasts the batches that it has billed.
func (a *archive) prune(now time.Time) {
	age := func(s segment) time.Duration {
		began := time.Unix(s.began, 0)
		if strings.HasSuffix(s.writer, journalSuffix) {
			began = began.Add(2 * segmentTime)
		}
		return now.Sub(began)
	}
	all := a.segments()
	var bytes int64
	for i := range all {
		if info, err := os.Stat(filepath.Join(a.dir, all[i].name())); err == nil {
			all[i].bytes = info.Size()
			bytes += info.Size()
		}
	}
	slices.SortStableFunc(all, func(x, y segment) int { return cmp.Compare(age(y), age(x)) })
	for i, s := range all {
		tooOld := i == 0 && age(s) > keepArchive+segmentTime
		if !tooOld && bytes <= maxArchiveBytes {
			return
		}
		_ = os.Remove(filepath.Join(a.dir, s.name())) // the next call tries again
		bytes -= s.bytes
	}
}
