package policies

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"sluice/conf/conftest"
	"sluice/limiter"
	"sluice/proxy"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// buggyLog panics when it is to write a warning. The compiler of tiers writes one for a limit on an unknown route.
type buggyLog struct{}

func (buggyLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "WARN") {
		panic("a fault of the test")
	}
	return len(line), nil
}

func TestAPolicyThatMeetsABugIsRejectedAlone(t *testing.T) {
	g := proxy.New(proxy.Deps{
		Limiter: limiter.New(limiter.Options{}), Keys: auth.NewKeyStore(auth.KeyStoreOptions{}),
		Upstreams: upstream.NewRegistry(upstream.Options{}), Metrics: telemetry.NewMetrics(telemetry.MetricsOptions{}),
		Log: slog.New(slog.NewTextHandler(buggyLog{}, nil)),
	})
	reload := func(route string) error {
		revision, problems := g.Compile(conftest.Document(t, "waf: {mode: 'off'}\nroutes: [{name: "+route+", path: /, respond: ok, auth: none}]"))
		return append(problems, g.Apply(revision)...).Err()
	}
	if err := reload("known"); err != nil {
		t.Fatal(err)
	}
	p := &Policies{o: Options{Gateway: g, Follow: func([]store.Object, bool) {}}, rejected: map[string]error{}}
	tier := func(requests, route string) store.Object {
		body := `{"limits":[{"requests":` + requests + `},{"name":"x","requests":1,"routes":["` + route + `"]}]}`
		return store.Object{Kind: store.KindTier, ID: "gold", Body: json.RawMessage(body)}
	}
	want := func(after string, quota int64, rejected int) {
		t.Helper()
		lists, _ := g.CountSecurityPolicies()
		if got := g.Buckets("acme", "")[0].Rule.Limit(); got != quota || lists != 1 || len(p.rejected) != rejected {
			t.Errorf("after %s: a quota of %d, %d lists, rejected %v; want %d, 1 and %d", after, got, lists, p.rejected, quota, rejected)
		}
	}
	p.apply([]store.Object{
		{Kind: store.KindTenant, ID: "acme", Body: json.RawMessage(`{"tier":"gold"}`)},
		tier("7", "unknown"),
		{Kind: store.KindAddressList, ID: "bad", Body: json.RawMessage(`{"action":"deny","networks":["192.0.2.0/24"]}`)},
	}, true)
	want("a start with the bug", 1000, 1)
	p.apply([]store.Object{tier("8", "known")}, false)
	want("its repair", 8, 0)
	p.apply([]store.Object{tier("9", "unknown")}, false)
	want("a change with the bug", 8, 1)
	if err := reload("known"); err != nil {
		t.Errorf("the rejected tier stops a reload: %v", err)
	}
	if err := reload("renamed"); err == nil || g.Document().Routes[0].Name != "known" {
		t.Errorf("a file with which a tier meets the bug is not rejected: %v", err)
	}
	want("reloads", 8, 1)
}
