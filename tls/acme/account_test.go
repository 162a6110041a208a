package acme

import (
	"crypto/ecdsa"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
)

func TestAResponseOfTheCAIsBounded(t *testing.T) {
	ca := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"newOrder":"`+strings.Repeat("a", maxResponseBytes)+`"}`)
	}))
	defer ca.Close()
	client := &acmeClient{setup: &setup{ACME: conf.ACME{URL: ca.URL}}}
	defer client.close()
	if _, _, err := client.directory(t.Context()); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("the error is %v", err)
	}
}

func TestTheAccountOutlastsItsEmailAddress(t *testing.T) {
	type account struct{ url, email, binding string }
	first := account{"https://ca.test", "a@example.com", ""}
	bound := account{"https://ca.test", "a@example.com", "kid-1"}
	for _, c := range []struct {
		what          string
		before, after account
		keyOnly       bool // as earlier versions store an account
		same          bool
	}{
		{"another address", first, account{first.url, "b@example.com", ""}, false, true},
		{"no address", first, account{first.url, "", ""}, false, true},
		{"another address after an upgrade", first, account{first.url, "b@example.com", ""}, true, true},
		{"the same settings after an upgrade", bound, bound, true, true},
		{"another address of an external account", bound, account{first.url, "b@example.com", "kid-1"}, false, true},
		{"another external account", bound, account{first.url, bound.email, "kid-2"}, false, false},
		{"another external account after an upgrade", bound, account{first.url, bound.email, "kid-2"}, true, false},
		{"another CA", first, account{"https://other.test", first.email, ""}, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			entries, err := replicated.Open(replicated.Options{})
			if err != nil {
				t.Fatal(err)
			}
			m := newFakeCA(t, day).manager(Options{Entries: entries})
			use := func(a account) (*setup, *ecdsa.PrivateKey) {
				settings := &conf.ACME{URL: a.url, Email: a.email, EAB: conf.ACMEEAB{KeyID: a.binding}}
				settings.Limits.Orders = &conf.ACMELimit{Count: 1, Per: conf.Duration(time.Hour)}
				s := newSetup(settings, false)
				key, err := m.accountKey(t.Context(), s)
				if err != nil {
					t.Fatal(err)
				}
				return s, key.(*ecdsa.PrivateKey)
			}
			before, oldKey := use(c.before)
			m.rateLimits.take(before.ordersOf(before.account))
			if c.keyOnly {
				m.storage.remove(recordPath(before.account))
			}
			after, newKey := use(c.after)
			now := time.Now()
			limited := m.rateLimits.freeAt(after.ordersOf(after.account), 1, now).After(now)
			if newKey.Equal(oldKey) != c.same || limited != c.same {
				t.Errorf("%s: the same key: %v, the same rate limit: %v", c.what, newKey.Equal(oldKey), limited)
			}
		})
	}
}

func TestANameWithoutAnAddressIsNotOrdered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newFakeCA(t, 9*day)
		ca.noAddress = true
		n := startNodes(t, ca, "a")[0]
		withResolvers := settings
		withResolvers.Resolvers = []string{"127.0.0.1:1"}
		n.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &withResolvers}}})
		time.Sleep(time.Hour)
		if err := n.Trouble(); len(ca.requests()) > 0 || err == nil || !strings.Contains(err.Error(), "no address") {
			t.Errorf("%d orders, and the trouble %v", len(ca.requests()), err)
		}
		ca.change(func() { ca.noAddress = false })
		time.Sleep(90 * time.Second) // less than is left of the backoff
		if n.serial() == 0 {
			t.Errorf("no certificate after the record was set: %v", n.Trouble())
		}
		n.end(t)
	})
}
