package alert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"
)

func TestOnlyAStrangerWithManyUnrelatedPathsScans(t *testing.T) {
	for name, c := range map[string]struct {
		path, tenant string
		addresses    int
		want         string
	}{
		"a scanner":                       {"/%d.php", "", 1, "192.0.2.0"},
		"a customer whose route has gone": {"/api/items/%d", "", 1, ""},
		"a tenant":                        {"/%d", "acme", 1, ""},
		"several visitors":                {"/%d", "", 2, ""},
	} {
		var requests []loggedRequest
		for i := range 100 {
			address := fmt.Sprint("192.0.2.", i%c.addresses)
			requests = append(requests, loggedRequest{Path: fmt.Sprintf(c.path, i), Tenant: c.tenant, Address: address})
		}
		if got := describeSenders(&Alert{Kind: ClientErrors}, requests).Scanner; got != c.want {
			t.Errorf("%s: the scanner is %q, want %q", name, got, c.want)
		}
	}
}

func TestTheLargestTenantIsNotNamedForAFaultOfMany(t *testing.T) {
	requests := append(slices.Repeat([]loggedRequest{{Tenant: "large"}}, 98), loggedRequest{Tenant: "a"}, loggedRequest{Tenant: "b"})
	if got, want := whereAndWhom(new(Alert), requests), []string{"3 tenants are affected"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnAlertIsSentWhenTheLogCannotBeRead(t *testing.T) {
	p := newPlatform(t, 1, &flow{"globex", "api", "", 300, time.Millisecond, 1})
	searches := 0
	p.o.SearchLog = func(context.Context, url.Values, int) ([]json.RawMessage, error) {
		searches++
		return nil, errors.New("the disk fails")
	}
	p.expect(t, 6*time.Minute, "firing error_rate route=api")
	if searches != 2 {
		t.Errorf("%d searches in the four minutes of the alert, want 2", searches)
	}
}
