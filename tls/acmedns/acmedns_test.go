package acmedns

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit/long"

	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"

	"sluice/conf"
)

const keyName, key = "sluice.", "c2VjcmV0LW9mLXRoZS10ZXN0"

// zone is a name server that does not follow aliases, and accepts signed updates. It fails for names below down.test,
// for A records of names that begin with no4, and for AAAA records of those with no6.
type zone struct {
	Resolver
	mu      sync.Mutex
	records []dns.RR
}

func serve(t *testing.T, lines ...string) *zone {
	t.Helper()
	z := new(zone)
	for _, line := range append(lines, "edge.us.test A 192.0.2.1", "us.test SOA ns.us.test. ops.us.test. 1 1 1 1 1") {
		rr, err := dns.NewRR(line)
		if err != nil {
			t.Fatal(err)
		}
		z.records = append(z.records, rr)
	}
	var tcp net.Listener
	var udp net.PacketConn
	for udp == nil {
		var err error
		if tcp, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
		if udp, err = net.ListenPacket("udp", tcp.Addr().String()); err != nil {
			tcp.Close()
		}
	}
	for _, s := range []*dns.Server{{Listener: tcp}, {PacketConn: udp}} {
		started := make(chan struct{})
		s.Handler, s.TsigSecret, s.NotifyStartedFunc = z, map[string]string{keyName: key}, func() { close(started) }
		s.MsgAcceptFunc = func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }
		go s.ActivateAndServe() // ends with Shutdown
		<-started
		t.Cleanup(func() { s.Shutdown() })
	}
	z.Servers = []string{tcp.Addr().String()}
	return z
}

func (z *zone) ServeDNS(w dns.ResponseWriter, m *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	response, q := new(dns.Msg).SetReply(m), m.Question[0]
	switch {
	case strings.HasSuffix(q.Name, "down.test."),
		strings.HasPrefix(q.Name, "no4") && q.Qtype == dns.TypeA,
		strings.HasPrefix(q.Name, "no6") && q.Qtype == dns.TypeAAAA:
		response.Rcode = dns.RcodeServerFailure
	case m.Opcode == dns.OpcodeUpdate && (m.IsTsig() == nil || w.TsigStatus() != nil || q.Name != "us.test."):
		response.Rcode = dns.RcodeNotAuth
	case m.Opcode == dns.OpcodeUpdate && m.Ns[0].Header().Class == dns.ClassNONE:
		m.Ns[0].Header().Class = dns.ClassINET
		z.records = slices.DeleteFunc(z.records, func(rr dns.RR) bool { return dns.IsDuplicate(rr, m.Ns[0]) })
	case m.Opcode == dns.OpcodeUpdate:
		z.records = append(z.records, m.Ns...)
	default:
		_, parent, _ := strings.Cut(q.Name, ".")
		owner := "*." + parent
		if slices.ContainsFunc(z.records, func(rr dns.RR) bool { return rr.Header().Name == q.Name }) {
			owner = q.Name
		}
		for _, rr := range z.records {
			if h := rr.Header(); h.Name == owner && (h.Rrtype == q.Qtype || h.Rrtype == dns.TypeCNAME) {
				rr = dns.Copy(rr)
				rr.Header().Name, response.Answer = q.Name, append(response.Answer, rr)
			}
		}
	}
	w.WriteMsg(response)
}

