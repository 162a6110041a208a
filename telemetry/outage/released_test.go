package outage

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"sluice/internal/must"
)

// releasedReport is a report as 0.11.0 reads and writes it.
type releasedReport struct {
	Customers packed[struct {
		Customer             uint64
		Answered, Unanswered uint32
		Cause                uint8
		IsActive, IsSpoilt   bool
	}] `json:"customers,omitempty"`
	InMinute packed[struct{ Answered, Unanswered, Commonplace uint32 }] `json:"in_minute,omitempty"`
}

func TestReportsHaveTheLayoutOfTheLastRelease(t *testing.T) {
	s := newSite(1)
	s.play(2*time.Minute, busy(20, 2)...)
	sent := s.nodes[0].Report(s.nodes[0].Query(s.now, false), s.now)
	var released releasedReport
	must.Do(json.Unmarshal(must.JSON(sent), &released))
	if len(released.Customers) != 1 || len(released.InMinute) != 1 {
		t.Fatalf("it reads %+v", released)
	}
	e := &released.Customers[0]
	if e.Answered != 216 || e.Unanswered != 24 || released.InMinute[0].Unanswered != 12 {
		t.Errorf("it reads %+v", released)
	}

	e.IsActive, e.IsSpoilt = true, true
	var got Report
	must.Do(json.Unmarshal(must.JSON(released), &got))
	if !slices.Equal(got.Customers, sent.Customers) || !slices.Equal(got.InMinute, sent.InMinute) {
		t.Errorf("its report is read as %+v, want %+v", got, sent)
	}
}

func TestAReportWithListsOfDifferentLengthsIsIgnored(t *testing.T) {
	if got := mergeReports([]*Report{{Customers: packed[entry]{{Customer: 2}}}}); len(got) > 0 {
		t.Errorf("the customers are %+v", got)
	}
}

// TestTheLastReleaseReadsTheFile has the layout of the stored addresses, which a rollback needs.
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
