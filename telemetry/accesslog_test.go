package telemetry

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit/race"
	"sluice/telemetry/redact"
)

// memory is an output that a test can block or make fail.
type memory struct {
	mu     sync.Mutex
	lines  bytes.Buffer
	writes int
	err    error
	gate   chan struct{} // when set, each write waits for a value
}

func (m *memory) write(lines []byte) (int, error) {
	if m.gate != nil {
		<-m.gate
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		return 0, m.err
	}
	m.writes++
	return m.lines.Write(lines)
}
func (m *memory) idle() error               { return nil }
func (m *memory) sweep(ctx context.Context) { <-ctx.Done() }
func (m *memory) close() error              { return nil }

func (m *memory) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return bytes.Count(m.lines.Bytes(), []byte{'\n'})
}

// run starts a and returns a function that stops it and waits.
func run(t *testing.T, a *AccessLog) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }()
	var once sync.Once
	stop = func() {
		once.Do(func() {
			cancel()
			if err := <-done; err != nil {
				t.Errorf("Run: %v", err)
			}
		})
	}
	t.Cleanup(stop)
	return stop
}

func TestLinesAreWrittenWithinAFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &memory{}
		a := newAccessLog(StreamOptions{}, out)
		run(t, a)
		a.Write(fullRecord())
		synctest.Wait()
		if n := out.count(); n != 0 {
			t.Errorf("%d lines at once, want them batched", n)
		}
		synctest.Sleep(flushEvery)
		if n := out.count(); n != 1 {
			t.Errorf("%d lines after a flush, want 1", n)
		}
	})
}

func TestFlushWritesAllLinesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &memory{}
		a := newAccessLog(StreamOptions{}, out)
		run(t, a)
		began, want := time.Now(), 0
		// With twice as many batches, a slow output would count as behind, and the flush would not wait for it.
		manyBatches := a.maxBacklog / 32 * batchSize / len(a.Line(fullRecord()))
		for _, lines := range []int{0, 1, manyBatches} {
			for range lines {
				a.Write(fullRecord())
			}
			a.WritePriority([]byte("{}"))
			want += lines + 1
			<-a.Flush()
			if got := out.count(); got != want || time.Since(began) > 0 {
				t.Errorf("%d lines after %v, want %d at once", got, time.Since(began), want)
			}
		}
	})
}

func TestFlushesNeitherWaitNorCostLinesWhileTheDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &memory{gate: make(chan struct{})}
		a := newAccessLog(StreamOptions{}, out)
		stop := run(t, a)
		lines := 2 * cap(a.free) // more than there are batches
		for range lines {
			a.Write(fullRecord())
			a.Flush()
			synctest.Wait()
		}
		close(out.gate)
		stop()
		if got := out.count(); got != lines {
			t.Errorf("%d lines, want %d", got, lines)
		}
	})
}

func TestAFlushJoinsTheShardsThatFitOneBatch(t *testing.T) {
	for _, c := range []struct{ bytesPerShard, writes int }{{100, 1}, {batchSize/2 + 1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			out := &memory{}
			a := newAccessLog(StreamOptions{}, out)
			run(t, a)
			want := ""
			for i, letter := range []string{"a", "b"} {
				line := strings.Repeat(letter, c.bytesPerShard-1) + "\n"
				a.shards[i].mu.Lock()
				a.end(i, append(a.batchLocked(&a.shards[i]), line...))
				want += line
			}
			synctest.Sleep(flushEvery)
			if out.writes != c.writes || out.lines.String() != want {
				t.Errorf("%+v: %d writes of %d bytes, want both lines in order", c, out.writes, out.lines.Len())
			}
			if len(a.free) != 2 {
				t.Errorf("%+v: %d batches are free again, want 2", c, len(a.free))
			}
		})
	}
}

