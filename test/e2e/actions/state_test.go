package actions

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"sluice/internal/testkit"
)

// state has each value that the admin API lists, by its place: tiers/premium/requests.
type state map[string]string

// lists are all that operators can change. Those of features that a gateway does not have return an error.
var lists = []string{
	"tenants", "tenants/acme/account", "tiers", "keys", "domains", "sessions", "operator-sessions",
	"bans", "allowances", "address-lists", "security-rules",
	"bypasses", "drains", "captures", "silences", "alert-rules",
}

// volatile are revisions, the times at which something happened, and what traffic changes. Ends are compared.
var volatile = []string{
	"revision", "since", "created_at", "updated_at",
	"hits", "last_used", "last_seen",
}

func (w *world) state() state {
	s := state{}
	for _, list := range lists {
		r := testkit.NewClient(w.t, w.AdminURL).Get("/api/v1/"+list, testkit.Bearer(w.token))
		if r.Status != http.StatusOK {
			s[list] = http.StatusText(r.Status)
			continue
		}
		var body any
		r.JSON(&body)
		s.add(list, body)
	}
	return s
}

func (s state) add(at string, value any) {
	switch value := value.(type) {
	case object:
		for name, member := range value {
			if !slices.Contains(volatile, name) {
				s.add(strings.TrimSuffix(at+"/"+name, "/items"), member)
			}
		}
	case []any:
		for i, item := range value {
			o, _ := item.(object)
			s.add(fmt.Sprint(at, "/", cmp.Or(o["id"], o["target"], o["name"], any(i))), item)
		}
	default:
		s[at] = fmt.Sprint(value)
	}
}

type difference struct{ at, was, now string }

func (d difference) String() string { return fmt.Sprintf("%s (%q → %q)", d.at, d.was, d.now) }

func differences(was, now state) (all []difference) {
	places := maps.Clone(was)
	maps.Copy(places, now)
	for _, at := range slices.Sorted(maps.Keys(places)) {
		if was[at] != now[at] {
			all = append(all, difference{at, was[at], now[at]})
		}
	}
	return all
}
