package node

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/configtest"
	"sluice/proxy"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// use makes doc the configuration of requests, and returns the sockets that it needs. They accept nothing yet. With
// errors in problems, nothing has changed. The caller holds a.served.mu.
func (a *app) use(doc *conf.Document) (kept *proxy.Prepared, problems conf.Problems) {
	objects := a.served.currentObjects()
	all := doc.With(objects)
	compiled, problems := a.gateway.Compile(all)
	if problems.Err() != nil {
		return nil, problems
	}
	warnings := problems
	var prepared *proxy.Prepared
	defer func() {
		if kept == nil {
			prepared.Close()
			a.gateway.Discard(compiled)
		}
	}()
	var tested conf.Problems
	var failures configtest.Failures
	failure := doc.Step("tests", func() { tested, failures = configtest.New(compiled).Run(a.served.failures) })
	tested = append(tested, failure...)
	coldStart := doc == a.startConfig && !a.chain.HasPredecessor() // no other configuration could serve
	if tested.Err() != nil && !coldStart {
		return nil, tested
	}
	commitRedaction, err := a.logs.redactor.prepare(doc)
	if err != nil {
		return nil, conf.Problems{{Position: doc.Pos("logs.redact"), Path: "logs.redact", Message: err.Error()}}
	}
	prepared, problems = a.listeners.Prepare(all)
	if problems.Err() != nil {
		return nil, problems
	}
	if problems := a.gateway.Apply(compiled); problems != nil {
		return nil, problems
	}
	commitRedaction()
	a.served.file = doc
	a.served.compiled = warnings
	a.served.handOver(objects)
	a.level.Set(logLevel(doc.Logs.Level))
	a.captures.apply(doc)
	a.limits.ShareAddresses(doc.Limits.ShareAddresses)
	if doc.Traces != nil {
		a.logs.tracer.Sample(float64(doc.Traces.Sample))
	}
	a.served.refresh()
	a.reportTests(tested, failures)
	return prepared, nil
}

// reportTests reports the results of the tests of the configuration in force. The caller holds a.served.mu.
func (a *app) reportTests(results conf.Problems, failures configtest.Failures) {
	a.served.tested, a.served.failures = results, failures
	var positions []string
	for i, p := range results {
		results[i].Severity = conf.SeverityWarning
		if !p.Advisory {
			positions = append(positions, p.Position.String())
			a.log.Warn("a test of the configuration fails; it is in force all the same", telemetry.KeyError, p)
		}
	}
	var trouble error // it has no details, because /readyz needs no credential
	if positions != nil {
		trouble = fmt.Errorf("failing tests: %d, at %s; sluice check says why",
			max(len(failures), len(positions)), strings.Join(positions, ", "))
	}
	a.health.Degrade("tests", trouble)
}

// warnings returns what an operator who reloads must know about the configuration in force.
func (a *app) warnings() conf.Problems {
	tiers := a.gateway.TierWarnings()
	roots := a.gateway.OpenedByRoots(a.reloader.InForce())
	prefixes := a.gateway.RepeatedPrefixes()
	a.served.mu.Lock()
	defer a.served.mu.Unlock()
	return slices.Concat(tiers, roots, prefixes, a.served.tested)
}

// compileWarnings returns the warnings from compiling the configuration in force.
func (a *app) compileWarnings() conf.Problems {
	a.served.mu.Lock()
	defer a.served.mu.Unlock()
	return a.served.compiled
}

// apply applies doc, or returns the problems and changes nothing.
func (a *app) apply(doc *conf.Document) conf.Problems {
	a.served.mu.Lock()
	defer a.served.mu.Unlock()
	before := a.served.file
	problems := a.switchTo(doc)
	if problems != nil && a.served.file != before { // a bug has stopped a late step
		problems = append(problems, a.switchTo(before)...)
	}
	a.certs.Retain(a.served.file) // the files of a rejected document were opened, too
	if problems != nil {
		return problems
	}
	a.usePasswords(doc)
	warnings := a.restartWarnings(doc)
	a.health.Degrade("restart", awaitingRestart(warnings))
	return warnings
}

// switchTo runs the steps of a reload up to the first that fails. Tests make each step of this list fail.
func (a *app) switchTo(doc *conf.Document) (problems conf.Problems) {
	var prepared *proxy.Prepared
	defer func() { prepared.Close() }()
	for _, run := range []func(){
		func() { prepared, problems = a.use(doc) },
		func() { a.alerts.apply(doc) },
		func() { a.listeners.Commit(prepared) },
		func() { a.certs.ACME.Use(doc.Listeners) },
		func() { a.certs.ACME.UseProofResolvers(doc.SelfService.ProofResolvers()) },
	} {
		failure := doc.Step("reload", run)
		problems = append(problems, failure...)
		if problems.Err() != nil {
			return problems
		}
	}
	return nil
}

