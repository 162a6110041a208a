package tls

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/letsencrypt/challtestsrv"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/tenant/store"
	"sluice/test/internal/browser"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// TestCustomerDomainsFromAddToRequest follows one customer with the right record and one with a wrong record, on the
// command line.
func TestCustomerDomainsFromAddToRequest(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	n := p.node(0, "", "")

	n.domain("api.acme.test CNAME edge.platform.test", "create", "acme", "api.acme.test")
	p.records.AddDNSCNAMERecord("api.acme.test", "edge.platform.test")
	n.domain("is ready for HTTPS", "create", "acme", "api.acme.test", "--wait")
	first := n.serves("200 tenant acme", "api.acme.test", "/")

	p.records.AddDNSCNAMERecord("api.globex.test", "old-host.example")
	n.domain(store.DomainWaiting, "create", "globex", "API.Globex.test.")
	n.domain("is an alias (CNAME) of old-host.example", "check", "api.globex.test")
	p.records.AddDNSCAARecord("globex.test", []challtestsrv.CAAPolicy{{Tag: "issue", Value: "other-ca.example"}})
	p.records.AddDNSCNAMERecord("api.globex.test", "edge.platform.test")
	n.domain(`globex.test CAA 0 issue "pebble.test"`, "check", "api.globex.test")
	if got := p.audit.count("orders"); got != 1 {
		t.Errorf("%d orders, want only that of the right record", got)
	}
	p.records.AddDNSCAARecord("globex.test", []challtestsrv.CAAPolicy{{Tag: "issue", Value: "pebble.test"}})
	n.domain("is ready for HTTPS", "create", "globex", "api.globex.test", "--wait")
	n.serves("200 tenant globex", "api.globex.test", "/")

	n.domain("belongs to the tenant acme", "create", "globex", "api.acme.test")
	n.domain("the gateway's own name", "create", "globex", "edge.platform.test")
	n.domain("without https://", "create", "globex", "https://www.globex.test/")
	n.domain("There is no domain", "delete", "globex", "api.acme.test")
	n.domain("xn--bcher-kva.test A "+p.Hosts[0].String(), "create", "acme", "Bücher.test")
	if queue := n.queue(); queue.Domains[store.DomainWaiting] != 1 {
		t.Errorf("the queue is %+v, want one domain that waits for DNS", queue)
	}

	// The tenant of a request.
	as := func(tenant string) testkit.Option {
		return testkit.Bearer(issuers.Token(t, p.issuer, issuer.Claims{Tenant: tenant}))
	}
	n.serves("200 tenant acme", "api.acme.test", "/api/items", as("acme"))
	n.serves("403", "api.acme.test", "/api/items", as("globex"))
	n.serves("401", "api.acme.test", "/api/items")
	n.serves("200 tenant acme", "api.acme.test", "/", as("globex"), testkit.Header("X-Tenant-ID", "globex"))
	n.serves("200 tenant acme", "api.acme.test", "/", testkit.Header("Host", "API.acme.test.:443"))
	n.serves("421", "api.acme.test", "/api/items", as("globex"), testkit.Header("Host", "api.globex.test"))
	n.serves("421", "api.acme.test", "/api/items", as("globex"), testkit.Header("Host", "edge.platform.test"))
	n.serves("200 tenant acmeacme", "api.acme.test", "/optional", as("acme"))
	n.serves("200 tenant acmemember", "api.acme.test", "/members", as("acme"))
	if got, _, err := n.visit("api.acme.test", "/members"); err != nil || strings.HasSuffix(got, "member") {
		t.Errorf("%q, %v; want the domain to open no route for its tenant", got, err)
	}
	for path, options := range map[string][]testkit.Option{"/api/items": {as("")}, "/optional": nil, "/search": nil} {
		if got, _, err := n.visit("api.acme.test", path, options...); got != "200 tenant " {
			t.Errorf("%s: %q, %v; want the service to get no tenant from the domain", path, got, err)
		}
	}
	limit := map[string]any{"limit": map[string]any{"requests": 2, "per": "1h"}}
	if err := n.api(http.MethodPatch, "/tenants/globex", limit, nil); err != nil {
		t.Fatal(err)
	}
	n.Eventually(testkit.Timeout, func() error {
		log, _ := os.ReadFile(filepath.Join(n.Dir, "access.log"))
		got, _, err := n.visit("api.globex.test", "/")
		if !strings.HasPrefix(got, "429") || !strings.Contains(string(log), `"tenant":"globex","tenant_source":"domain"`) {
			return fmt.Errorf("%q, %v; want the tenant's limit, and the tenant in the log:\n%s", got, err, log)
		}
		return nil
	})

	// The authority is about to revoke the certificate.
	past := func(d time.Duration) string { return time.Now().Add(-d).UTC().Format(time.RFC3339) }
	revocation, _ := json.Marshal(map[string]string{
		"Certificate": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: first.Raw})),
		"ARIResponse": fmt.Sprintf(`{"suggestedWindow": {"start": %q, "end": %q}}`, past(time.Hour), past(time.Minute)),
	})
	p.Manage("/set-renewal-info/", revocation)
	n.domain(store.DomainActive, "check", "acme", "api.acme.test")
	testkit.Await(t, "the replacement", func() bool { return !n.serves("200", "api.acme.test", "/").Equal(first) })
	if got := p.audit.count("replacements"); got != 1 {
		t.Errorf("%d orders name the certificate that they replace, want 1", got)
	}

	if err := n.api(http.MethodDelete, "/tenants/acme?force=true", nil, nil); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "the end of a deleted tenant's domain", func() bool {
		_, _, err := n.visit("api.acme.test", "/")
		copies, _ := os.ReadDir(filepath.Join(n.Dir, "data/certificates"))
		return err != nil && len(copies) == 1
	})
}

