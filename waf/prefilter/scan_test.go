package prefilter

import "testing"

// The initial values of a request can match a rule, also for the first request of a scan.
func TestANewScanKnowsWhatEveryRequestHas(t *testing.T) {
	p := programOf(t, `SecRule MULTIPART_STRICT_ERROR "!@rx x" "id:1,phase:1,pass,log"`)
	s := p.NewScan()
	for _, when := range []string{"new", "reset"} {
		if _, any := s.Candidates(); !any {
			t.Errorf("a %s scan: no candidate", when)
		}
		s.Reset()
	}
}
