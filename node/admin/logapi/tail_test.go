package logapi

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
)

// written is a node whose log is in a file, and that can stop responding.
type written struct {
	name, file string
	silent     atomic.Bool
}

func (w *written) node() Node { return Node{w.name, w.Search, w.Tail} }

func (w *written) Search(ctx context.Context, q Query) (*Slice, error) {
	return SearchSlice(ctx, Source{File: w.file}, q)
}

func (w *written) Tail(_ context.Context, q TailQuery) (*TailSlice, error) {
	if w.silent.Load() {
		return nil, errors.New("no answer")
	}
	return ReadTail(Source{File: w.file, GeoIP: where}, q)
}

func (w *written) add(t *testing.T, lines ...string) {
	t.Helper()
	f, err := os.OpenFile(w.file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, l := range lines {
		fmt.Fprintln(f, l)
	}
}

func TestTheLogsOfAllNodesAreFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		line := func(second int, id string) string {
			return fmt.Sprintf(`{"time":"2026-03-01T03:00:%02d.000Z","request_id":%q,"status":500}`, second, id)
		}
		a := &written{name: "gw-1", file: filepath.Join(t.TempDir(), "access.log")}
		b := &written{name: "gw-2", file: filepath.Join(t.TempDir(), "access.log")}
		var nodes atomic.Pointer[[]Node]
		nodes.Store(&[]Node{a.node(), b.node()})
		a.add(t, line(0, "before"))
		s := &Group{Nodes: func() []Node { return *nodes.Load() }}
		ctx, cancel := context.WithCancel(t.Context())
		var got []string
		done := make(chan error)
		go func() {
			done <- s.followNodes(ctx, Query{Log: "access", Conditions: url.Values{"status": {"5xx"}}}, 0, func(l []byte) bool {
				got = append(got, string(l))
				return true
			})
		}()
		step := func(do func()) { time.Sleep(tailInterval * 3 / 2); do() }
		step(func() { b.add(t, line(2, "second"), `{"status":200}`); a.add(t, line(1, "first")) })
		step(func() { b.silent.Store(true) })
		step(func() { b.add(t, line(3, "fourth")); a.add(t, line(4, "third")) })
		step(func() { b.silent.Store(false) })
		time.Sleep(tailRetry + tailInterval)
		step(func() { // a new node
			c := &written{name: "gw-3", file: filepath.Join(t.TempDir(), "access.log")}
			nodes.Store(&[]Node{a.node(), b.node(), c.node()})
			time.Sleep(tailInterval * 2)
			c.add(t, line(5, "fifth"))
		})
		step(cancel)
		if err := <-done; err != nil {
			t.Error(err)
		}
		want := []string{line(1, "first"), line(2, "second"), line(4, "third"), line(3, "fourth"), line(5, "fifth")}
		if !slices.Equal(got, want) {
			t.Errorf("followed %q\nwant %q", got, want)
		}
	})
}

// TestEachLineIsFollowedOnce writes lines at every step between the past lines and the new ones.
func TestEachLineIsFollowedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var want []string
		w := &written{name: "gw-1", file: filepath.Join(t.TempDir(), "access.log")}
		write := func(id string) {
			want = append(want, fmt.Sprintf(`{"time":"2026-03-01T03:00:%02d.000Z","request_id":%q}`, len(want), id))
			w.add(t, want[len(want)-1])
		}
		write("past")
		node := w.node()
		node.Search = func(ctx context.Context, q Query) (*Slice, error) {
			write("before the search")
			defer write("after the search")
			return w.Search(ctx, q)
		}
		g := &Group{Nodes: func() []Node { return []Node{node} }}
		ctx, cancel := context.WithTimeout(t.Context(), 3*tailInterval)
		defer cancel()
		var got []string
		err := g.followNodes(ctx, Query{Log: "access", Conditions: url.Values{}}, 10, func(line []byte) bool {
			if len(got) == 0 {
				write("while the past lines are sent")
			}
			got = append(got, string(line))
			return true
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("followed %q, %v\nwant %q", got, err, want)
		}
	})
}

func TestASlowNodeIsFollowedOnceItHasAnsweredTheSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const line = `{"time":"2026-03-01T03:00:00.000Z"}`
		w := &written{name: "gw-1", file: filepath.Join(t.TempDir(), "access.log")}
		w.silent.Store(true)
		node := w.node()
		node.Search = func(ctx context.Context, q Query) (*Slice, error) {
			w.silent.Store(false)
			return w.Search(ctx, q)
		}
		g := &Group{Nodes: func() []Node { return []Node{node} }}
		ctx, cancel := context.WithTimeout(t.Context(), 2*tailRetry)
		defer cancel()
		time.AfterFunc(time.Millisecond, func() { w.add(t, line) })
		var got []string
		err := g.followNodes(ctx, Query{Log: "access", Conditions: url.Values{}}, 10, func(l []byte) bool {
			got = append(got, string(l))
			return true
		})
		if err != nil || !slices.Equal(got, []string{line}) {
			t.Errorf("followed %q, %v; want %s", got, err, line)
		}
	})
}

func TestFollowedLinesAreSelectedByTheirLocation(t *testing.T) {
	for name, value := range map[string]string{"country": "KP", "asn": "64496"} {
		w := &written{file: filepath.Join(t.TempDir(), "access.log")}
		w.add(t, `{"time":"2026-03-01T03:00:00.000Z"}`)
		q := TailQuery{Query: Query{Log: "access", Conditions: url.Values{name: {value}}}}
		q.Position = must.Get(w.Tail(t.Context(), q)).Position
		const wanted = `{"time":"2026-03-01T03:00:01.000Z","client_ip":"203.0.113.7"}`
		w.add(t, wanted, `{"time":"2026-03-01T03:00:02.000Z","client_ip":"192.0.2.1"}`)
		if got := must.Get(w.Tail(t.Context(), q)).Lines; len(got) != 1 || string(got[0]) != wanted {
			t.Errorf("%s=%s: got %s, want %s", name, value, got, wanted)
		}
	}
}
