package configapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/node/admin/api"
)

func TestTheLastEndpointIsDrainedOnlyIfOthersTakeItsRequests(t *testing.T) {
	own := Route{Name: "own", Service: "next"}
	split := Route{Name: "split", Service: "items", Split: []Split{{Service: "next"}}}
	pinned := Route{Name: "pinned", Service: "items", ServiceFor: &ServiceFor{Tiers: map[string]string{"beta": "next"}}}
	asking := Route{Name: "asking", Service: "items", Authorizer: "at-next"}
	mirrored := Route{Service: "items", Mirrors: []string{"next"}}
	const refused = "so it would still get requests"
	for _, c := range []struct {
		routes []Route
		items  string // the state of its endpoint on the second node
		want   string
	}{
		{[]Route{split}, "healthy", "the callers of its splits get items."},
		{[]Route{split}, "healthy", "items has no health check"},
		{[]Route{split, pinned}, "healthy", "service_for still reach"},
		{[]Route{mirrored}, "healthy", ""},
		{[]Route{split}, "ejected", "has no healthy endpoint on gw-2."},
		{[]Route{split, own}, "healthy", refused},
		{[]Route{split, asking}, "healthy", refused},
		{[]Route{pinned}, "healthy", refused},
	} {
		seen := func(second string) []Endpoint {
			none := new(uint64)
			return []Endpoint{{Nodes: []EndpointSeen{
				{Node: "gw-1", State: "healthy", ServerErrors: none}, {Node: "gw-2", State: second, ServerErrors: none},
			}}}
		}
		all := []Service{{Name: "items", Endpoints: seen(c.items)}, {Name: "next", Endpoints: seen("healthy")}}
		for _, r := range c.routes {
			if r.Mirrors == nil {
				all[1].Routes = append(all[1].Routes, r.Name)
			}
		}
		w := httptest.NewRecorder()
		err := checkLastDrain(&api.Call{W: w}, &Drain{Service: "next"}, all, c.routes)
		got := strings.Join(w.Header().Values(api.WarningHeader), " ")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%+v with %s items: %q, want %q", c.routes, c.items, got, c.want)
		}
	}
}
