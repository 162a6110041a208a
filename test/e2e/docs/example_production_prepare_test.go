package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/production"
)

const (
	liveIssuer   = "ISSUER=https://live.eu.auth0.com/\n"
	liveAudience = "AUDIENCE=https://api.acme.example\n"
)

// exampleCopy is a folder with the files of the production example, and a certificate for the API.
type exampleCopy struct {
	t   *testing.T
	dir string
}

func copyExample(t *testing.T) exampleCopy {
	long.Needs(t, "openssl")
	long.Needs(t, "envsubst")
	c := exampleCopy{t: t, dir: testkit.Example(t, "production", production.Files...)}
	c.mustRun(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=api.acme.example \
		-addext subjectAltName=DNS:api.acme.example -out api.pem -keyout api-key.pem`)
	return c
}

// run runs commands of the shell in the folder. They must not take its exported variables for those of the nodes.
func (c exampleCopy) run(script string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), "sh", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "SLUICE="+testkit.Sluice(c.t), "SLUICE_REPO="+testkit.Root(c.t),
		"ISSUER=https://shell.example/", "AUDIENCE=shell", "SERVICE_URL=http://shell.example",
		"BILLING_URL=http://shell.example", "REDIS_IP=10.9.9.9")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c exampleCopy) mustRun(script string) string {
	c.t.Helper()
	out, err := c.run(script)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// setIssuer replaces the lines for ISSUER and AUDIENCE in the file environment.
func (c exampleCopy) setIssuer(lines string) {
	path := filepath.Join(c.dir, "environment")
	others := regexp.MustCompile(`(?m)^(ISSUER|AUDIENCE)=.*\n`).ReplaceAll(must.Get(os.ReadFile(path)), nil)
	must.Do(os.WriteFile(path, append(others, lines+"\n"...), 0o600))
}

func TestPrepareNeedsTheIssuerOfProduction(t *testing.T) {
	t.Parallel()
	c := copyExample(t)
	rejects := func(what, variable string) {
		t.Helper()
		if out, err := c.run("./prepare"); err == nil || !strings.HasPrefix(out, variable+" is not set") {
			t.Errorf("with %q, prepare prints %q, %v; want an error about %s", what, out, err, variable)
		}
		c.mustRun("test ! -e machines")
	}
	rejects("the shipped file", "ISSUER")
	for _, issuer := range []string{"${ISSUER}", "${ISSUER:-https://dev.example/}", "${env:ISSUER:-https://dev.example/}"} {
		c.mustRun(`echo 'auth: {issuers: [{issuer: "` + issuer + `", audience: "${AUDIENCE:-dev}"}]}' >api.yaml`)
		for lines, variable := range map[string]string{
			liveAudience:               "ISSUER",
			liveAudience + "ISSUER=\n": "ISSUER",
			liveAudience + `ISSUER=""`: "ISSUER",
			liveAudience + "ISSUER=https://YOUR-DOMAIN.auth0.com/": "ISSUER",
			liveIssuer:                 "AUDIENCE",
			liveIssuer + "AUDIENCE=\n": "AUDIENCE",
		} {
			c.setIssuer(lines)
			rejects(issuer+" and "+lines, variable)
		}
	}

	// A service with its own login has no issuer.
	c.mustRun(`printf '%s\n' '# no ${ISSUER}' 'routes: [{path: /, respond: "${ISSUER_NAME:-none}"}]' >api.yaml`)
	c.setIssuer("")
	c.mustRun("./prepare; cmp api.yaml machines/gw-3/api.yaml")
}

func TestPrepareNeedsTheServiceOfProduction(t *testing.T) {
	t.Parallel()
	c := copyExample(t)
	c.mustRun(`echo 'services: {api: {upstreams: "${SERVICE_URL:-http://127.0.0.1:8000}"}}' >api.yaml`)
	for _, edit := range []string{`s/^SERVICE_URL=.*/SERVICE_URL=""/`, "/^SERVICE_URL=/d"} {
		out, err := c.run("sed -i '" + edit + "' environment; ./prepare")
		if err == nil || !strings.HasPrefix(out, "SERVICE_URL is not set") {
			t.Errorf("after %s, prepare prints %q, %v; want an error about SERVICE_URL", edit, out, err)
		}
		c.mustRun("test ! -e machines")
	}
	c.mustRun(`echo 'services: {api: {upstreams: "http://10.0.0.8:8000"}}  # or ${SERVICE_URL}' >api.yaml; ./prepare`)
}

func TestPrepareFollowsTheFilesOfServices(t *testing.T) {
	t.Parallel()
	c := copyExample(t)
	c.setIssuer(liveIssuer + liveAudience)
	c.mustRun(`echo 'services: {billing: {upstreams: "${BILLING_URL:-http://127.0.0.1:8001}"}} # ${OLD_URL:-a}' \
		>api-billing.yaml`)
	if out, err := c.run("./prepare"); err == nil || !strings.HasPrefix(out, "BILLING_URL is not set") {
		t.Errorf("prepare prints %q, %v; want an error about BILLING_URL", out, err)
	}
	c.mustRun(`echo BILLING_URL=http://10.0.0.10:8001 >>environment; ./prepare
		cmp api-billing.yaml machines/gw-2/api-billing.yaml
		rm api-billing.yaml; ./prepare; test ! -e machines/gw-2/api-billing.yaml`)
}

func TestEnvironmentsShareNoSecret(t *testing.T) {
	t.Parallel()
	c := copyExample(t)
	c.setIssuer(liveIssuer + liveAudience)
	c.mustRun(`./prepare; cp -r machines first; mkdir other; cp environment other; cp environment staging
		sed 's/^REDIS_IP=.*/REDIS_IP=/; s/live/staging/' environment >environment.staging`)
	for _, file := range []string{"environment.staging", "environment.absent", "other/environment", "staging"} {
		if out, err := c.run("./prepare " + file); err == nil { // the first has no certificate yet
			t.Errorf("prepare takes %s, and prints %q", file, out)
		}
	}
	c.mustRun(`echo chain >api.staging.pem; echo key >api-key.staging.pem; ./prepare ./environment.staging
		diff -r first machines
		./prepare environment; cmp first/secrets machines/secrets; cmp first/ca.pem machines/ca.pem
		cmp api.staging.pem machines.staging/gw-1/api.pem; cmp api-key.staging.pem machines.staging/gw-1/api-key.pem
		test ! -e machines.staging/redis`)
	for _, secrets := range []string{"cut -d= -f2- machines/secrets", "sed -sn 3p machines/ca.pem machines/ca-key.pem"} {
		if shared := c.mustRun(secrets + " | grep -rlFf - machines.staging || true"); shared != "" {
			t.Errorf("these files have the output of %s:\n%s", secrets, shared)
		}
	}
}

func TestPrepareRejectsAnEnvironmentThatWouldMislead(t *testing.T) {
	t.Parallel()
	c := copyExample(t)
	c.setIssuer(liveIssuer + liveAudience)
	c.mustRun("touch api.staging.pem api-key.staging.pem api.production-us.pem api-key.production-us.pem")
	for edit, want := range map[string]string{
		"":                                  "production would accept this environment's tokens",
		"s/live/staging/; /^REDIS_IP=/d":    "REDIS_IP is missing",
		"s/live/staging/; s/^ISS/export &/": "systemd ignores lines with export",
	} {
		out, err := c.run("sed '" + edit + "' environment >environment.staging; ./prepare environment.staging")
		if err == nil || !strings.HasPrefix(out, want) {
			t.Errorf("after %q, prepare prints %q, %v; want %q", edit, out, err, want)
		}
		c.mustRun("test ! -e machines.staging")
	}
	c.mustRun("cp environment environment.production-us; ./prepare environment.production-us")

	// A file with only the operator's own secret gets the others, too.
	c.mustRun(`mkdir machines; printf ALERT_WEBHOOK=https://a.example >machines/secrets; ./prepare
		grep -qx ALERT_WEBHOOK=https://a.example machines/secrets; grep -q '^DB_PASSWORD=.' machines/secrets
		sed -i /^ADMIN_TOKEN=/d machines/secrets; cp machines/secrets kept
		./prepare 2>&1 | grep 'gets new secrets: ADMIN_TOKEN[.]'
		grep -v ^ADMIN_TOKEN= machines/secrets | cmp - kept; grep -q ^ADMIN_TOKEN=. machines/secrets`)
	out, err := c.run(`sed -i 's/api-[*]/api-shop/' sluice.yaml; touch api-shop.yaml api-billing.yaml; ./prepare`)
	if err == nil || !strings.HasPrefix(out, "sluice.yaml lacks api-billing.yaml") {
		t.Errorf("prepare prints %q, %v; want an error about include", out, err)
	}
}

func TestCheckTakesVariablesOnlyFromTheEnvFile(t *testing.T) {
	t.Parallel()
	c := copyExample(t)
	c.mustRun(`echo 'services: {a: {upstreams: "${SERVICE_URL}"}}' >own.yaml`)
	for text, want := range map[string]string{
		`SERVICE_URL = "http://a.example"`:    "own.yaml: ok",
		"SERVICE_URL=nonsense":                "exit 1", // although the shell has a good one
		"":                                    "SERVICE_URL is not set",
		"export SERVICE_URL=http://a.example": "own:1: warning: systemd ignores this line",
		`SERVICE_URL=http://a.example\nA=\0`:  "own is not UTF-8 text",
	} {
		out := c.mustRun(`printf '` + text + `' >own; "$SLUICE" check --env-file own own.yaml || echo exit $?`)
		if !strings.Contains(out, want) {
			t.Errorf("with %q, check prints %q, want %q", text, out, want)
		}
	}
}

func TestTheExampleOfTheLastReleaseKeepsWorking(t *testing.T) {
	t.Parallel()
	long.Needs(t, "git")
	for name, files := range map[string][]string{
		"all its files":              {"prepare", "environment", "sluice.yaml"},
		"its environment":            {"environment"},
		"its environment and routes": {"environment", "sluice.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			c := copyExample(t)
			for _, file := range files {
				c.mustRun(`git -C "$SLUICE_REPO" show ` + testkit.LastRelease + ":examples/production/" + file + " >" + file)
			}
			c.mustRun("sed -i 's|^AUDIENCE=$|AUDIENCE=https://api.acme.example|' environment")
			c.mustRun("sed -i 's/YOUR-TENANT/live/; s/10[.]0[.]0[.]/127.0.0./' environment; ./prepare")
			out := c.mustRun(`"$SLUICE" check --production --env-file machines/gw-1/environment machines/gw-1/sluice.yaml`)
			if !strings.HasSuffix(out, ": ready for production\n") || strings.Contains(out, "warning") {
				t.Errorf("check --production prints\n%s", out)
			}
		})
	}
}
