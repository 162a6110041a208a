package node

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/humanize"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/node/configtest"
	"sluice/node/policies"
	"sluice/node/tlsfiles"
	"sluice/proxy"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/login"
	"sluice/tenant/store"
	"sluice/tls/acme"
	"sluice/waf/geo"
	"sluice/waf/openapi"
)

// expirySoon is how long before its expiry check warns about a certificate: as long as the alert.
const expirySoon = 7 * 24 * time.Hour

// compileAlone compiles doc as serve would, without starting anything. With errors there is no revision, unless they
// are only absent certificates or keys of services: no test and no question connects to a service.
func compileAlone(doc *conf.Document) (*proxy.Revision, *tlsfiles.Store, conf.Problems) {
	findTempDir(doc.Node.DataDir)
	quiet := slog.New(slog.DiscardHandler)
	certs := tlsfiles.New(doc, must.Get(replicated.Open(replicated.Options{})), quiet) // only a file can fail
	compile := func(serviceTLS func(conf.UpstreamTLS, string) (*tls.Config, error)) (*proxy.Revision, conf.Problems) {
		return proxy.New(proxy.Deps{
			Limiter: limiter.New(limiter.Options{}), Keys: auth.NewKeyStore(auth.KeyStoreOptions{}),
			Upstreams: upstream.NewRegistry(upstream.Options{TLS: serviceTLS}), UpstreamTLS: serviceTLS,
			Logins: new(login.Service), OpenAPI: openapi.NewLibrary("", quiet), GeoIP: geo.NewFiles(quiet),
			Metrics: telemetry.NewMetrics(telemetry.MetricsOptions{}), Log: quiet,
		}).Compile(doc)
	}
	compiled, problems := compile(certs.Service)
	others, _ := problems.SplitAbsent()
	if compiled == nil && others.Err() == nil {
		compiled, others = compile(func(conf.UpstreamTLS, string) (*tls.Config, error) { return new(tls.Config), nil })
		absent := slices.DeleteFunc(problems, func(p conf.Problem) bool { return !p.Absent })
		problems = append(absent, others...)
	}
	return compiled, certs, problems
}

// OpenOffline compiles doc for questions about it. It does not run its tests.
func OpenOffline(doc *conf.Document) (*configtest.Suite, error) {
	compiled, _, problems := compileAlone(doc)
	if compiled == nil {
		return nil, problems.Err()
	}
	return configtest.New(compiled), nil
}

// Check finds the problems that serve would find in doc, and runs its tests.
func Check(doc *conf.Document) conf.Problems {
	compiled, certs, problems := compileAlone(doc)
	if compiled != nil {
		tested, _ := configtest.New(compiled).Run(nil)
		problems = append(problems, tested...)
		problems = append(problems, compiled.ClosedByRoots()...)
	} else if len(doc.Tests) > 0 {
		notRun := warning(doc, "tests", "they run only when the rest of the file compiles", "")
		notRun.Advisory = true
		if others, _ := problems.SplitAbsent(); others.Err() == nil { // a check without secrets would pass
			notRun.Severity = conf.SeverityError
		}
		problems = append(problems, notRun)
	}
	refuse := func(path string, err error) {
		if err != nil {
			problems = append(problems, doc.Fault(path, err))
		}
	}

	_, err := trustedRoots(doc.TrustedCA)
	refuse("trusted_ca", err)
	for i, l := range doc.Listeners {
		if l.TLS == nil {
			continue
		}
		path := fmt.Sprintf("listeners[%d].tls", i)
		_, err := certs.Listener(*l.TLS)
		refuse(path, err)
		if err == nil {
			problems = append(problems, checkCertificates(doc, path, l.TLS, certs)...)
		}
	}
	if own := doc.Admin.TLS; own != nil {
		_, err := certs.Admin(*own)
		refuse("admin.tls", err)
	}
	problems = append(problems, policies.CheckOwnDatabase(doc)...)
	problems = append(problems, checkStoredRules(doc)...)
	if doc.Store != nil {
		// Only a warning: serve starts without a database.
		if err := store.CheckURL(doc.Store.URL.Reveal()); err != nil {
			problems = append(problems, warning(doc, "store.url", "the database cannot be used: "+err.Error(), ""))
		}
	}
	for path, files := range doc.ReceiversTLS() {
		_, err := callout.TLS(files).Config()
		refuse(path, err)
	}
	refuse("redis.tls", checkRedis(doc, certs))
	return append(problems, checkBodySizes(doc)...)
}

func warning(doc *conf.Document, path, text, hint string) conf.Problem {
	return conf.Problem{Position: doc.Pos(path), Path: path, Severity: conf.SeverityWarning, Message: text, Hint: hint}
}

// checkCertificates warns when the CA's limits do not allow all first certificates of a listener at once, and
// about its files.
func checkCertificates(doc *conf.Document, path string, t *conf.TLS, certs *tlsfiles.Store) (warnings conf.Problems) {
	if t.ACME != nil {
		if wait, limit := acme.Delay(t.ACME); wait > 0 {
			warnings = append(warnings, warning(doc, path+".acme.domains",
				fmt.Sprintf("the first certificates for these %d domains take %s, because of the CA's "+
					"limit of %s", len(t.ACME.Domains), humanize.About(wait), limit),
				"use a wildcard; if the CA has raised the limit for you, write it in acme.limits."+limit))
		}
	}
	store := certs.Certificates(*t)
	for _, e := range store.NotAfter() {
		if !e.NotAfter.Before(time.Now().Add(expirySoon)) {
			continue
		}
		hint := "replace the file; the new certificate is loaded automatically"
		if e.Intermediate != "" {
			hint = "put the CA's current chain into the file; if this is a cross-signed root that no client needs, remove it"
		}
		warnings = append(warnings, warning(doc, path+".certificates",
			e.Subject()+" expires "+e.NotAfter.UTC().Format(time.RFC3339), hint))
	}
	for _, file := range store.Incomplete() {
		warnings = append(warnings, warning(doc, path+".certificates",
			file+" lacks the certificate of its issuer, so clients other than browsers reject the connection",
			"append it to the file, or use the CA's fullchain.pem"))
	}
	return warnings
}

// checkRedis loads the TLS files for Redis. A running process does that for the first connection, and treats an
// error like a Redis that does not respond.
func checkRedis(doc *conf.Document, certs *tlsfiles.Store) error {
	if doc.Redis == nil || doc.Redis.TLS == nil {
		return nil
	}
	_, err := certs.Redis(*doc.Redis.TLS, "redis")
	return err
}