func TestCheck(t *testing.T) {
	const right = "api.c.test CNAME edge.us.test."
	for _, c := range []struct {
		name, records string
		want          Verdict
		words         string
	}{
		{"api.c.test", right, Right, ""},
		{"api.c.test", "api.c.test CNAME lb.c.test.|lb.c.test CNAME EDGE.us.test.", Right, ""},
		{"c.test", "c.test A 192.0.2.1", Right, ""},
		{"api.c.test", "", Elsewhere, "has no DNS record"},
		{"api.c.test", "api.c.test.c.test CNAME edge.us.test.", Elsewhere, `enter only "api"`},
		{"api.c.test", "api.c.test CNAME edge.us.test.c.test.", Elsewhere, "end the value with a dot"},
		{"api.c.test", "api.c.test CNAME api.c.test.", Elsewhere, "does not lead to us"},
		{"c.test", "c.test A 198.51.100.7", Elsewhere, "A 198.51.100.7"},
		{"c.test", "c.test A 192.0.2.1|c.test AAAA 2001:db8::7", Flawed, "delete: AAAA 2001:db8::7"},
		{"api.c.test", right + `|c.test CAA 0 issue "other.test"`, Flawed, `c.test CAA 0 issue "ca.test"`},
		{"api.c.test", right + `|c.test CAA 0 issue ";"`, Flawed, "CAA"},
		{"api.c.test", right + `|c.test CAA 0 issue "other.test"|c.test CAA 0 ISSUE "CA.test; x=y"`, Right, ""},
		{"api.c.test", right + `|c.test CAA 0 issue "other.test"|edge.us.test CAA 0 issue "ca.test"`, Right, ""},
		{"api.c.test", right + `|c.test CAA 0 iodef "mailto:a@c.test"|c.test CAA 0 issuewild ";"`, Right, ""},
		{"*.c.test", `*.c.test CNAME edge.us.test.|c.test CAA 0 issue "ca.test"|c.test CAA 0 issuewild ";"`, Flawed, "issuewild"},
		// As boulder's va/caa.go.
		{"api.c.test", right + `|c.test CAA 0 issue "ca.test; accounturi=https://ca.test/1"`, Right, ""},
		{"api.c.test", right + `|c.test CAA 0 issue "ca.test; accounturi=https://ca.test/2"`, Flawed, "https://ca.test/1"},
		{"api.c.test", right + `|c.test CAA 0 issue "ca.test; validationmethods=dns-01,http-01"`, Right, ""},
		{"api.c.test", right + `|c.test CAA 0 issue "ca.test; validationmethods=dns-01"`, Flawed, "validation method"},
		{"api.c.test", right + `|c.test CAA 128 future "x"`, Flawed, "critical"},
		{"api.c.test", right + `|c.test CAA 0 future "x"|c.test CAA 128 issuemail ";"`, Right, ""},
		// As boulder's va/dns.go.
		{"no6.c.test", "no6.c.test A 192.0.2.1", Right, ""},
		{"no6.c.test", "no6.c.test A 198.51.100.7", Elsewhere, "A 198.51.100.7"},
		{"no4.c.test", "no4.c.test AAAA 2001:db8::1|edge.us.test AAAA 2001:db8::1", Right, ""},
		{"no4.c.test", "no4.c.test A 192.0.2.1", Unknown, ""},
		{"api.down.test", "", Unknown, ""},
		{"api.c.test", "api.c.test CNAME lb.down.test.", Unknown, ""},
	} {
		z := serve(t, strings.FieldsFunc(c.records, func(r rune) bool { return r == '|' })...)
		gateway, err := z.Locate(t.Context(), "edge.us.test", nil)
		if err != nil {
			t.Fatal(err)
		}
		f, err := z.Check(t.Context(), Domain{
			Name: c.name, Gateway: gateway,
			Issuers: []string{"ca.test"}, Account: "https://ca.test/1", Challenges: []string{"http-01"},
		})
		if f.Verdict != c.want || !strings.Contains(f.Problem, c.words) || (err != nil) != (c.want == Unknown) {
			t.Errorf("%s with %s: %+v, %v; want %q with %q", c.name, c.records, f, err, c.want, c.words)
		}
	}
}

