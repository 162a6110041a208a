package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit"
	"sluice/limiter/journal/journaltest"
)

// quick is a segment that does not sync.
type quick struct{ *os.File }

func (quick) Sync() error { return nil }

func createQuick(path string) (File, error) {
	f, err := create(path)
	if err != nil {
		return nil, err
	}
	return quick{f.(*os.File)}, nil
}

// rig is a running journal. Its checkpoint is the map last. Tests run it in simulated time, which stands still
// during a write, because a busy disk can take longer than Patience.
type rig struct {
	*Journal
	t    testing.TB
	log  bytes.Buffer
	stop func() error

	mu   sync.Mutex
	last map[byte]byte
}

func start(t testing.TB, dir string, create func(string) (File, error)) *rig {
	t.Helper()
	r := &rig{t: t, last: make(map[byte]byte)}
	r.Journal = New(Options{
		Dir: dir, Head: func() []byte { return []byte("head") }, Create: create,
		Logger: slog.New(slog.NewTextHandler(&r.log, nil)),
		Checkpoint: func(from int) (int, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			for k, v := range r.last {
				r.Append(func(b []byte, _ bool, _ uint32) []byte { return append(b, k, v) })
			}
			return -1, nil
		},
	})
	if err := r.Replay(func(first bool, content []byte) error {
		if first {
			if string(content) != "head" {
				return fmt.Errorf("head %q", content)
			}
			return nil
		}
		for i := 0; i+1 < len(content); i += 2 {
			r.last[content[i]] = content[i+1]
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	r.stop = sync.OnceValue(func() error { cancel(); return <-done })
	t.Cleanup(func() { _ = r.stop() })
	if err := r.Begin(ctx); err != nil {
		t.Fatal(err)
	}
	return r
}

// set appends a record, and does not wait for the disk.
func (r *rig) set(k, v byte) *Batch {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last[k] = v
	return r.Append(func(b []byte, _ bool, _ uint32) []byte { return append(b, k, v) })
}

func TestInvariant1_WhatIsDoneIsReadBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := start(t, dir, nil)
		for i := range 50 {
			b := r.set(byte(i%7), byte(i))
			r.Wait(b)
			if i%10 != 0 {
				continue
			}
			next := start(t, journaltest.Crash(t, dir), nil)
			if got := next.last[byte(i%7)]; got != byte(i) {
				t.Fatalf("%d was done, %d is there", i, got)
			}
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		list, err := segments(dir)
		if err != nil || len(list) != 1 {
			t.Errorf("segments %v, %v after a stop, want one", list, err)
		}
		if next := start(t, dir, nil); next.last[0] != 49 {
			t.Errorf("after a stop: %v", next.last)
		}
	})
}

func TestManyAppendersShareASync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, t.TempDir(), nil)
		var wg sync.WaitGroup
		for i := range 32 {
			wg.Go(func() {
				for j := range 20 {
					r.Wait(r.set(byte(i), byte(j)))
				}
			})
		}
		wg.Wait()
		if s := r.Stats(); !s.Active || s.Syncs == 0 || s.Syncs > 320 {
			t.Errorf("%d syncs for 640 records: %+v", s.Syncs, s)
		}
	})
}

// A segment is cut at every byte. What is read must be a prefix of what was written.
func TestInvariant4_TornTail(t *testing.T) {
	whole := []byte(magic)
	for i := range 4 {
		frame := append(make([]byte, frameHead), bytes.Repeat([]byte{byte('a' + i)}, 5+i)...)
		seal(frame)
		whole = append(whole, frame...)
	}
	for cut := range len(whole) + 1 {
		for _, tail := range [][]byte{nil, make([]byte, 64)} {
			n := 0
			err := scan(append(bytes.Clone(whole[:cut]), tail...), func(_ bool, content []byte) error {
				if content[0] != byte('a'+n) || len(content) != 5+n {
					return fmt.Errorf("frame %d is %q", n, content)
				}
				n++
				return nil
			})
			if cut < len(magic) && tail != nil {
				continue // this is not a segment
			}
			if err != nil && !errors.Is(err, errTorn) {
				t.Fatalf("cut at %d with %d zeros: %v", cut, len(tail), err)
			}
			if cut == len(whole) && n != 4 {
				t.Fatalf("%d frames of 4", n)
			}
		}
	}
}

