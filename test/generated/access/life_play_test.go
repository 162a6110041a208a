package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/generated/access/model"
)

// lifeFault ends a life. After it, the model and the gateway have different states.
type lifeFault struct{ kind, detail string }

// life is a list of steps while it plays.
type life struct {
	*lifeRig
	model  *model.Life
	prefix string // of its tenants, subjects and domains
	tally  tally

	ids    map[int]string   // of keys
	texts  map[int][]string // of keys, the first one first
	eras   map[int]int      // how often its tenant had been deleted when a key was made
	proofs map[model.TenantsClaim][2]string
	tokens map[string]string // by subject
	marker string            // the key of a tenant whose changes show how far a node has come
	marks  int
}

// live plays steps, and returns the first fault.
func (p *lifeRig) live(steps []model.Step, counts tally) (fault *lifeFault) {
	l := &life{
		lifeRig: p, model: model.NewLife(lifeTenants...), prefix: fmt.Sprintf("l%d-", p.lives.Add(1)), tally: counts,
		ids: map[int]string{}, texts: map[int][]string{}, eras: map[int]int{}, tokens: map[string]string{},
		proofs: map[model.TenantsClaim][2]string{},
	}
	var current model.Step
	defer func() {
		if stopped := recover(); stopped != nil {
			var ok bool
			if fault, ok = stopped.(*lifeFault); !ok {
				panic(stopped)
			}
			fault.detail = fmt.Sprintf("after %s: %s", encode(current), fault.detail)
		}
	}()
	l.marker = l.operate(0, "POST", "/keys?create=true", object{"tenant": l.prefix + "marker", "name": "m"}).key().Key
	for _, current = range steps {
		l.take(current)
	}
	l.tidy()
	return nil
}

func (l *life) fail(kind, format string, args ...any) {
	panic(&lifeFault{kind, fmt.Sprintf(format, args...)})
}

// take makes a step in the model and on the platform, and checks all that can be seen afterwards.
func (l *life) take(s model.Step) {
	want := l.model.Do(s)
	if want.Status == 0 {
		return
	}
	got := l.call(s, want)
	if got.status != want.Status {
		l.fail(fmt.Sprintf("%s returns %d in place of %d", s.Op, got.status, want.Status), "%s", got.body)
	}
	l.count(s, want)
	if want.Status < 300 {
		l.note(s, got)
		l.checkNamed(s, got, want.Named)
	}
	l.findProofs()
	l.settle()
	l.checkKeys()
	for _, tenant := range lifeTenants {
		l.checkTenant(s.Node, tenant)
	}
	l.checkDomains()
}

func (l *life) count(s model.Step, result model.Result) {
	l.tally["steps"]++
	l.tally[s.Op+": "+strconv.Itoa(result.Status)]++
	if len(result.Named) > 0 {
		l.tally[s.Op+" of a maker"]++
	}
	if t := l.model.Tenants[s.Tenant]; result.Status < 300 && t != nil {
		if t.Suspended && (s.Op == model.Apply || s.Op == model.Delete) {
			l.tally[s.Op+" while suspended"]++
		}
		if t.Deletions > 0 && (s.Op == model.Look || s.Op == model.Claim) {
			l.tally[s.Op+" with a reused id"]++
		}
	}
}

// call makes the call of a step.
func (l *life) call(s model.Step, want model.Result) reply {
	tenant, key := "/tenants/"+l.prefix+s.Tenant, "/keys/"+l.ids[s.Key]
	switch s.Op {
	case model.MakeKey:
		return l.makeKey(s)
	case model.RevokeKey:
		return l.callAs(s, "DELETE", key, nil)
	case model.RotateKey:
		overlap := map[bool]string{false: "0s", true: "24h"}[s.Overlap]
		return l.callAs(s, "POST", key+"/rotate", object{"overlap": overlap, "revoke_made": s.RevokeMade})
	case model.WeakenKey, model.RestoreKey:
		return l.callAs(s, "PATCH", key, object{"permissions": permissions(l.model.Keys[s.Key].Manages, s.Op == model.RestoreKey)})
	case model.ExpireKey:
		return l.callAs(s, "PATCH", key, object{"for": "1s"})
	case model.Ban:
		return l.callAs(s, "POST", "/bans?create=true", object{"target": l.target(s.Target), "for": "1h", "reason": "hidden"})
	case model.Unban:
		return l.callAs(s, "DELETE", "/bans/"+url.PathEscape(l.target(s.Target)), nil)
	case model.Suspend:
		return l.callAs(s, "POST", tenant+"/suspend?create=true", object{"reason": "unpaid"})
	case model.Resume:
		return l.callAs(s, "POST", tenant+"/resume", nil)
	case model.Bill:
		return l.callAs(s, "PATCH", tenant+"?create=true", object{"billing_id": "cus_1", "billing_day": 17})
	case model.Raise:
		raise := object{"limit": object{"requests": 2_100_000_000}, "for": "1d", "reason": "launch"}
		return l.callAs(s, "POST", tenant+"/raise?create=true", raise)
	case model.Delete:
		return l.callAs(s, "DELETE", tenant+"?force=true", nil)
	case model.Apply:
		return l.apply(s)
	case model.Claim:
		return l.callAs(s, "POST", "/domains", object{"name": l.domain(s.Domain)})
	case model.GiveDomain:
		return l.callAs(s, "POST", "/domains?create=true", object{"name": l.domain(s.Domain), "tenant": l.prefix + s.Tenant})
	case model.DropDomain:
		return l.callAs(s, "DELETE", "/domains/"+l.domain(s.Domain), nil)
	case model.Publish:
		proof := l.proofs[model.TenantsClaim{Tenant: s.Tenant, Domain: s.Domain}]
		l.zone.add(proof[0], proof[1])
		return reply{status: want.Status}
	}
	return l.look(s)
}

