package access

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"sluice/test/generated/access/model"
)

// items returns the list in a response.
func items[T any](l *life, r reply) []T {
	var page struct{ Items []T }
	if r.status != http.StatusOK || json.Unmarshal(r.body, &page) != nil {
		l.fail("a list cannot be read", "%d %s", r.status, r.body)
	}
	return page.Items
}

// checkNamed checks that a revocation, a rotation or a ban names exactly the other keys that it concerns.
func (l *life) checkNamed(s model.Step, got reply, want []int) {
	said := got.header.Get("X-Sluice-Warning")
	if s.Op == model.RotateKey || s.Op == model.Ban {
		var lists struct {
			Keys    []string
			Made    []string `json:"made_keys"`
			Revoked []string `json:"revoked_keys"`
		}
		json.Unmarshal(got.body, &lists) // without the lists, it names nothing
		said = fmt.Sprint(lists)
	} else if s.Op != model.RevokeKey || !s.ByOperator() {
		return
	}
	for n, id := range l.ids {
		if strings.Contains(said, id) != slices.Contains(want, n) {
			l.fail(s.Op+" names other keys", "key %d; it says %q, want the keys %v", n, said, want)
		}
	}
}

// checkKeys sends a request with each text that a key ever had, to each node.
func (l *life) checkKeys() {
	for n, texts := range l.texts {
		k := l.model.Keys[n]
		for i, text := range texts {
			for node := range l.nodes {
				got, want := l.request(node, "GET", "/", text, nil), l.model.StatusOfText(n, i)
				if got.status == want && (want != http.StatusOK || string(got.body) == l.prefix+k.Tenant) {
					continue
				}
				kind := fmt.Sprintf("a key gets %d in place of %d", got.status, want)
				l.fail(kind, "text %d of key %d, %+v, on node %d: %s", i, n, k, node, got.body)
			}
		}
		l.tally["keys: "+l.model.State(n)]++
	}
}

// checkTenant checks a tenant's settings, its people, and its lists as operators and its people see them.
func (l *life) checkTenant(node int, tenant string) {
	id := l.prefix + tenant
	r := l.operate(node, "GET", "/tenants/"+id, nil)
	has := func(member string) bool { return r.status == http.StatusOK && bytes.Contains(r.body, []byte(member)) }
	want := *l.model.Tenants[tenant]
	got := model.LifeTenant{
		HasSettings: has(`"id"`), Suspended: has(`"suspended"`), Raised: has(`"raise"`),
		Billed: has(`"billing_id"`), Deletions: want.Deletions,
	}
	if got != want || got.Billed != has(`"billing_day"`) {
		l.fail("a tenant has other settings", "%s, want %+v", r.body, want)
	}
	l.checkLists(tenant, l.operate(node, "GET", "/keys?tenant="+id, nil), l.operate(node, "GET", "/domains?tenant="+id, nil))

	var reader string
	for _, person := range lifePeople {
		want := l.model.StatusOfPerson(tenant, person)
		for node := range l.nodes {
			if got := l.request(node, "GET", "/", l.token(tenant, person), nil); got.status != want {
				l.fail(fmt.Sprintf("a token gets %d in place of %d", got.status, want), "%s of %s: %s", person, tenant, got.body)
			}
		}
		if want == http.StatusOK {
			reader = l.token(tenant, person)
		}
	}
	if reader == "" {
		return
	}
	keys := l.request(node, "GET", "/account/api/v1/keys", reader, nil)
	l.checkLists(tenant, keys, l.request(node, "GET", "/account/api/v1/domains", reader, nil))
	if bytes.Contains(keys.body, []byte("hidden")) {
		l.fail("a customer sees the reason of a ban", "%s", keys.body)
	}
	l.request(node, "GET", l.missingPath(tenant), reader, nil)
}

// missingPath is one that only the present customer with a tenant's id asks for. The service responds with 404.
func (l *life) missingPath(tenant string) string {
	return fmt.Sprintf("/missing/%s/%d", tenant, l.model.Tenants[tenant].Deletions)
}

type dnsRecord struct{ Name, Type, Value string }