func TestDamageIsNotTakenForATornTail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := start(t, dir, nil)
		for i := range 4 {
			r.Wait(r.set(1, byte(i)))
		}
		copied := journaltest.Crash(t, dir)
		path := segmentPath(copied, 1)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text[len(magic)+frameHead+len("head")+frameHead] ^= 1 // the first record
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		err = New(Options{Dir: copied}).Replay(func(bool, []byte) error { return nil })
		if err == nil || !strings.Contains(err.Error(), "damaged at byte 27") || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v", err)
		}
	})
}

func TestInvariant3_SizeIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := start(t, dir, createQuick)
		most := int64(0)
		for i := range 400 {
			b := r.Append(func(b []byte, _ bool, _ uint32) []byte {
				for range 32 << 10 {
					b = append(b, 1, byte(i))
				}
				return b
			})
			r.mu.Lock()
			r.last[1] = byte(i)
			r.mu.Unlock()
			r.Wait(b)
			size := int64(0)
			files, err := filepath.Glob(filepath.Join(dir, "*"+suffix))
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range files {
				if info, err := os.Stat(f); err == nil {
					size += info.Size()
				}
			}
			most = max(most, size)
		}
		if most > 3<<20 {
			t.Errorf("%d bytes on disk for 25 MB of records", most)
		}
		if got := start(t, journaltest.Crash(t, dir), nil).last[1]; got != byte(399%256) {
			t.Errorf("%d is there, 399 was done", got)
		}
	})
}

// The disk is full for a while.
func TestAFullDiskIsSaidAndHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var mu sync.Mutex
		full := true
		r := start(t, dir, func(path string) (File, error) {
			mu.Lock()
			defer mu.Unlock()
			if full {
				return os.OpenFile("/dev/full", os.O_WRONLY, 0)
			}
			return create(path)
		})
		if s := r.Stats(); s.Active || !errors.Is(s.Err, syscall.ENOSPC) || s.Since.IsZero() {
			t.Fatalf("with a full disk: %+v", s)
		}
		if b := r.set(1, 7); b != nil {
			t.Error("the journal accepted a record that it cannot write")
		}
		mu.Lock()
		full = false
		mu.Unlock()
		testkit.Await(t, "the journal is active again", func() bool { return r.Stats().Active })
		r.Wait(r.set(2, 8)) // in or after the checkpoint
		if next := start(t, journaltest.Crash(t, dir), nil); next.last[1] != 7 || next.last[2] != 8 {
			t.Errorf("once active again: %v", next.last)
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		log := r.log.String()
		if strings.Count(log, "not kept on disk") != 1 || strings.Count(log, "kept on disk again") != 1 {
			t.Errorf("log:\n%s", log)
		}
	})
}

// failing is a segment whose write fails after some successful ones, as when a disk becomes full.
type failing struct {
	quick
	left int
}

func (f *failing) Write(b []byte) (int, error) {
	if f.left--; f.left < 0 {
		n, _ := f.quick.Write(b[:len(b)/2])
		return n, syscall.ENOSPC
	}
	return f.quick.Write(b)
}

func TestAFailedWriteLetsEverybodyGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		first := true
		r := start(t, dir, func(path string) (File, error) {
			f, err := create(path)
			if err != nil || !first {
				return f, err
			}
			first = false
			return &failing{quick{f.(*os.File)}, 3}, nil
		})
		for i := range 5 {
			if b := r.set(1, byte(i)); b != nil {
				r.Wait(b)
			}
		}
		testkit.Await(t, "the journal fails and is active again", func() bool {
			s := r.Stats()
			return s.Active && s.Failures > 0
		})
		r.Wait(r.set(2, 1))
		if got := start(t, journaltest.Crash(t, dir), nil).last[1]; got != 4 {
			t.Errorf("%d is there, 4 was the last", got)
		}
	})
}