func permissions(manages, extra bool) []string {
	list := []string{"account:read"}
	if manages {
		list = append(list, "account:keys")
	}
	if extra {
		list = append(list, "extra")
	}
	return list
}

func (l *life) makeKey(s model.Step) reply {
	maker := l.model.Keys[s.ByKey]
	body := object{"name": l.prefix, "permissions": permissions(s.Manages, maker == nil || maker.Extra)}
	path := "/keys"
	if s.ByOperator() {
		body["tenant"] = l.prefix + s.Tenant
		path += "?create=true"
	}
	if s.Idempotent {
		return l.callAs(s, "POST", path, body, "Idempotency-Key", l.prefix+"set-up")
	}
	return l.callAs(s, "POST", path, body)
}

// apply applies a file that has only notes for the tenant, or also null for what the on-call sets.
func (l *life) apply(s model.Step) reply {
	settings := object{"notes": "of the file"}
	if s.Null {
		settings = object{"notes": "of the file", "suspended": nil, "raise": nil, "billing_id": nil, "billing_day": nil}
	}
	cmd := exec.Command(testkit.Sluice(l.t), "config", "apply", "-f", "-", "--create", "-c", l.nodes[s.Node].Config)
	cmd.Stdin = bytes.NewReader(encode(object{"tenants": object{l.prefix + s.Tenant: settings}}))
	output, err := cmd.CombinedOutput()
	if err != nil {
		return reply{status: http.StatusInternalServerError, body: output}
	}
	if t := l.model.Tenants[s.Tenant]; (t.Suspended || t.Raised || t.Billed) != bytes.Contains(output, []byte("kept")) {
		l.fail("apply does not say what it keeps", "%+v: %s", t, output)
	}
	return reply{status: http.StatusOK}
}

// note keeps what a successful call has given out, and waits until a ban or an expiry applies.
func (l *life) note(s model.Step, got reply) {
	switch s.Op {
	case model.MakeKey:
		for n, id := range l.ids {
			if id == got.key().ID {
				l.fail("a new key has the id of a revoked one", "that of key %d", n)
			}
		}
		l.ids[s.N] = got.key().ID
		l.texts[s.N] = []string{got.key().Key}
		l.eras[s.N] = l.model.Tenants[l.model.Keys[s.N].Tenant].Deletions
	case model.RotateKey:
		l.texts[s.Key] = append(l.texts[s.Key], got.key().Key)
	case model.ExpireKey:
		l.await("the key expires", func(int) bool { return time.Now().After(got.key().Expires) })
	case model.Ban, model.Unban:
		l.await("a ban arrives or ends", func(node int) bool {
			status := l.operate(node, "GET", "/bans/"+url.PathEscape(l.target(s.Target)), nil).status
			return (status == http.StatusOK) == (s.Op == model.Ban)
		})
	case model.Claim:
		var d listedDomain
		must.Do(json.Unmarshal(got.body, &d))
		if i := slices.IndexFunc(d.Records, func(r dnsRecord) bool { return r.Type == "TXT" }); i >= 0 {
			l.proofs[model.TenantsClaim{Tenant: s.Tenant, Domain: s.Domain}] = [2]string{d.Records[i].Name, d.Records[i].Value}
		}
	}
}

// findProofs has the gateway look for the proofs that are in DNS, which it would do by itself a little later.
func (l *life) findProofs() {
	for _, domain := range lifeDomains {
		for _, c := range l.model.Proven(domain) {
			l.operate(0, "POST", "/domains/"+l.domain(domain)+"/check?tenant="+l.prefix+c.Tenant, nil)
		}
		if l.model.FindProof(domain) {
			l.tally["proven domains"]++
		}
	}
}