func TestRecords(t *testing.T) {
	z := serve(t)
	if _, err := z.Locate(t.Context(), "gone.us.test", nil); err == nil {
		t.Error("a target without addresses is no error, so all domains would lead elsewhere")
	}
	gateway, err := z.Locate(t.Context(), "edge.us.test", []string{"203.0.113.1", "2001:db8::1"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"www.c.co.uk": "[{www.c.co.uk CNAME edge.us.test}]",
		"*.c.co.uk":   "[{*.c.co.uk CNAME edge.us.test}]",
		"c.co.uk":     "[{c.co.uk A 203.0.113.1} {c.co.uk AAAA 2001:db8::1}]",
	} {
		if got := fmt.Sprint(Domain{Name: name, Gateway: gateway}.Records()); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// proof is the SHA-256 of t.k in base64url.
const proof = "dlB0GFFBjq1DwqiLNYRbUrjZLT6IqLn_wqx7amut1k0"

func challengeFor(wildcard string) acme.Challenge {
	id := acme.Identifier{Type: "dns", Value: strings.TrimPrefix(wildcard, "*.")}
	return acme.Challenge{Identifier: id, Token: "t", KeyAuthorization: "t.k"}
}

func TestUpdates(t *testing.T) {
	z := serve(t, "_acme-challenge.c.test CNAME c.acme.us.test.", "*.apps.us.test CNAME edge.us.test.", `c.acme.us.test TXT "other"`)
	u := &conf.DNSUpdate{Server: z.Servers[0], KeyName: "Sluice", Key: key, Algorithm: "hmac-sha256"}
	p := Publisher{conf.ACMEDNS{RFC2136: u, Wait: conf.Duration(time.Hour)}, z.Resolver}
	for name, at := range map[string]string{"*.c.test": "c.acme.us.test", "*.apps.us.test": "_acme-challenge.apps.us.test"} {
		remove, err := p.Publish(t.Context(), challengeFor(name), "")
		if err != nil || !z.hasText(t.Context(), at, proof) || z.hasText(t.Context(), "edge.us.test", proof) {
			t.Fatalf("%s: %v; want the record at %s", name, err, at)
		}
		if err := remove(); err != nil || z.hasText(t.Context(), at, proof) || !z.hasText(t.Context(), "c.acme.us.test", "other") {
			t.Errorf("%s: %v; want only this record removed", name, err)
		}
	}
	u.Key = "d3Jvbmc="
	if _, err := p.Publish(t.Context(), challengeFor("*.c.test"), ""); err == nil || !strings.Contains(err.Error(), "NOTAUTH") {
		t.Errorf("a wrong key: %v", err)
	}
}

func TestCommandAndWebhook(t *testing.T) {
	long.Needs(t, "sh")
	z := serve(t, "_acme-challenge.us.test TXT "+proof, `_acme-challenge.odd.test CNAME -rf.test.`)
	calls := filepath.Join(t.TempDir(), "calls")
	var posts []string
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if posts = append(posts, r.URL.Path+" "+r.Header.Get("Authorization")+" "+string(body)); len(posts) > 2 {
			http.Error(w, "no such zone", http.StatusNotFound)
		}
	}))
	defer hook.Close()
	script := `echo "$@" >> "$0"; [ $(wc -l < "$0") -le 2 ] || { echo no such zone >&2; exit 1; }`
	for _, s := range []conf.ACMEDNS{
		{Command: []string{"sh", "-c", script, calls}}, {Webhook: &conf.DNSWebhook{URL: hook.URL + "/dns/", Token: "t"}},
	} {
		s.Wait = conf.Duration(time.Hour)
		p := Publisher{s, z.Resolver}
		if remove, err := p.Publish(t.Context(), challengeFor("*.us.test"), ""); err != nil || remove() != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"*.us.test": "no such zone", "*.odd.test": "is not a name"} {
			if _, err := p.Publish(t.Context(), challengeFor(name), ""); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", name, err, want)
			}
		}
	}
	const args = " _acme-challenge.us.test. " + proof + "\n"
	if got, _ := os.ReadFile(calls); string(got) != "present"+args+"cleanup"+args+"present"+args {
		t.Errorf("the command got\n%s", got)
	}
	const rest = ` Bearer t {"fqdn":"_acme-challenge.us.test.","value":"` + proof +
		`","domain":"us.test","token":"t","key_authorization":"t.k"}`
	if want := []string{"/dns/present" + rest, "/dns/cleanup" + rest, "/dns/present" + rest}; !slices.Equal(posts, want) {
		t.Errorf("the webhook got %q, want %q", posts, want)
	}
}

func TestATargetWithOneFailingFamily(t *testing.T) {
	z := serve(t, "no6.us.test A 192.0.2.1", "alias.c.test CNAME no6.us.test.", "other.c.test A 198.51.100.7",
		"both.c.test A 192.0.2.1", "both.c.test AAAA 2001:db8::1")
	gateway, err := z.Locate(t.Context(), "no6.us.test", nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]Verdict{"alias.c.test": Right, "other.c.test": Elsewhere, "both.c.test": Unknown} {
		if f, err := z.Check(t.Context(), Domain{Name: name, Gateway: gateway}); f.Verdict != want {
			t.Errorf("%s: %+v, %v; want %q", name, f, err, want)
		}
	}
}

func TestADomainBehindAProxyNeedsSomeAddress(t *testing.T) {
	z := serve(t, "cdn.c.test A 198.51.100.7", "dangling.c.test CNAME gone.cdn.test.")
	for name, want := range map[string]Verdict{
		"cdn.c.test": Right, "missing.c.test": Elsewhere, "dangling.c.test": Elsewhere, "*.c.test": Right,
	} {
		f, err := z.Check(t.Context(), Domain{Name: name})
		if err != nil || f.Verdict != want || f.NoAddress != (name != "cdn.c.test") {
			t.Errorf("%s: %+v, %v; want %q", name, f, err, want)
		}
	}
}
