package alert

import (
	"slices"
	"strings"
	"testing"
)

func TestATicketSaysWhoHasSentThe401s(t *testing.T) {
	of := func(n int, origin, err string) []loggedRequest {
		return slices.Repeat([]loggedRequest{{Origin: origin, Error: err}}, n)
	}
	service := func(n int) []loggedRequest { return of(n, "upstream", "") }
	own := func(n int, err string) []loggedRequest { return of(n, "unauthenticated", err) }
	for want, requests := range map[string][]loggedRequest{
		"all got the 401 from the service (origin upstream)": service(5),
		"6 got the 401 from the service (origin upstream), 4 got the 401 from sluice itself (all without a credential)": slices.Concat(
			own(4, ""), service(6)),
		"9 got the 401 from sluice itself (4 with the reason expired), 1 got the 401 from the service (origin upstream)": slices.Concat(
			own(3, ""), own(4, "auth: expired: The token has expired"), own(2, "auth: malformed: no"), service(1)),
		"all got the 401 from sluice itself (all on behalf of an authorizer)":           own(3, "the authorizer a rejected the request"),
		"all got the 401 from sluice itself (all for a reason that the access log has)": own(3, `it says "auth: call_this_number: now"`),
	} {
		shares, ending := describe401s(requests)
		if got := strings.Join(shares, ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		first, _, _ := strings.Cut(want, "(")
		if blames := ending == byService; blames != strings.Contains(first, "the service") {
			t.Errorf("%s: the ending is %q", want, ending)
		}
	}
}