// settle returns when each node has applied all changes so far, because it has applied a later one.
func (l *life) settle() {
	l.marks++
	mark := fmt.Sprintf("mark %d.", l.marks)
	r := l.operate(0, "POST", "/tenants/"+l.prefix+"marker/suspend", object{"reason": mark})
	if r.status >= http.StatusMultipleChoices {
		l.fail("the test's own change fails", "%d %s", r.status, r.body)
	}
	l.await("a change arrives", func(node int) bool {
		return bytes.Contains(l.request(node, "GET", "/", l.marker, nil).body, []byte(mark))
	})
}

// await waits until something is true on all nodes.
func (l *life) await(what string, holds func(node int) bool) {
	end := time.Now().Add(testkit.Timeout / 4)
	for node := range l.nodes {
		for pause := time.Millisecond; !holds(node); pause = min(2*pause, 50*time.Millisecond) {
			if time.Now().After(end) {
				l.fail("never happens: "+what, "on node %d", node)
			}
			time.Sleep(pause)
		}
	}
}

// tidy removes what the life has stored, so that later ones are as quick.
func (l *life) tidy() {
	for _, tenant := range append([]string{"marker"}, lifeTenants...) {
		l.operate(0, "POST", "/tenants/"+l.prefix+tenant+"/resume", nil)
		l.operate(0, "DELETE", "/tenants/"+l.prefix+tenant+"?force=true", nil)
	}
	for target := range l.model.Bans {
		l.operate(0, "DELETE", "/bans/"+url.PathEscape(l.target(target)), nil)
	}
}

// target returns the target of a ban as the platform knows it.
func (l *life) target(text string) string {
	kind, value, _ := strings.Cut(text, "=")
	if kind == "key" {
		return "key=" + l.ids[model.KeyInTarget(text)]
	}
	return kind + "=" + l.subject(value)
}

func (l *life) subject(text string) string {
	if n := model.KeyInTarget("subject=" + text); n != 0 {
		return "key:" + l.ids[n]
	}
	return l.prefix + text
}

func (l *life) domain(name string) string { return name + "." + l.prefix + "customer.example" }

// reply is a response.
type reply struct {
	status int
	header http.Header
	body   []byte
}

// listedKey is a key in a response of either API.
type listedKey struct {
	ID, Key, State string
	Reason         string          `json:"state_reason"`
	RotatedBy      json.RawMessage `json:"rotated_by"`
	Expires        time.Time
}

func (r reply) key() (k listedKey) {
	must.Do(json.Unmarshal(r.body, &k))
	return k
}

// callAs calls the admin API or self-service as the caller of a step.
func (l *life) callAs(s model.Step, method, path string, body object, header ...string) reply {
	if s.ByOperator() {
		return l.operate(s.Node, method, path, body, header...)
	}
	credential := l.token(s.Tenant, cmp.Or(s.Person, "nobody"))
	if texts := l.texts[s.ByKey]; texts != nil {
		credential = texts[len(texts)-1]
	}
	return l.request(s.Node, method, "/account/api/v1"+path, credential, body, header...)
}

func (l *life) token(tenant, person string) string {
	subject := l.prefix + tenant + "-" + person
	if l.tokens[subject] == "" {
		l.tokens[subject] = issuertest.Token(l.t, l.provider.Issuer, issuer.Claims{
			Tenant: l.prefix + tenant, Subject: subject, Audience: []string{audience}, TTL: lifetime,
			Permissions: append(permissions(true, true), "account:domains"),
		})
	}
	return l.tokens[subject]
}

func (l *life) operate(node int, method, path string, body object, header ...string) reply {
	return l.send(method, l.nodes[node].AdminURL+"/api/v1"+path, operator, body, header)
}

func (l *life) request(node int, method, path, credential string, body object, header ...string) reply {
	l.tally["requests"]++
	return l.send(method, l.nodes[node].URL+path, credential, body, header)
}

func (l *life) send(method, address, credential string, body object, header []string) reply {
	var content []byte
	if body != nil {
		content = encode(body)
	}
	r := must.Get(http.NewRequestWithContext(l.t.Context(), method, address, bytes.NewReader(content)))
	r.Header.Set("Content-Type", "application/json")
	if credential != "" {
		r.Header.Set("Authorization", "Bearer "+credential)
	}
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	response, text, err := exchange(l.transport, r)
	if err != nil {
		l.fail("no response", "%s %s: %v", method, address, err)
	}
	return reply{response.StatusCode, response.Header, text}
}