// Invariant 3: accepted lines are written whole when Run returns.
func TestStopLosesNothing(t *testing.T) {
	out := &memory{}
	a := newAccessLog(StreamOptions{}, out)
	stop := run(t, a)
	const writers, each = 8, 2000
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			r := fullRecord()
			for i := range each {
				r.RequestID = fmt.Sprintf("%d-%d", w, i)
				a.Write(r)
			}
		})
	}
	wg.Wait()
	stop()
	if n := a.Dropped(); n != 0 {
		t.Fatalf("%d lines dropped", n)
	}
	seen := make(map[string]bool)
	for line := range bytes.Lines(out.lines.Bytes()) {
		var v struct {
			RequestID string `json:"request_id"`
		}
		if err := json.Unmarshal(line, &v); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		seen[v.RequestID] = true
	}
	if len(seen) != writers*each {
		t.Errorf("%d different lines, want %d", len(seen), writers*each)
	}

	a.Write(fullRecord())
	if n := a.Dropped(); n != 1 {
		t.Errorf("a line after the end: %d dropped, want 1", n)
	}
}

// Invariant 1: a disk that hangs costs lines, not requests, and every line is
// either written or counted.
func TestSlowDiskDropsAndCounts(t *testing.T) {
	out := &memory{gate: make(chan struct{})}
	a := newAccessLog(StreamOptions{Buffer: 4 * batchSize}, out)
	stop := run(t, a)
	const total = 5000 // some 3 MB into 256 KiB of buffers
	for range total {
		a.Write(fullRecord())
	}
	if a.Dropped() == 0 {
		t.Fatal("nothing dropped although the disk hangs")
	}
	close(out.gate)
	stop()
	if got := out.count() + int(a.Dropped()); got != total {
		t.Errorf("written and dropped: %d, want %d", got, total)
	}
	if out.count() < 4*batchSize/MaxLine {
		t.Errorf("only %d lines written", out.count())
	}
}

func TestBatchesComeBackAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &memory{}
		a := newAccessLog(StreamOptions{Buffer: 2 * batchSize}, out)
		run(t, a)
		for range 20 { // far more than the buffers hold at once
			for range 50 {
				a.Write(fullRecord())
			}
			synctest.Sleep(flushEvery)
		}
		if n := a.Dropped(); n != 0 || out.count() != 1000 {
			t.Errorf("%d dropped, %d written, want 0 and 1000", n, out.count())
		}
	})
}

func TestBrokenDiskCountsAndWarnsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var warnings bytes.Buffer
		out := &memory{err: errors.New("no space left on device")}
		a := newAccessLog(StreamOptions{Logger: NewLogger(LogOptions{}, &warnings)}, out)
		stop := run(t, a)
		for range 5 {
			a.Write(fullRecord())
			synctest.Sleep(flushEvery)
		}
		stop()
		if n := a.Dropped(); n != 5 {
			t.Errorf("%d dropped, want 5", n)
		}
		if n := strings.Count(warnings.String(), "\n"); n != 1 || !strings.Contains(warnings.String(), "no space left") {
			t.Errorf("want one warning with the cause, got %s", warnings.String())
		}
	})
}

func TestOffWritesAndCountsNothing(t *testing.T) {
	a, err := openAccessLog(StreamOptions{File: "off"})
	if err != nil {
		t.Fatal(err)
	}
	run(t, a)
	a.Write(fullRecord())
	if n := a.Dropped(); n != 0 {
		t.Errorf("%d dropped", n)
	}
}

func TestOpenNamesTheFileThatCannotBeWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "missing", "access.log")
	_, err := openAccessLog(StreamOptions{File: path})
	if !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v, want an error that names %s", err, path)
	}
}

func TestWriteAllocatesNothing(t *testing.T) {
	if race.On(t) {
		return // sync.Pool drops items at random under the race detector
	}
	out := &memory{}
	a := NewAccessLog(newStream(StreamOptions{}.withDefaults(), out), "", 0, redact.Default())
	r := fullRecord()
	for range 50 { // until every shard has cached the texts
		a.Write(r)
	}
	if n := testing.AllocsPerRun(50, func() { a.Write(r) }); n != 0 {
		t.Errorf("Write allocates %v times, want 0", n)
	}
}

// cutWriter accepts left bytes, then fails once.
type cutWriter struct {
	bytes.Buffer
	left int
	err  error
}

