package access

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/generated/access/model"
)

const lifeConfig = `
node: {name: {{.Name}}, data_dir: "{{.Dir}}/data", drain_delay: 0s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + operator + `}
store: {url: "{{.Database}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
waf: {mode: off, detector: {mode: off}}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: "` + audience + `"}]}
tiers: {standard: &plenty {requests: 2000000000, per: 1h}}
limits: {mode: shadow, durable: false} # or a node that waits too long for the other would reject with 429
logs: {level: error, access: {file: off}}
services: {app: {upstreams: ["http://{{.Upstream}}"]}}
routes: [{path: /visit, service: app, auth: none, visitors: tenant}, {path: /*, service: app}]
self_service:
  path: /account
  keys: {max: {{.MaxKeys}}}
  domains: {reserved: [platform.example], max: {{.MaxDomains}}, resolvers: ["{{.Resolver}}"]}
  limit: *plenty
`

// lifeRig is two nodes on one database, with their neighbours. Several lives play on it at once.
type lifeRig struct {
	t         *testing.T
	nodes     []*testkit.Gateway
	provider  *providertest.Provider
	transport *http.Transport
	zone      zone
	lives     atomic.Int64 // that have begun
}

func startLifeRig(t *testing.T) *lifeRig {
	p := &lifeRig{t: t, provider: providertest.Start(t)}
	p.transport = &http.Transport{MaxIdleConnsPerHost: 2 * concurrentLives, ResponseHeaderTimeout: testkit.Timeout}
	app := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/missing/") {
			w.WriteHeader(http.StatusNotFound)
		}
		w.Write([]byte(r.Header.Get("X-Tenant-ID")))
	})
	vars := object{
		"Database": pgtest.Start(t).URL, "Issuer": p.provider.URL(), "Upstream": app.String(), "Resolver": p.zone.serve(t),
		"MaxKeys": model.MaxKeys, "MaxDomains": model.MaxDomains,
	}
	p.nodes = testkit.StartCluster(t, testkit.ClusterOptions{Nodes: 2, Config: lifeConfig, Vars: vars}).Nodes
	t.Cleanup(p.transport.CloseIdleConnections)
	return p
}

// zone is a DNS server with TXT records. Nobody ever removes one.
type zone struct {
	mu    sync.Mutex
	texts map[string][]string // by name
}

func (z *zone) add(name, text string) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.texts[dns.Fqdn(name)] = append(z.texts[dns.Fqdn(name)], text)
}

// ServeDNS implements [dns.Handler].
func (z *zone) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	response, name := new(dns.Msg).SetReply(query), query.Question[0].Name
	response.Compress = true
	for _, text := range z.texts[name] {
		header := dns.RR_Header{Name: name, Rrtype: dns.TypeTXT, Class: dns.ClassINET}
		response.Answer = append(response.Answer, &dns.TXT{Hdr: header, Txt: []string{text}})
	}
	w.WriteMsg(response)
}

// serve starts the server, and returns its address.
func (z *zone) serve(t *testing.T) string {
	z.texts = map[string][]string{}
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	server := &dns.Server{PacketConn: conn, Handler: z, NotifyStartedFunc: func() { close(started) }}
	go server.ActivateAndServe()
	<-started
	t.Cleanup(func() { server.Shutdown() })
	return conn.LocalAddr().String()
}
