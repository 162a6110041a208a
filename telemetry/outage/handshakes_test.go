package outage

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var (
	api      = TLS{Listener: ":443", Name: "api.example"}
	withCert = TLS{Listener: ":443", Name: "api.example", HasCertificate: true}
	alerting = Cause{Fate: Unconnected, Reason: "client_alert", Listener: ":443"}
)

func overTLS(called TLS, requests []Ending) []Ending {
	for i := range requests {
		requests[i].TLS = called
	}
	return requests
}

// failHandshakes lets a handshake from each of the first n addresses fail at each node and step.
func (s *site) failHandshakes(d time.Duration, n int, called TLS) (last Census) {
	for range d / step {
		s.now = s.now.Add(time.Second)
		for i := range n * len(s.nodes) {
			h := Handshake{Address: addressOf(i % n), TLS: called, Reason: "client_alert"}
			s.nodes[i/n].ObserveHandshake(&h, s.now)
		}
		s.now = s.now.Add(-time.Second)
		last = s.step()
	}
	return last
}

func TestAHandshakeCountsOnlyForTheNameThatItsCustomerHasCalledLast(t *testing.T) {
	www := TLS{Listener: ":443", Name: "www.example", HasCertificate: true}
	long := TLS{Listener: ":443", Name: strings.Repeat("a", 254)}
	for name, c := range map[string]struct {
		called []TLS
		failed TLS
		counts bool
	}{
		"the same name":              {[]TLS{api}, withCert, true},
		"in capitals":                {[]TLS{api}, TLS{":443", "API.example", true}, true},
		"another name":               {[]TLS{api}, www, false},
		"an earlier name":            {[]TLS{www, api}, www, false},
		"another listener":           {[]TLS{api}, TLS{":8443", "api.example", true}, false},
		"after plain HTTP only":      {[]TLS{{}}, withCert, false},
		"plain HTTP in between":      {[]TLS{api, {}}, withCert, true},
		"no name":                    {[]TLS{{Listener: ":443"}}, TLS{Listener: ":443"}, false},
		"no name of DNS":             {[]TLS{long}, long, false},
		"a certificate is demanded":  {[]TLS{api}, api, true},
		"its certificate is refused": {[]TLS{withCert}, withCert, true},
		"it has left its own out":    {[]TLS{withCert}, api, false},
	} {
		s := newSite(3)
		for _, called := range c.called {
			s.play(20*time.Minute, overTLS(called, tenants(4, answer))...)
		}
		var expected Census
		if c.counts {
			expected = Census{4, 4, alerting}
		}
		want(t, name, s.failHandshakes(3*time.Minute, 4, c.failed), expected)
	}
}

func TestAHandshakeFromASharedAddressDoesNotCount(t *testing.T) {
	s := newSite(1)
	guest := Ending{Tenant: "guest", Address: addressOf(0), Cause: answer}
	s.play(20*time.Minute, overTLS(api, append(tenants(4, answer), guest))...)
	want(t, "one of four", s.failHandshakes(3*time.Minute, 4, withCert), Census{3, 3, alerting})
}

// A job without the CA, or a web page, fails handshakes at the address of a customer who is served.
func TestAnAnswerCancelsTheEarlierHandshakesOfItsCustomer(t *testing.T) {
	s := newSite(1)
	s.play(5*time.Minute, overTLS(api, tenants(4, answer))...)
	for range 100 {
		s.failHandshakes(2*step, 4, withCert)
		want(t, "beside answers", s.step(overTLS(api, tenants(4, answer))...), Census{Voters: 4})
	}
	want(t, "without answers", s.failHandshakes(time.Minute, 4, withCert), Census{4, 4, alerting})
}

func TestStrangersHideNoHandshake(t *testing.T) {
	s := newSite(1)
	s.play(20*time.Minute, overTLS(api, tenants(4, answer))...)
	s.play(2 * time.Minute)
	for i := range 3 * maxSources {
		other := TLS{Listener: ":443", Name: fmt.Sprint(i, ".example")}
		s.nodes[0].ObserveHandshake(&Handshake{Address: addressOf(i % 4), TLS: other, Reason: "other"}, s.now)
		s.nodes[0].ObserveHandshake(&Handshake{Address: addressOf(4 + i), TLS: api, Reason: "other"}, s.now)
	}
	want(t, "the flood alone", s.step(), Census{})
	want(t, "with customers", s.failHandshakes(step, 4, withCert), Census{4, 4, alerting})
}

func TestTheNextProcessKnowsTheNames(t *testing.T) {
	s := newSite(1)
	s.play(20*time.Minute, overTLS(api, tenants(4, answer))...)
	stored := s.nodes[0].Encode(s.now)
	s.nodes[0] = newWatch()
	if err := s.nodes[0].Restore(stored); err != nil {
		t.Fatal(err)
	}
	want(t, "after a restart", s.failHandshakes(3*time.Minute, 4, withCert), Census{4, 4, alerting})
}

func TestANodeTellsOfHandshakesOnlyWhileTheyAreTheCauseOfAnAlert(t *testing.T) {
	s := newSite(2)
	tells := func(when string, want bool) {
		t.Helper()
		if c, ok := s.nodes[1].FailingHandshakes(); ok != want || (ok && c != alerting) {
			t.Errorf("%s: got %+v and %v, want %v", when, c, ok, want)
		}
	}
	s.play(30*time.Minute, overTLS(api, tenants(5, answer))...)
	s.failHandshakes(2*time.Minute, 5, withCert)
	tells("without an alert", false)
	s.isAlerted = true
	s.failHandshakes(step, 5, withCert)
	tells("with one", true)
	s.play(2*time.Minute, tenants(5, hang)...)
	s.failHandshakes(step, 1, withCert)
	tells("during a hang", false)
}
