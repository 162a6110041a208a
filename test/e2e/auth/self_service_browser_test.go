package auth

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// TestSelfServiceInChromiumOnThreeNodes follows a customer behind a balancer that takes the nodes in turn.
func TestSelfServiceInChromiumOnThreeNodes(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 3, 1000)
	for _, node := range p.nodes {
		testkit.Await(t, "three members", func() bool {
			metrics := testkit.NewClient(t, node.AdminURL).Get("/metrics").Body
			return bytes.Contains(metrics, []byte(`sluice_cluster_members{state="alive"} 3`))
		})
	}
	var turn atomic.Int64
	transport := &http.Transport{}
	inTurn := func(r *httputil.ProxyRequest) {
		r.SetXForwarded()
		r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(p.nodes[turn.Add(1)%3].URL, "http://")
	}
	balancer := httptest.NewServer(&httputil.ReverseProxy{Transport: transport, Rewrite: inTurn})
	t.Cleanup(func() { balancer.CloseClientConnections(); balancer.Close(); transport.CloseIdleConnections() })

	// She logs in.
	p.nextLogin("acme", "Acme Robotics", mayAll)
	page := browser.Open(t, balancer.URL+"/healthz")
	page.Allow(p.provider.URL())
	page.Go(balancer.URL + "/account")
	page.Fill("Username:", "ann")
	browser.Follow(page, "Login")
	page.Sees("Acme Cloud", "Acme Robotics", "requests per month", "No API keys yet", "No failed requests recently")
	browser.Picture(t, page, "self-service-empty")

	// She makes a key for three requests.
	page.Click("New key")
	page.Fill("Name", "<b>nightly</b> export")
	page.Click("items:read")
	page.Fill("Request limit", "3")
	page.Choose("Per", "day")
	page.Accessible()
	browser.Picture(t, page, "self-service-new-key")
	page.Click("Create key")
	page.Sees("You cannot view it again")
	key := madeKey{Key: regexp.MustCompile(`slc_live_\w+`).FindString(page.Text())}
	browser.Picture(t, page, "self-service-key")
	page.Click("Copy key")
	page.Click("Done")
	page.Gone(key.Key)

	// Her program runs into that limit, on any node.
	program := testkit.NewClient(t, balancer.URL)
	var refusal struct {
		Type        string
		Explanation string `json:"explanation_url"`
	}
	served := 0
	testkit.Await(t, "a 429 after three requests", func() bool {
		r := program.Get("/items/42", key.sent())
		if r.Status == 200 {
			served++
		}
		if r.Status == 429 {
			r.JSON(&refusal)
		}
		return r.Status == 429 && served >= 3 && strings.HasSuffix(refusal.Type, "#quota-exceeded")
	})
	if refusal.Type != "https://iana.org/assignments/http-problem-types#quota-exceeded" {
		t.Errorf("the refusal has the type %s", refusal.Type)
	}

	// She follows the link of the 429.
	page.Go(refusal.Explanation)
	page.Sees("Limit reached", "The API key's own limit of 3 requests was used up", "You can retry in", "/items/42")
	page.Accessible()
	browser.Picture(t, page, "self-service-explanation")

	// She downloads the month, which has what the invoice has.
	program.Get("/down", p.user("acme", "bob")).Want(502)
	page.Go(balancer.URL + "/account/")
	page.Fill("Request ID", "slc_live_7Hk2mPq9XbLs"+strings.Repeat("x", 38)) // a key, by mistake
	browser.Follow(page, "Look up")
	page.Sees("You have no request with this id")
	page.At("/account/?request=7Hk2mPq9XbLs")
	browser.Follow(page, "Your account")
	page.Sees("/items/*", "<b>nightly</b> export", "3 per day")
	browser.Eval[any](page, `void (URL.createObjectURL = (file) => { window.saved = file; return "javascript:"; },
		HTMLAnchorElement.prototype.click = function () { window.savedAs = this.download; })`)
	page.Click("Download CSV")
	file := browser.Eval[string](page, `new Promise(function saved(done) {
		window.saved ? done(window.saved.text().then((text) => savedAs + "\n" + text)) : setTimeout(saved, 20, done)
	})`)
	month := time.Now().UTC().Format("2006-01")
	invoice := p.operate("GET", "/usage/report?tenant=acme&by=day,endpoint,key&format=csv&month="+month, nil).Body
	want := "usage-" + month + ".csv\n" + strings.TrimPrefix(string(invoice), "\ufeff")
	if file != want || !strings.Contains(file, "/items/*") {
		t.Errorf("the file is\n%s\nwant\n%s", file, want)
	}

	// She reads how a program does the same.
	page.Go("/account/") // links work again
	browser.Follow(page, "API reference")
	page.Sees("/account/api/v1/limits", "Download OpenAPI document")
	page.Accessible()
	browser.Picture(t, page, "self-service-reference")
	browser.Follow(page, "Your account")
	page.Sees("Failed requests")

	// She adds a domain, and uses a phone in the dark.
	page.Click("New domain")
	page.Fill("Name", "api.acme-robotics.example.com")
	page.Click("Add domain")
	page.Sees("Please prove that api.acme-robotics.example.com is yours")
	page.Sees("_sluice-challenge.api.acme-robotics.example.com TXT")
	page.Accessible()
	browser.Picture(t, page, "self-service")
	page.Resize(browser.Phone)
	page.Dark(true)
	page.Accessible()
	if browser.Eval[bool](page, `document.documentElement.scrollWidth > innerWidth`) {
		t.Error("the page is wider than a phone")
	}
	page.Click("Revoke <b>nightly</b> export")
	page.Click("Revoke key")
	page.Sees("No API keys yet")
	for _, node := range p.nodes {
		testkit.Await(t, "401 on each node", func() bool {
			return node.Client(t).Get("/items/42", key.sent()).Status == 401
		})
	}
}
