package outage

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"sluice/internal/must"
)

// releasedReport is a report as 0.10.0 reads and writes it.
type releasedReport struct {
	Customers packed[struct {
		Customer             uint64
		Answered, Unanswered uint32
		Cause                uint8
		IsActive, IsSpoilt   bool
	}] `json:"customers,omitempty"`
}

// asReleased returns what 0.10.0 reads of a report.
func asReleased(t *testing.T, r *Report) (old releasedReport) {
	t.Helper()
	if err := json.Unmarshal(must.JSON(r), &old); err != nil {
		t.Fatal(err)
	}
	return old
}

func TestTheLastReleaseReadsAReport(t *testing.T) {
	for failures, isSpoilt := range map[int]bool{0: false, 1: false, 2: true} {
		s := newSite(1)
		s.play(2*time.Minute, busy(20, failures)...)
		list := asReleased(t, s.nodes[0].Report(s.nodes[0].Query(s.now, false), s.now)).Customers
		if len(list) != 1 {
			t.Fatalf("it reads %+v", list)
		}
		e := list[0]
		if e.Answered+e.Unanswered != 240 || e.Unanswered != uint32(12*failures) || !e.IsActive || e.IsSpoilt != isSpoilt {
			t.Errorf("with %d failures in 20 requests, it reads %+v", failures, e)
		}
	}
}

// TestTheLastReleaseReadsTheFile has the layout of the one list beside which this version stores more.
func TestTheLastReleaseReadsTheFile(t *testing.T) {
	s := newSite(1)
	s.play(time.Minute, overTLS(api, tenants(4, answer))...)
	var old struct {
		Format    int `json:"format"`
		Addresses packed[struct {
			Hash, Customer uint64
			Last, Other    uint32
		}] `json:"addresses"`
	}
	err := json.Unmarshal(s.nodes[0].Encode(s.now), &old)
	if err != nil || old.Format != 1 || len(old.Addresses) != 4 || old.Addresses[3].Last != minuteOf(s.now) {
		t.Errorf("it reads %+v, %v", old, err)
	}
}

func TestVotesAreLearntFromReportsOfTheLastRelease(t *testing.T) {
	for failures, voters := range map[int]int{0: 1, 1: 1, 3: 0} {
		old, evaluating := newSite(1), newWatch()
		var got Census
		for range 60 {
			old.step(busy(20, failures)...)
			q := evaluating.Query(old.now, false)
			released := asReleased(t, old.nodes[0].Report(q, old.now))
			released.Customers[0].IsSpoilt = failures > 0 && released.Customers[0].IsActive // any failure spoils its minute
			r := new(Report)
			if err := json.Unmarshal(must.JSON(released), r); err != nil {
				t.Fatal(err)
			}
			got = evaluating.Count(q, []*Report{r})
		}
		want(t, fmt.Sprint(failures, " failures in 20 requests"), got, Census{Voters: voters})
	}
}
