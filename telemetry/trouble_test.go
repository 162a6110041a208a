package telemetry

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFailureIsReportedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Recent
		r.Fail(errors.New("down"))
		time.Sleep(RecentTime - time.Second)
		before := r.Trouble()
		time.Sleep(time.Second)
		if before == nil || r.Trouble() != nil {
			t.Errorf("the trouble is %v, and a second later %v", before, r.Trouble())
		}
	})
}

func TestTroublesAreOneShortLine(t *testing.T) {
	list := []error{nil}
	for _, text := range []string{"g", "f", "e", "d", "c", "b", "b", "a\nz"} {
		list = append(list, errors.New(text))
	}
	if got, want := Troubles(list...).Error(), "a, z; b; c; d; e; and 2 more"; got != want || Troubles(nil) != nil {
		t.Errorf("got %q, want %q; without any: %v", got, want, Troubles(nil))
	}
}