// TestCustomerDomainsThatFail has a domain that the authority cannot reach, a DNS server that fails, and a customer who
// leaves.
func TestCustomerDomainsThatFail(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	n := p.node(0, "", "give_up: 2s")
	for _, name := range []string{"stays.acme.test", "leaves.acme.test"} {
		p.records.AddDNSCNAMERecord(name, "edge.platform.test")
		n.domain(name, "create", "acme", name)
	}
	p.records.AddDNSARecord("cdn.acme.test", []string{p.Hosts[1].String()}) // where no node is
	n.domain("must lead to us", "create", "acme", "cdn.acme.test", "--proxied")
	d := n.await("cdn.acme.test", store.DomainFailed, "could not verify")
	if !strings.Contains(d.Message, "/.well-known/acme-challenge/") || p.audit.count("failures cdn") != 2 {
		t.Errorf("%d failed challenges, and %+v; want two, and the reason of the first", p.audit.count("failures cdn"), d)
	}
	p.records.DeleteDNSARecord("cdn.acme.test")
	p.records.AddDNSARecord("cdn.acme.test", []string{p.Hosts[0].String()})
	n.await("cdn.acme.test", store.DomainActive, "")
	if time.Now().After(d.NextTry) {
		t.Errorf("the corrected domain has waited for its next try at %s", d.NextTry)
	}

	n.await("stays.acme.test", store.DomainActive, "")
	n.await("leaves.acme.test", store.DomainActive, "")
	p.records.AddDNSServFailRecord("stays.acme.test")
	p.records.DeleteDNSCNAMERecord("stays.acme.test")
	p.records.AddDNSCNAMERecord("leaves.acme.test", "rival.example")
	n.await("leaves.acme.test", store.DomainGivenUp, "rival.example")
	n.domain("is ready for HTTPS", "check", "stays.acme.test")
	n.serves("200 tenant acme", "stays.acme.test", "/")
	n.Eventually(testkit.Timeout, func() error {
		var alerts json.RawMessage
		err := n.api(http.MethodGet, "/alerts", nil, &alerts)
		if err == nil && !strings.Contains(string(alerts), "the domain leaves.acme.test was given up") {
			err = fmt.Errorf("the alerts are %s", alerts)
		}
		return err
	})
	n.domain("globex", "create", "globex", "leaves.acme.test") // the name is free again
}