type listedDomain struct {
	Name         string
	ClaimExpires string `json:"claim_expires"`
	Records      []dnsRecord
}

// checkLists checks that the lists have exactly the tenant's keys and domains, each with its state.
func (l *life) checkLists(tenant string, keys, domains reply) {
	got, want := map[string]string{}, map[string]string{}
	for _, k := range items[listedKey](l, keys) {
		got[k.ID] = k.State
		if (k.Reason == "") != (k.State == "active") {
			l.fail("a state has no reason", "%s", keys.body)
		}
		for n, id := range l.ids {
			if id == k.ID {
				l.checkHolder(n, k)
			}
		}
	}
	for _, n := range l.model.KeysWhere(func(_ int, k *model.LifeKey) bool { return k.Tenant == tenant }) {
		want[l.ids[n]] = l.model.State(n)
	}
	if !maps.Equal(got, want) {
		l.fail("a list has other keys or states", "%s has %v, want %v; the ids are %v", tenant, got, want, l.ids)
	}

	claimed, wantClaimed := map[string]bool{}, map[string]bool{}
	for _, d := range items[listedDomain](l, domains) {
		claimed[d.Name] = d.ClaimExpires != ""
	}
	for name, isClaim := range l.model.DomainsOf(tenant) {
		wantClaimed[l.domain(name)] = isClaim
	}
	if !maps.Equal(claimed, wantClaimed) {
		l.fail("a list has other domains or claims", "%s has %v, want %v", tenant, claimed, wantClaimed)
	}
}

func (l *life) checkHolder(n int, listed listedKey) {
	k := l.model.Keys[n]
	if k.TakenOver {
		l.tally["keys that were taken over"]++
	}
	named := listed.RotatedBy != nil
	if named != k.TakenOver || (named && !bytes.Contains(listed.RotatedBy, []byte(l.subject(k.People[len(k.People)-1])))) {
		l.fail("a list does not name who rotated a key", "key %d has %s, want %+v", n, listed.RotatedBy, k)
	}
}

// checkDomains checks whose the visitors of each domain are.
func (l *life) checkDomains() {
	for _, domain := range lifeDomains {
		want := l.model.Domains[domain]
		if want != "" {
			want = l.prefix + want
		}
		for node := range l.nodes {
			visit := func() reply { return l.request(node, "GET", "/visit", "", nil, "Host", l.domain(domain)) }
			got := visit()
			if string(got.body) != want {
				l.settle() // a node applies the domains of a change a moment after its other objects
				got = visit()
			}
			owner := l.model.Tenants[l.model.Domains[domain]]
			if suspended := owner != nil && owner.Suspended; !suspended && string(got.body) != want {
				l.fail("the visitors of a domain are another tenant's", "%s on node %d: %s, want %q", domain, node, got.body, want)
			}
		}
	}
}

// look checks that a customer sees no requests and no usage of another tenant, or from before a deletion.
func (l *life) look(s model.Step) reply {
	read := func(path string) (r reply) {
		l.await("a customer gets its turn", func(node int) bool { // on a slow machine, the wait for it ends with 503
			if node == s.Node {
				r = l.callAs(s, "GET", path, nil)
			}
			return r.status != http.StatusServiceUnavailable
		})
		return r
	}
	requests := read("/requests?limit=200")
	if requests.status != http.StatusOK {
		return requests
	}
	for _, r := range items[struct{ Path, Key string }](l, requests) {
		l.tally["requests that customers saw"]++
		if strings.HasPrefix(r.Path, "/missing/") && r.Path != l.missingPath(s.Tenant) {
			l.fail("a customer sees the requests of another", "%s", r.Path)
		}
	}
	usage := read("/usage?by=key&from=2020-01-01")
	for n, id := range l.ids {
		isOwn := l.model.Keys[n].Tenant == s.Tenant && l.eras[n] == l.model.Tenants[s.Tenant].Deletions
		if !isOwn && bytes.Contains(slices.Concat(requests.body, usage.body), []byte(id)) {
			l.fail("a customer sees the key of another in its requests or usage", "key %d in %s %s", n, requests.body, usage.body)
		}
	}
	return usage
}
