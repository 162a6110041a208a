package k6

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/issuers"
	"sluice/test/internal/tutorial"
)

const k6Config = `
node: {data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}"}
  - {address: "{{.Secure}}", tls: {certificates: [{cert: "{{.Dir}}/api.pem", key: "{{.Dir}}/api-key.pem"}]}}
admin: {address: "{{.Admin}}"}
auth:
  issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]
  super_admin_permission: platform:admin
tiers: {small: {requests: 30, per: 1h}}
limits: {default_tier: small}
services: {items: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /api/*, service: items, strip: /api}]
logs: {access: {file: "{{.Dir}}/access.log"}}
`

func needK6(t *testing.T) {
	if _, err := os.Stat(filepath.Join(testkit.Root(t), "bin/k6")); err != nil {
		t.Fatal("This test needs k6: put your own on the PATH, and run make bin/k6.")
	}
}

// runK6 runs a script with nothing but environment variables. It returns the exit code and the output.
func runK6(t *testing.T, script string, env map[string]string) (code int, output string) {
	root := testkit.Root(t)
	cmd := exec.CommandContext(t.Context(), filepath.Join(root, "bin/k6"), "run", "--quiet", "--no-color", "--address", "", filepath.Join(root, "loadtest/k6", script+".js"))
	cmd.Env = append(os.Environ(), "K6_NO_USAGE_REPORT=true")
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Errorf("%s: %v", script, err)
		return -1, ""
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// lossyGateway loses every third request of each kind and every WebSocket after the first, and admits more requests
// than the quota that it names.
func lossyGateway(t *testing.T) string {
	var requests, slowRequests, sockets, quota atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ofItsKind := &requests
		if r.URL.Path == "/slow" {
			ofItsKind = &slowRequests
		}
		switch {
		case r.URL.Path == "/ws":
			socket, err := websocket.Accept(w, r, nil)
			if err != nil {
				return
			}
			if sockets.Add(1) > 1 {
				socket.Close(websocket.StatusInternalError, "")
			}
			socket.Read(r.Context())
			socket.CloseNow()
		case r.URL.Path == "/quota":
			w.Header().Set("X-RateLimit-Limit", "5")
			w.Header().Set("RateLimit-Policy", `"tenant";q=5;w=3600`)
			if quota.Add(1) > 20 {
				w.Header().Set("Retry-After", "3600")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		case r.URL.Path == "/endless":
			w.Header().Set("X-RateLimit-Limit", "5")
			w.Header().Set("RateLimit-Policy", `"tenant";q=5;w=3600`)
		case r.URL.Path == "/turn":
			// The clock passes a full minute, which gives a sliding window nothing back.
			w.Header().Set("X-RateLimit-Limit", "5")
			w.Header().Set("RateLimit-Policy", `"tenant";q=5;w=60`)
			w.Header().Set("X-RateLimit-Reset", "1800000030")
			if quota.Add(1) > 9 {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		case r.URL.Path == "/fixed":
			w.Header().Set("X-RateLimit-Limit", "5")
			w.Header().Set("RateLimit-Policy", `"tenant";q=5;w=3600`)
			n := quota.Add(1)
			w.Header().Set("X-RateLimit-Reset", strconv.FormatInt(1800000000+3600*min(n/5, 1), 10))
			if n > 9 {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		case r.URL.Path == "/breaks":
			if requests.Add(1) > 10 {
				w.WriteHeader(http.StatusInternalServerError)
			}
		case ofItsKind.Add(1)%3 == 0:
			w.Header().Set("Content-Length", "100")
			io.WriteString(w, "not all")
		default:
			io.WriteString(w, "ok")
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// TestLoadScripts runs every k6 script by environment variables alone: against a gateway with a FastAPI service, where
// it must pass, and against one that loses requests, where it must fail. Mistakes of the user get one sentence.
func TestLoadScripts(t *testing.T) {
	needK6(t)
	t.Parallel()
	i := issuers.Start(t)
	dir := t.TempDir()
	catest.WriteCert(t, dir, "api", 1, "api.example")
	secure, api := testkit.FreeAddr(t), testkit.StartFastAPI(t)
	g := testkit.StartGateway(t, k6Config, map[string]any{"Dir": dir, "Secure": secure, "Issuer": i.URL(), "Upstream": api.URL})
	admin := issuers.Token(t, i, issuer.Claims{Tenant: "operators", Permissions: []string{"platform:admin"}})
	acme, bolt := issuers.Token(t, i, issuer.Claims{Tenant: "acme"}), issuers.Token(t, i, issuer.Claims{Tenant: "bolt"})

	// The load is small, and no latency is too high, so that a busy machine does not matter.
	small := map[string]string{
		"RATE": "6", "RATIO": "2", "ROUNDS": "1", "WARMUP": "0", "DURATION": "1s", "CONNECTIONS": "3", "OVER": "5", "MAX_P50": "60000", "MAX_P99": "60000",
	}
	with := func(pairs ...string) map[string]string {
		env := make(map[string]string)
		for name, value := range small {
			env[name] = value
		}
		for n := 0; n < len(pairs); n += 2 {
			env[pairs[n]] = pairs[n+1]
		}
		return env
	}
	good := []string{
		"BASE_URL", g.URL, "TOKEN", admin, "TOKENS", admin + " " + admin,
		"REQUEST_PATH", "/api/health", "SLOW_PATH", "/api/slow?seconds=0.2", "WS_PATH", "/api/ws",
	}
	bad := func(pairs ...string) map[string]string {
		env := []string{"BASE_URL", lossyGateway(t), "TOKENS", "a b", "REQUEST_PATH", "/x", "SLOW_PATH", "/slow", "WS_PATH", "/ws"}
		return with(append(env, pairs...)...)
	}
	runs := []struct {
		script string
		env    map[string]string
		code   int
		want   string
	}{
		{"baseline", with(good...), 0, `passed`},
		{"baseline", with(append(good, "DIRECT_URL", api.URL+"/health")...), 0, `(?s)direct .*gateway .*added .*passed`},
		{"tenants", with(append(good, "TOKENS", acme+","+bolt)...), 0, `(?s)uses up the quota.*tenant-1 +30 +30 +5 +0\n.*tenant-2 +30 +30 +5 +0\n.*passed`},
		{"fairness", with(good...), 0, `passed`},
		{"spike", with(good...), 0, `(?s)Recovered 0 s.*passed`},
		{"soak", with(good...), 0, `passed`},
		{"websocket", with(good...), 0, `(?s)3 opened, 0 ended early.*passed`},
		{"upgrade", with(good...), 0, `(?s)No upgrade was noticed.*passed`},

		{"baseline", bad(), 99, `(?s)FAILED: requests failed.*the connection ended before the answer was complete`},
		{"tenants", bad("REQUEST_PATH", "/quota"), 99, `FAILED: .*got more than its quota`},
		{"tenants", bad("REQUEST_PATH", "/endless"), 99, `(?s)tenant-1 +5 +10 +0 .*more than its quota.*never rejected`},
		{"tenants", bad("REQUEST_PATH", "/turn", "TOKENS", "a"), 99, `got more than its quota`},
		{"tenants", bad("REQUEST_PATH", "/fixed", "TOKENS", "a", "VUS", "1"), 0, `(?s)tenant-1 +5 +9 +5 .*passed`},
		{"spike", bad("REQUEST_PATH", "/breaks"), 99, `No recovery`},
		{"fairness", bad(), 99, `FAILED: more than 1 % of the usual requests failed`},
		{"spike", bad(), 99, `FAILED: more than 1 % of the requests failed during the spike`},
		{"soak", bad(), 99, `FAILED: more than 1 of 1000 requests failed`},
		{"websocket", bad(), 99, `(?s)FAILED: WebSockets ended early.*closed after an error in the service`},
		{"upgrade", bad(), 99, `FAILED: requests were lost; long answers were lost; WebSockets ended early`},

		{"soak", with(), 107, `Set BASE_URL to the address of the gateway`},
		{"soak", with("BASE_URL", g.URL, "RATE", "many"), 107, `RATE is .*many.*, but must be a number`},
		{"fairness", with("BASE_URL", g.URL, "TOKEN", acme), 107, `Set TOKENS to the tokens of two or more tenants`},
		{"spike", with("BASE_URL", "http://"+testkit.FreeAddr(t)), 108, `Nothing listens there`},
		{"spike", with("BASE_URL", "https://"+secure), 108, `set INSECURE=1`},
		{"spike", with("BASE_URL", "https://"+secure, "INSECURE", "1", "TOKEN", "wrong", "REQUEST_PATH", "/api/health"), 108, `answers 401\..* Set TOKEN to a valid access token`},
		{"spike", with("BASE_URL", g.URL, "TOKEN", admin, "REQUEST_PATH", "api/nothing"), 108, `/api/nothing answers 404\..* Set REQUEST_PATH`},
		{"websocket", with("BASE_URL", g.URL, "TOKEN", admin, "WS_PATH", "/api/health"), 108, `another WS_PATH`},
		{"spike", with(append(good, "TOKEN", issuers.Token(t, i, issuer.Claims{Tenant: "cord"}), "RATE", "1000")...), 108, `The limit .*tenant.* admits`},
	}
	var all sync.WaitGroup
	for _, run := range runs {
		all.Go(func() {
			code, out := runK6(t, run.script, run.env)
			if code != run.code || !regexp.MustCompile(run.want).MatchString(out) {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s", run.script, code, run.code, run.want, out)
			}
			if strings.Contains(out, ".js:") {
				t.Errorf("%s: a stack trace:\n%s", run.script, out)
			}
		})
	}
	all.Wait()
}

// TestLoadScriptsInTheTutorial follows docs/tutorial.md with its load test.
func TestLoadScriptsInTheTutorial(t *testing.T) {
	needK6(t)
	tutorial.Follow(t, func(string) bool { return true })
}