func (c *cutWriter) Write(p []byte) (int, error) {
	if c.err != nil && len(p) > c.left {
		n, _ := c.Buffer.Write(p[:c.left])
		err := c.err
		c.err = nil
		return n, err
	}
	c.left -= len(p)
	return c.Buffer.Write(p)
}

func (*cutWriter) Close() error { return nil }

func TestALineCutByAnErrorSpoilsNoOther(t *testing.T) {
	w := &cutWriter{left: 7, err: errors.New("full")}
	s := &pipe{w: w, chunk: MaxLine}
	if n, err := s.write([]byte("one\ntwo two\nthree\n")); n != 4 || err == nil {
		t.Errorf("wrote %d, %v; want the 4 bytes of the first line and an error", n, err)
	}
	if _, err := s.write([]byte("four\n")); err != nil {
		t.Fatal(err)
	}
	if got, want := w.String(), "one\ntwo\nfour\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

type pieces [][]byte

func (p *pieces) Write(b []byte) (int, error) {
	*p = append(*p, bytes.Clone(b))
	return len(b), nil
}

func (*pieces) Close() error { return nil }

// Invariant 2, for pipes: no write is larger than PIPE_BUF, and each ends a line.
func TestPipesAreWrittenInWholeLines(t *testing.T) {
	var p pieces
	s := &pipe{w: &p, chunk: MaxLine}
	line := encodeLine(fullRecord())
	all := strings.Repeat(line, 50)
	if n, err := s.write([]byte(all)); n != len(all) || err != nil {
		t.Fatal(n, err)
	}
	for _, piece := range p {
		if len(piece) > MaxLine || piece[len(piece)-1] != '\n' {
			t.Errorf("a write of %d bytes that ends in %q", len(piece), piece[len(piece)-1])
		}
	}
	if got := string(bytes.Join(p, nil)); got != all {
		t.Error("the pieces are not the whole")
	}
}

// brokenStdout is an environment variable that makes this binary run as the process under test below.
const brokenStdout = "TELEMETRY_TEST_BROKEN_STDOUT"

// survived is the exit code of that process when it has lost a line and nothing else; SIGPIPE would have
// ended it.
const survived = 42

func TestABrokenStdoutCostsLinesAndNotTheProcess(t *testing.T) {
	if os.Getenv(brokenStdout) != "" {
		a, err := openAccessLog(StreamOptions{})
		if err != nil {
			t.Fatal(err)
		}
		stop := run(t, a)
		a.Write(fullRecord())
		stop()
		if a.Dropped() == 1 {
			os.Exit(survived)
		}
		os.Exit(1)
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	r.Close() // the reader has gone
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), brokenStdout+"=1")
	cmd.Stdout = w
	var exit *exec.ExitError
	if err := cmd.Run(); !errors.As(err, &exit) || exit.ExitCode() != survived {
		t.Errorf("the process ended by %v, want exit status %d", err, survived)
	}
}

func newAccessLog(o StreamOptions, out output) *AccessLog {
	o.Name = "access"
	return NewAccessLog(newStream(o.withDefaults(), out), "", 0, nil)
}

func openAccessLog(o StreamOptions) (*AccessLog, error) {
	o.Name = "access"
	s, err := OpenStream(o)
	if err != nil {
		return nil, err
	}
	return NewAccessLog(s, "", 0, nil), nil
}

func TestOnlyPassedHealthChecksAreOmitted(t *testing.T) {
	for _, c := range []struct {
		origin, path  string
		status, lines int
	}{
		{"endpoint", "/readyz", 200, 0},
		{"endpoint", "/healthz", 200, 0},
		{"endpoint", "*", 204, 0},
		{"endpoint", "/readyz", 503, 1},
		{"endpoint", "/oauth2/session", 200, 1},
		{"upstream", "/readyz", 200, 1},
	} {
		out := &memory{}
		a := NewAccessLog(newStream(StreamOptions{}.withDefaults(), out), "", 0, nil)
		a.OmitPassedChecks = true
		stop := run(t, a)
		a.Write(&Record{Origin: c.origin, Path: c.path, Status: c.status})
		stop()
		if out.count() != c.lines {
			t.Errorf("%+v: %d lines", c, out.count())
		}
	}
}
