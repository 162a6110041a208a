package outcome

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rows has the outcomes that each row of the guide's table describes, by the beginning of its text.
var rows = map[string][]Outcome{
	"It was not forwarded":          outcomes([]Cause{Unsent, Rejection}, Nothing, Overdue, Begun, Content),
	"The service responded":         outcomes([]Cause{Response}, Nothing, Overdue, Begun, Content),
	"The service failed":            append(outcomes([]Cause{Failure, Timeout}, Nothing, Overdue, Begun), Outcome{Failure, Content}),
	"A stop, an upgrade or a token": outcomes([]Cause{Stop, Expiry}, Nothing, Overdue, Begun),
	"A stream had delivered":        outcomes([]Cause{Timeout, Stop, Expiry}, Content),
	"The client left, stalled": append(
		outcomes([]Cause{Client, ClientOfDownEndpoint}, Begun, Content), Outcome{Client, Nothing}),
	"The client left while": {{ClientOfDownEndpoint, Nothing}},
	"The client left " + fmt.Sprint(Patience.Seconds()) + " s or more": outcomes([]Cause{Client, ClientOfDownEndpoint}, Overdue),
}

func outcomes(causes []Cause, deliveries ...Delivery) (all []Outcome) {
	for _, c := range causes {
		for _, d := range deliveries {
			all = append(all, Outcome{c, d})
		}
	}
	return all
}

func TestTheRuleIsTheTableOfTheGuide(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/plans.md")
	if err != nil {
		t.Fatal(err)
	}
	var covered []Outcome
	for _, row := range regexp.MustCompile(`(?m)^\| (.*) \| (charged|refunded) \|$`).FindAllStringSubmatch(string(page), -1) {
		before := len(covered)
		for beginning, described := range rows {
			if strings.HasPrefix(row[1], beginning) {
				covered = append(covered, described...)
			}
		}
		if len(covered) == before {
			t.Errorf("no outcome is known for the row %q", row[1])
		}
		for _, o := range covered[before:] {
			if o.Charged() != (row[2] == "charged") {
				t.Errorf("%+v: charged is %v, but the guide says %q for: %s", o, o.Charged(), row[2], row[1])
			}
		}
	}
	for cause := range ClientOfDownEndpoint + 1 {
		for _, o := range outcomes([]Cause{cause}, Nothing, Overdue, Begun, Content) {
			if !slices.Contains(covered, o) {
				t.Errorf("the guide has no row for %+v", o)
			}
		}
	}
}
