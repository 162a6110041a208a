package export

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// Invariants 1, 2 and 4: a receiver that hangs does not delay Offer. What fits neither in memory nor on disk
// is counted. When the receiver responds again, it gets the waiting lines in order.
func TestAHangingReceiver(t *testing.T) {
	long.Test(t)
	r := newReceiver(t)
	r.hang = make(chan struct{})
	dir := t.TempDir()
	out, stop := start(t, Options{
		Name: "loki", Protocol: NewJSON(HTTPOptions{URL: r.URL}), Timeout: time.Second,
		Buffer: 256 << 10, SpillDir: dir, Spill: 1 << 20,
	})
	offered := 0
	testkit.Await(t, "memory and disk are full, and the receiver is given up for now", func() bool {
		out.Offer(someLines(offered, offered+100))
		offered += 100
		s := out.Stats()
		return s.Dropped > 0 && out.disk.full() && s.Down
	})
	s := out.Stats()
	if s.Spilled < 1<<20 || s.Queued > 256<<10 || s.Sent != 0 {
		t.Errorf("%+v", s)
	}
	r.set(func() { close(r.hang); r.hang = nil })
	testkit.Await(t, "all that was kept arrives", func() bool {
		s := out.Stats()
		return s.Sent+s.Dropped == uint64(offered) && s.Spilled == 0
	})
	out.Offer(someLines(offered, offered+1)) // new lines arrive as well
	offered++
	stop()
	last := -1
	for l := range bytes.Lines(r.all()) {
		var v struct {
			ID string `json:"request_id"`
		}
		if err := json.Unmarshal(l, &v); err != nil {
			t.Fatal(err)
		}
		n, err := strconv.Atoi(strings.TrimPrefix(v.ID, "r-"))
		if err != nil || n <= last {
			t.Fatalf("line %d after %d", n, last)
		}
		last = n
	}
	if last != offered-1 {
		t.Errorf("the last line is %d, want %d", last, offered-1)
	}
	if s := out.Stats(); s.Down || s.Sent+s.Dropped != uint64(offered) {
		t.Errorf("%+v of %d", s, offered)
	}
}

func TestAReceiverThatIsGoneAndComesBack(t *testing.T) {
	long.Test(t)
	address := testkit.FreeAddr(t)
	out, stop := start(t, Options{Protocol: NewJSON(HTTPOptions{URL: "http://" + address})})
	out.Offer(someLines(0, 10))
	testkit.Await(t, "it is noticed", func() bool { return out.Stats().Down })
	out.Offer(someLines(10, 20))
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var got []byte
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		b, _ := io.ReadAll(q.Body)
		mu.Lock()
		defer mu.Unlock()
		got = append(got, b...)
	})}
	go server.Serve(l)
	defer server.Close()
	testkit.Await(t, "all lines arrive", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return bytes.Equal(got, someLines(0, 20))
	})
	stop()
	if s := out.Stats(); s.Down || s.Dropped != 0 || s.Sent != 20 {
		t.Errorf("%+v", s)
	}
}

// Invariant 2: the next process delivers the lines that this one could not deliver.
func TestLinesSurviveTheProcess(t *testing.T) {
	long.Test(t)
	r := newReceiver(t)
	r.status = 503
	dir := t.TempDir()
	o := Options{Protocol: NewJSON(HTTPOptions{URL: r.URL}), SpillDir: dir, Spill: 10 << 20, Timeout: time.Second}
	first, stop := start(t, o)
	first.Offer(someLines(0, 500))
	testkit.Await(t, "the receiver refuses", func() bool { return first.Stats().Down })
	stop()
	if s := first.Stats(); s.Dropped != 0 || s.Sent != 0 {
		t.Errorf("%+v", s)
	}
	made, err := os.ReadDir(dir)
	if err != nil || len(made) != 1 {
		t.Fatal(made, err)
	}
	// Make the directory look older, as a new one is left to its owner.
	if err := os.Rename(filepath.Join(dir, made[0].Name()), filepath.Join(dir, "1000-1")); err != nil {
		t.Fatal(err)
	}
	r.set(func() { r.status = 0 })
	second, stop := start(t, o)
	second.Offer(someLines(500, 600))
	testkit.Await(t, "both processes' lines arrive", func() bool { return second.Stats().Sent == 600 })
	stop()
	if !bytes.Equal(r.all(), someLines(0, 600)) {
		t.Error("not the lines that were offered, in their order")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left on disk: %v %v", left, err)
	}
}

