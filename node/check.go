package node

import (
	"fmt"
	"log/slog"
	"time"

	"sluice/auth"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/limiter"
	"sluice/login"
	"sluice/node/acme"
	"sluice/node/policies"
	"sluice/node/tlsfiles"
	"sluice/proxy"
	"sluice/proxy/upstream"
	"sluice/store"
	"sluice/telemetry"
	"sluice/waf/openapi"
)

// expirySoon is how long before its expiry check warns about a certificate: as long as the alert.
const expirySoon = 7 * 24 * time.Hour

// Check compiles doc as serve would, without starting anything, so that both find the same problems.
func Check(doc *conf.Document) conf.Problems {
	findTempDir(doc.Node.DataDir)
	quiet := slog.New(slog.DiscardHandler)
	entries, err := replicated.Open(replicated.Options{})
	if err != nil {
		panic("BUG: " + err.Error()) // only for a file
	}
	certs := tlsfiles.New(doc, entries, quiet)
	g := proxy.New(proxy.Deps{
		Limiter: limiter.New(limiter.Options{}), Keys: auth.NewKeyStore(auth.KeyStoreOptions{}),
		Upstreams: upstream.NewRegistry(upstream.Options{TLS: certs.Service}), OpenAPI: openapi.NewLibrary("", quiet), UpstreamTLS: certs.Service,
		Logins:  new(login.Service),
		Metrics: telemetry.NewMetrics(telemetry.MetricsOptions{}), Log: quiet,
	})
	_, problems := g.Compile(doc)
	problems = append(problems, checkTrustedCA(doc)...)
	for i, l := range doc.Listeners {
		if l.TLS == nil {
			continue
		}
		if _, err := certs.Listener(*l.TLS); err != nil {
			path := fmt.Sprintf("listeners[%d].tls", i)
			problems = append(problems, conf.Problem{Position: doc.Pos(path), Path: path, Message: err.Error()})
			continue
		}
		if a := l.TLS.ACME; a != nil {
			problems = append(problems, checkOrders(doc, fmt.Sprintf("listeners[%d].tls.acme.domains", i), a)...)
		}
		path := fmt.Sprintf("listeners[%d].tls.certificates", i)
		warn := func(hint, format string, args ...any) {
			problems = append(problems, conf.Problem{
				Position: doc.Pos(path), Path: path, Severity: conf.SeverityWarning, Message: fmt.Sprintf(format, args...), Hint: hint,
			})
		}
		store := certs.Certificates(*l.TLS)
		for _, e := range store.NotAfter() {
			if e.NotAfter.Before(time.Now().Add(expirySoon)) {
				warn("replace the file; the new certificate is loaded automatically",
					"the certificate of %s expires %s", e.Name, e.NotAfter.UTC().Format(time.RFC3339))
			}
		}
		for _, file := range store.Incomplete() {
			warn("append it to the file, or use the authority's fullchain.pem",
				"%s lacks the certificate of its issuer, so clients other than browsers refuse the connection", file)
		}
	}
	if own := doc.Admin.TLS; own != nil {
		if _, err := certs.Admin(*own); err != nil {
			problems = append(problems, conf.Problem{Position: doc.Pos("admin.tls"), Path: "admin.tls", Message: err.Error()})
		}
	}
	problems = append(problems, policies.CheckOwnDatabase(doc)...)
	if doc.Store != nil {
		// Only a warning: serve starts without a database.
		if err := store.CheckURL(doc.Store.URL.Reveal()); err != nil {
			problems = append(problems, conf.Problem{Position: doc.Pos("store.url"), Path: "store.url", Severity: conf.SeverityWarning,
				Message: "the database cannot be used: " + err.Error()})
		}
	}
	if err := checkRedis(doc, certs); err != nil {
		problems = append(problems, conf.Problem{Position: doc.Pos("redis.tls"), Path: "redis.tls", Message: err.Error()})
	}
	return problems
}

// checkOrders warns when the authority's limits do not allow all first certificates at once.
func checkOrders(doc *conf.Document, path string, a *conf.ACME) conf.Problems {
	wait, limit := acme.Delay(a)
	if wait == 0 {
		return nil
	}
	return conf.Problems{{
		Position: doc.Pos(path), Path: path, Severity: conf.SeverityWarning,
		Message: fmt.Sprintf("the first certificates for these %d domains take %s, because of the authority's limit of %s",
			len(a.Domains), humanize.About(wait), limit),
		Hint: "use a wildcard; if the authority has raised the limit for you, write it in acme.limits." + limit,
	}}
}