// recompile compiles the configuration in force again, so that its limits get their new revision.
func (a *app) recompile() {
	a.served.mu.Lock()
	defer a.served.mu.Unlock()
	compiled, problems := a.gateway.Compile(a.served.file.With(a.served.currentObjects()))
	if problems.Err() == nil {
		problems = a.gateway.Apply(compiled)
	}
	if err := problems.Err(); err != nil {
		a.log.Error("other nodes may keep earlier limits until the next reload", telemetry.KeyError, err)
	}
}

// restartWarnings warns about changes that need a restart.
func (a *app) restartWarnings(doc *conf.Document) (warnings conf.Problems) {
	for _, path := range a.needsUpgrade(doc) {
		warnings = append(warnings, warning(doc, path, "changed, which takes effect with the next start", ""))
	}
	warnings.Sort()
	return warnings
}

// needsUpgrade returns the changed settings that only a new process applies.
func (a *app) needsUpgrade(doc *conf.Document) (paths []string) {
	was := a.startConfig
	for path, same := range map[string]bool{
		"node.name":        was.Node.Name == doc.Node.Name,
		"node.data_dir":    was.Node.DataDir == doc.Node.DataDir,
		"admin.address":    was.Admin.Address == doc.Admin.Address,
		"admin.token":      was.Admin.Token == doc.Admin.Token,
		"admin.tls":        reflect.DeepEqual(was.Admin.TLS, doc.Admin.TLS),
		"admin.oidc":       reflect.DeepEqual(was.Admin.OIDC, doc.Admin.OIDC),
		"admin.session":    was.Admin.Session == doc.Admin.Session,
		"trusted_ca":       reflect.DeepEqual(was.TrustedCA, doc.TrustedCA),
		"logs.format":      was.Logs.Format == doc.Logs.Format,
		"logs.access":      was.Logs.Access == doc.Logs.Access,
		"logs.security":    was.Logs.Security == doc.Logs.Security,
		"logs.payload":     samePayloadFile(&was.Logs.Payload, &doc.Logs.Payload),
		"logs.outputs":     reflect.DeepEqual(was.Logs.Outputs, doc.Logs.Outputs),
		"traces":           sameCollector(was.Traces, doc.Traces),
		"cluster":          reflect.DeepEqual(was.Cluster, doc.Cluster),
		"kubernetes":       reflect.DeepEqual(was.Kubernetes, doc.Kubernetes),
		"redis":            sameRedis(was.Redis, doc.Redis),
		"store":            sameStore(was.Store, doc.Store),
		"usage.mode":       was.Usage.Mode == doc.Usage.Mode,
		"limits.durable":   was.Limits.Durable == doc.Limits.Durable,
		"limits.key":       was.Limits.Key == doc.Limits.Key,
		"limits.partition": was.Limits.Partition == doc.Limits.Partition,
	} {
		if !same {
			paths = append(paths, path)
		}
	}
	paths = append(paths, a.startFiles.NeedUpgrade()...)
	slices.Sort(paths)
	return slices.Compact(paths)
}

// usePasswords gives new connections the passwords of doc, unless these may belong to other servers or users.
func (a *app) usePasswords(doc *conf.Document) {
	if doc.Store != nil && sameStore(a.startConfig.Store, doc.Store) {
		a.databases.Rotated.Store(&store.Rotation{URL: doc.Store.URL.Reveal(), Report: a.passwordReport("store")})
	}
	if doc.Redis != nil && sameRedis(a.startConfig.Redis, doc.Redis) {
		a.limits.UseRedisPassword(doc.Redis.Password, a.passwordReport("redis"))
	}
}

var errPasswordRejected = errors.New("the server has rejected the changed password, so this node tries an earlier one; " +
	"after an upgrade or a restart it cannot")

// passwordReport returns a function that tells the operator whether the password of a section is rejected.
func (a *app) passwordReport(section string) func(rejected bool) {
	return func(rejected bool) {
		var err error
		if rejected {
			err = errPasswordRejected
		}
		a.health.Degrade(section+" password", err)
	}
}

// urlPassword matches both places of a password in a PostgreSQL URL. Its groups are the text before them.
var urlPassword = regexp.MustCompile(`^(postgres\w*://[^/@:]*):[^/@]*@|([?&]password=)[^&]*`)

// sameStore reports whether the settings differ at most in the password.
func sameStore(a, b *conf.Store) bool {
	rest := func(s *conf.Store) string { return urlPassword.ReplaceAllString(s.URL.Reveal(), "$1@$2") }
	return a == b || (a != nil && b != nil && rest(a) == rest(b))
}

// sameRedis reports whether the settings differ at most in the password of the servers.
func sameRedis(a, b *conf.Redis) bool {
	if a == nil || b == nil {
		return a == b
	}
	rotated := *a
	rotated.Password = b.Password
	return reflect.DeepEqual(&rotated, b)
}