// stuck is a segment whose sync does not return while the gate is closed.
type stuck struct {
	quick
	gate chan struct{}
}

func (s stuck) Sync() error { <-s.gate; return nil }

func TestAStuckDiskIsGivenUp(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		gate := make(chan struct{}, 1)
		gate <- struct{}{} // for the head
		first := true
		r := start(t, dir, func(path string) (File, error) {
			f, err := create(path)
			if err != nil || !first {
				return quick{f.(*os.File)}, err
			}
			first = false
			return stuck{quick{f.(*os.File)}, gate}, nil
		})
		began := time.Now()
		b := r.set(1, 1)
		r.Wait(b)
		if d := time.Since(began); d != Patience {
			t.Errorf("waited for %v", d)
		}
		if s := r.Stats(); s.Active || s.Err == nil {
			t.Errorf("stats %+v", s)
		}
		close(gate)
		synctest.Sleep(2 * retryBackoff.Min)
		if s := r.Stats(); !s.Active || s.Err != nil {
			t.Errorf("the journal stays inactive: %+v", s)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestOneProcessWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := start(t, dir, nil)
		if err := New(Options{Dir: dir}).Replay(nil); !errors.Is(err, ErrInUse) {
			t.Fatalf("got %v", err)
		}
		if err := r.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		next := start(t, dir, nil) // like the successor of an upgrade
		next.Wait(next.set(3, 3))
		if err := next.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := r.Begin(t.Context()); err != nil { // the successor has failed, and this process goes on
			t.Fatal(err)
		}
		if !r.Stats().Active {
			t.Errorf("stats %+v", r.Stats())
		}
	})
}

func FuzzScan(f *testing.F) {
	frame := append(make([]byte, frameHead), "content"...)
	seal(frame)
	f.Add(append([]byte(magic), frame...))
	f.Add(append(append([]byte(magic), frame...), frame[:9]...))
	f.Add([]byte(magic))
	f.Add([]byte("sluice"))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, text []byte) {
		var all []byte
		err := scan(text, func(_ bool, content []byte) error {
			frame := append(make([]byte, frameHead), content...)
			seal(frame)
			all = append(all, frame...)
			return nil
		})
		if len(all) > 0 && !bytes.HasPrefix(text, append([]byte(magic), all...)) {
			t.Fatalf("frames that are not there: %q", all)
		}
		if err == nil && len(text) != len(magic)+len(all) {
			t.Fatalf("no error, and %d bytes of %d were read", len(all), len(text))
		}
	})
}

func BenchmarkAppendAndSync(b *testing.B) {
	r := start(b, b.TempDir(), nil)
	b.ReportAllocs()
	for range b.N {
		r.Wait(r.set(1, 1))
	}
}

// outgrow appends so much that the segment is due to be replaced.
func outgrow(b []byte, _ bool, _ uint32) []byte { return append(b, make([]byte, 2*slackBytes)...) }

func TestASegmentThatCannotBeReplacedIsTriedAfterAPause(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const failures = 50
		var tries atomic.Int32
		r := start(t, dir, func(path string) (File, error) {
			if n := tries.Add(1); n > 1 && n <= 1+failures {
				return nil, syscall.ENOSPC
			}
			return createQuick(path)
		})
		time.Sleep(time.Millisecond) // for the checkpoint
		r.Wait(r.Append(outgrow))
		synctest.Wait()
		if n := r.Stats().Failures; n != 1 {
			t.Errorf("%d failures before any time has passed, want 1", n)
		}
		time.Sleep(failures * retryBackoff.Max)
		if s := r.Stats(); !s.Active {
			t.Errorf("the journal stays inactive: %+v", s)
		}
	})
}

func TestAClosedJournalBeginsNoSegment(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := start(t, dir, createQuick)
		time.Sleep(time.Millisecond) // for the checkpoint
		// What Close does when its write is the one that fills the segment.
		if err := r.do(t.Context(), func() { r.Append(outgrow); r.commit(); r.release() }); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		lock, err := lockDir(dir)
		if err != nil {
			t.Fatalf("the successor cannot go on: %v", err)
		}
		lock.Close()
	})
}