func TestTwoProcessesDoNotShareADirectory(t *testing.T) {
	dir := t.TempDir()
	a, err := openSpill(dir, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.append(someLines(0, 10)); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(a.disk.Dir(), filepath.Join(dir, "1000-1")); err != nil {
		t.Fatal(err)
	}
	b, err := openSpill(dir, 1<<20) // a still holds its lock
	if err != nil {
		t.Fatal(err)
	}
	if b.size() != 0 {
		t.Error("took over lines although their owner still runs")
	}
	_ = a.disk.Close()
	if err := b.adoptOrphans(); err != nil || b.size() != int64(len(someLines(0, 10))) {
		t.Errorf("%d bytes, %v", b.size(), err)
	}
	if err := b.close(); err != nil {
		t.Error(err)
	}
}

func TestRefusedLinesAreDroppedAndCounted(t *testing.T) {
	long.Test(t)
	r := newReceiver(t)
	r.status = 400
	out, stop := start(t, Options{Protocol: NewJSON(HTTPOptions{URL: r.URL})})
	out.Offer(someLines(0, 7))
	testkit.Await(t, "the lines are given up", func() bool { return out.Stats().Dropped == 7 })
	r.set(func() { r.status = 0 })
	out.Offer(someLines(7, 9))
	stop()
	if s := out.Stats(); s.Sent != 2 || s.Down {
		t.Errorf("%+v", s)
	}
}

// When the disk is full, only the lines that would go there are lost.
func TestAFullSpillDisk(t *testing.T) {
	s, err := openSpill(t.TempDir(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.append(someLines(0, 1)); err != nil {
		t.Fatal(err)
	}
	path := s.files[0].path
	_ = s.open.Close()
	if s.open, err = os.Open(path); err != nil { // cannot be written
		t.Fatal(err)
	}
	if err := s.append(someLines(1, 2)); err == nil {
		t.Error("no error")
	}
	lines, done, err := s.head(1 << 20)
	if string(lines) != string(someLines(0, 1)) || err != nil {
		t.Fatalf("%q %v", lines, err)
	}
	done()
	if err := s.close(); err != nil && !errors.Is(err, os.ErrClosed) {
		t.Error(err)
	}
}

func TestStdoutThatNobodyReads(t *testing.T) {
	long.Test(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	out, stop := start(t, Options{Protocol: &stdout{f: w}, Timeout: 50 * time.Millisecond, Buffer: 200 << 10})
	testkit.Await(t, "the pipe is full", func() bool {
		out.Offer(someLines(0, 100))
		return out.Stats().Down && out.Stats().Dropped > 0
	})
	r.Close()
	stop()
}

// After a time-out, a write is still in flight. The next call may have more lines after the same ones.
func TestStdoutThatWasSlowGetsWhatCameSince(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	out := &stdout{f: w}
	first := someLines(0, 3000) // more than a pipe holds
	more := append(bytes.Clone(first), someLines(3000, 3100)...)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := out.Deliver(ctx, first); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("Deliver to nobody: %v", err)
	}
	got := make(chan []byte, 1)
	go func() {
		all, _ := io.ReadAll(r)
		got <- all
	}()
	if err := out.Deliver(t.Context(), more); err != nil {
		t.Fatal(err)
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	if all := <-got; !bytes.Equal(all, more) {
		t.Errorf("%d lines arrived, want %d", countLines(all), countLines(more))
	}
}

func TestAFileThatCannotBeRemovedHoldsUpNothing(t *testing.T) {
	s, err := openSpill(t.TempDir(), 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	for i := range 2 {
		if err := s.append(someLines(i, i+1)); err != nil {
			t.Fatal(err)
		}
		if err := s.closeOpenLocked(); err != nil {
			t.Fatal(err)
		}
	}
	_, done, err := s.head(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	done()
	first := s.files[0].path
	// os.Remove refuses a directory that is not empty.
	if err := errors.Join(os.Remove(first), os.MkdirAll(filepath.Join(first, "x"), 0o755)); err != nil {
		t.Fatal(err)
	}
	if lines, _, err := s.head(1 << 20); err == nil || !bytes.Equal(lines, someLines(1, 2)) {
		t.Errorf("head: %q, %v; want the second file's lines, and the error", lines, err)
	}
}

func TestAFullBufferTakesPriorityLines(t *testing.T) {
	out, err := Open(Options{Buffer: len(someLines(0, 10))})
	if err != nil {
		t.Fatal(err)
	}
	out.Offer(someLines(0, 10))
	out.Offer(someLines(20, 21))
	out.OfferPriority(someLines(10, 11))
	if got, want := out.queue.take(maxDelivery), someLines(0, 11); !bytes.Equal(got, want) {
		t.Errorf("the queue has %s, want %s", got, want)
	}
}
