package telemetry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// RecentTime is how long a [Recent] failure is reported.
const RecentTime = 30 * time.Second

// Recent has the last failure of something that fails now and then and has no state, for [Health.Degrade]. The zero
// value has none. It takes no lock.
type Recent struct{ last atomic.Pointer[fault] }

// Fail notes a failure.
func (r *Recent) Fail(err error) { r.last.Store(&fault{err, time.Now()}) }

// Trouble returns the last failure if it is younger than RecentTime, or nil.
func (r *Recent) Trouble() error {
	if f := r.last.Load(); f != nil && time.Since(f.since) < RecentTime {
		return f.err
	}
	return nil
}

// maxTroubles is how many problems of one component are named.
const maxTroubles = 5

// Troubles returns the problems of one component as one line for [Health.Degrade], or nil if all are nil. Nodes with
// the same problems have the same line.
func Troubles(list ...error) error {
	var texts []string
	for _, err := range list {
		if err != nil {
			texts = append(texts, strings.ReplaceAll(err.Error(), "\n", ", "))
		}
	}
	if texts == nil {
		return nil
	}
	slices.Sort(texts)
	texts = slices.Compact(texts)
	if more := len(texts) - maxTroubles; more > 0 {
		texts = append(texts[:maxTroubles], fmt.Sprintf("and %d more", more))
	}
	return errors.New(strings.Join(texts, "; "))
}
