package prefilter

import (
	"testing"

	"sluice/waf/seclang"
)

// The initial values of a request can match a rule, also for the first request of a scan.
func TestANewScanKnowsWhatEveryRequestHas(t *testing.T) {
	rules, err := seclang.Split("own.conf", `SecRule MULTIPART_STRICT_ERROR "!@rx x" "id:1,phase:1,pass,log"`)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := seclang.Rules(rules)
	if err != nil {
		t.Fatal(err)
	}
	p, err := Compile(Source{Rules: parsed})
	if err != nil {
		t.Fatal(err)
	}
	s := p.NewScan()
	for _, when := range []string{"new", "reset"} {
		if _, any := s.Candidates(); !any {
			t.Errorf("a %s scan: no candidate", when)
		}
		s.Reset()
	}
}
