package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/proxy"
)

func TestComponentsStopBackwardsAndAll(t *testing.T) {
	var order []string
	step := func(name string, stopErr error) component {
		return component{name, func(context.Context) error { order = append(order, "+"+name); return nil },
			func(context.Context) error { order = append(order, "-"+name); return stopErr }, time.Second}
	}
	bad := errors.New("bad")
	components := []component{step("a", nil), step("b", bad), step("c", nil)}
	if err := startAll(t.Context(), components); err != nil {
		t.Fatal(err)
	}
	if err := stopAll(components, nil); !errors.Is(err, bad) {
		t.Errorf("stopAll = %v, want the error of b", err)
	}
	if want := []string{"+a", "+b", "+c", "-c", "-b", "-a"}; !slices.Equal(order, want) {
		t.Errorf("order %v, want %v", order, want)
	}
}

// TestAStopThatCutsRequestsOffHasNotFailed: a download that takes longer than node.drain_timeout is no
// failure of the process.
func TestAStopThatCutsRequestsOffHasNotFailed(t *testing.T) {
	var log bytes.Buffer
	cut := component{name: "proxy", stop: func(context.Context) error { return fmt.Errorf("listener :80: %w", proxy.ErrCut) }}
	err := stopAll([]component{cut}, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil || !strings.Contains(log.String(), "listener :80") {
		t.Errorf("error %v; the log says %s", err, &log)
	}
}

func TestFailedStartStopsWhatRan(t *testing.T) {
	stopped := false
	bad := errors.New("no socket")
	err := startAll(t.Context(), []component{
		{"a", func(context.Context) error { return nil }, func(context.Context) error { stopped = true; return nil }, time.Second},
		{"b", func(context.Context) error { return bad }, nil, 0},
	})
	if !errors.Is(err, bad) || err.Error() != "b: no socket" || !stopped {
		t.Errorf("err %v, stopped %v", err, stopped)
	}
}