// TestWildcardsAndAddresses obtains certificates of a profile for a wildcard and an address of the configuration, and for
// a tenant's wildcard that is delegated by CNAME.
func TestWildcardsAndAddresses(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var record struct{ FQDN, Value string }
		switch err := json.NewDecoder(r.Body).Decode(&record); {
		case err != nil || !strings.HasSuffix(record.FQDN, ".platform.test."):
			http.Error(w, "not our zone", http.StatusForbidden)
		case r.URL.Path == "/present":
			p.records.AddDNSTXTRecord(record.FQDN, record.Value)
		default:
			p.records.DeleteDNSTXTRecord(record.FQDN)
		}
	}))
	defer provider.Close()
	address := p.Hosts[0].String()
	n := p.node(0, "", fmt.Sprintf(`profile: short, domains: ["*.apps.platform.test", %s], `+
		`dns: {webhook: {url: %q}, delegation: acme.platform.test}`, address, provider.URL))
	for _, name := range []string{"x.apps.platform.test", address} {
		n.Eventually(testkit.Timeout, func() error { _, _, err := n.visit(name, "/"); return err })
	}
	n.domain(store.DomainActive, "create", "acme", "acme.apps.platform.test")
	testkit.Await(t, "the tenant of a name below the wildcard", func() bool {
		got, _, _ := n.visit("acme.apps.platform.test", "/")
		return got == "200 tenant acme"
	})

	p.records.AddDNSCNAMERecord("sluice-check.shop.acme.test", "edge.platform.test") // this server has no wildcards
	n.domain("_acme-challenge.shop.acme.test CNAME", "create", "acme", "*.shop.acme.test")
	delegation := n.await("*.shop.acme.test", store.DomainWaiting, "is not yet an alias").Records[1]
	n.domain("overlaps with *.shop.acme.test", "create", "globex", "de.shop.acme.test")
	p.records.AddDNSCNAMERecord(delegation.Name, delegation.Value)
	n.await("*.shop.acme.test", store.DomainActive, "")
	n.serves("200 tenant acme", "fr.shop.acme.test", "/")
	if left := p.records.GetDNSTXTRecords(delegation.Value); len(left) > 0 || p.audit.count("orders") != 3 {
		t.Errorf("%d orders, and the TXT records %q are left; want 3, and none", p.audit.count("orders"), left)
	}
}

// TestUIDomains adds a domain on the tenant's page, and follows it until it is active.
func TestUIDomains(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	n := p.node(0, "", "limits: {orders: {count: 300, per: 3h}}")
	page := browser.Open(t, n.AdminURL+"/ui/tenants/acme?tab=domains")
	page.Fill("Token", domainsToken)
	page.Click("Sign in")
	page.Click("Add domain")
	page.Fill("Domain", "co.uk")
	page.Click("Add")
	page.Sees("is a public suffix")
	page.Fill("Domain", "api.acme.test")
	page.Click("Add")
	page.Sees("edge.platform.test", "has no DNS record yet")
	page.Accessible()
	p.records.AddDNSCNAMERecord("api.acme.test", "edge.platform.test")
	page.Click("Check now")
	page.Sees("is ready for HTTPS")
	page.Go(n.AdminURL + "/ui/domains")
	page.Fill("New domains", "2000")
	page.Sees("api.acme.test", "about 17 hours") // 1,700 more than the 300 at once, one in 36 seconds
	page.Accessible()
}

func TestTheAccountIsShownAndOutlastsItsEmailAddress(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	n := p.node(0, "", "email: ann@platform.test")
	account := func() string {
		var q store.DomainQueue
		n.Eventually(testkit.Timeout, func() error {
			if err := n.api(http.MethodGet, "/domain-queue", nil, &q); err != nil || q.Account == "" {
				return fmt.Errorf("%+v, %v; want an account before the first order", q, err)
			}
			return nil
		})
		return q.Account
	}
	first := account()

	n.Stop()
	text, err := os.ReadFile(n.Config)
	if err != nil {
		t.Fatal(err)
	}
	gateways.ReplaceFile(t, n.Config, []byte(strings.Replace(string(text), "ann@", "bob@", 1)))
	n.Start()
	if second := account(); second != first {
		t.Errorf("the account was %s, and is %s", first, second)
	}
	if shown := n.queue().Account; shown != first {
		t.Errorf("the queue shows the account %q, want %q", shown, first)
	}

	p.records.AddDNSCAARecord("acme.test", []challtestsrv.CAAPolicy{{Tag: "issue", Value: "pebble.test; accounturi=" + first}})
	p.records.AddDNSCNAMERecord("api.acme.test", "edge.platform.test")
	n.domain("is ready for HTTPS", "create", "acme", "api.acme.test", "--wait")
}
