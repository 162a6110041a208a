package upstream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
)

// withResolvConf runs the test again in namespaces that have only loopback and this resolv.conf. It reports whether
// this process is that one.
func withResolvConf(t *testing.T, text string) bool {
	long.Needs(t, "unshare")
	long.Needs(t, "ip")
	const inside = "SLUICE_TEST_OWN_RESOLVER"
	if os.Getenv(inside) != "" {
		return true
	}
	file := filepath.Join(t.TempDir(), "resolv.conf")
	must.Do(os.WriteFile(file, []byte("nameserver 127.0.0.1\n"+text), 0o600))
	c := exec.CommandContext(t.Context(), "unshare", "--user", "--map-root-user", "--mount", "--net", "sh", "-ec",
		`ip link set lo up; mount --bind "$1" /etc/resolv.conf; exec "$0" -test.v -test.run "^$2\$"`,
		os.Args[0], file, t.Name())
	c.Env = append(os.Environ(), inside+"=1", "GODEBUG=netdns=go")
	out, err := c.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// nameServer has a record for some names: an IPv4 address, the name of a response code, or silence.
type nameServer struct {
	records sync.Map
	asked   sync.Map
}

func startNameServer(t *testing.T) *nameServer {
	s := &nameServer{}
	udp, tcp := must.Get(net.ListenPacket("udp", "127.0.0.1:53")), must.Get(net.Listen("tcp", "127.0.0.1:53"))
	var serving sync.WaitGroup
	for _, server := range []*dns.Server{{PacketConn: udp, Handler: s}, {Listener: tcp, Handler: s}} {
		serving.Go(func() { _ = server.ActivateAndServe() }) // it ends with the error of its closed socket
	}
	t.Cleanup(func() {
		udp.Close()
		tcp.Close()
		serving.Wait()
	})
	return s
}

func (s *nameServer) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	q := query.Question[0]
	s.asked.Store(q.Name, true)
	stored, _ := s.records.LoadOrStore(q.Name, "NXDOMAIN")
	record := stored.(string)
	if record == silence {
		return
	}
	response := new(dns.Msg).SetRcode(query, dns.StringToRcode[record])
	response.RecursionAvailable = true
	if q.Qtype == dns.TypeA && net.ParseIP(record) != nil {
		response.Answer = []dns.RR{must.Get(dns.NewRR(q.Name + " A " + record))}
	}
	_ = w.WriteMsg(response) // the resolver may have left
}

// firstContact returns the address that the first lookup of a host finds, and that to which a request connects before
// it. Either is "" after a failure.
func firstContact(t *testing.T, host string) (found, connected string) {
	service := must.Get(net.Listen("tcp4", ":0"))
	defer service.Close()
	_, port, _ := net.SplitHostPort(service.Addr().String())
	e := use(t, NewRegistry(Options{}), conf.Service{}, "http://"+host+":"+port).Pick(0, nil)
	if conn, err := e.open(t.Context(), Timeouts{}); err == nil {
		connected = netip.MustParseAddrPort(conn.RemoteAddr().String()).Addr().String()
		conn.Close()
	}
	for _, a := range e.lookupName(t.Context(), "").addresses {
		found += a.String()
	}
	return found, connected
}

const twoDomains = "search first.test second.test\noptions ndots:5 timeout:1 attempts:1\n"

func TestANewShortNameIsNotLookedUpBareWhileADomainFails(t *testing.T) {
	if withResolvConf(t, twoDomains) {
		playShortNames(t)
	}
}

func TestANewShortNameIsNotLookedUpBareOverTCP(t *testing.T) {
	if withResolvConf(t, twoDomains+"options use-vc\n") {
		playShortNames(t)
	}
}

func playShortNames(t *testing.T) {
	const internal, bare = "127.0.0.11", "127.0.0.12"
	server := startNameServer(t)
	for _, c := range []struct{ host, first, second, want string }{
		{"a.dev", "SERVFAIL", "SERVFAIL", ""},
		{"b.dev", "REFUSED", "NXDOMAIN", ""},
		{"c.dev", "NXDOMAIN", silence, ""},
		{"one-label", "SERVFAIL", "NXDOMAIN", ""},
		{"e.dev", "SERVFAIL", internal, internal},
		{"f.dev", "NXDOMAIN", "NXDOMAIN", bare},
		{"g.dev", "NOERROR", "NXDOMAIN", bare},
		{"h.dev.", "SERVFAIL", "SERVFAIL", bare},
		{"three.labels.dev", "SERVFAIL", "SERVFAIL", bare},
		{"localhost", "SERVFAIL", "SERVFAIL", "127.0.0.1"},
	} {
		name := dns.Fqdn(c.host)
		server.records.Store(name+"first.test.", c.first)
		server.records.Store(name+"second.test.", c.second)
		server.records.Store(name, bare)
		found, connected := firstContact(t, c.host)
		found = strings.TrimSuffix(found, "::1") // localhost may have both families
		_, askedBare := server.asked.Load(name)
		if found != c.want || connected != c.want || askedBare != (c.want == bare) {
			t.Errorf("%+v: found %q, connected to %q, asked for the bare name: %t", c, found, connected, askedBare)
		}
	}
}

// Docker's resolver and that of most machines ask for such a name before they search.
func TestAShortNameThatComesFirstNeedsNoSearchDomain(t *testing.T) {
	if !withResolvConf(t, "search first.test\noptions ndots:0\n") {
		return
	}
	server := startNameServer(t)
	server.records.Store("app.first.test.", "SERVFAIL")
	for _, want := range []string{"", "127.0.0.11"} {
		if found, connected := firstContact(t, "app"); found != want || connected != want {
			t.Errorf("found %q and connected to %q, want %q", found, connected, want)
		}
		server.records.Store("app.", "127.0.0.11")
	}
}

func TestANameServerThatReturnsDuringASearchLeadsToNoNamesake(t *testing.T) {
	if !withResolvConf(t, twoDomains) {
		return
	}
	startNameServer(t).records.Store("shop.dev.", "127.0.0.12")
	var isBack atomic.Bool
	net.DefaultResolver.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if !isBack.Swap(true) {
			return nil, errors.New("network is unreachable")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	found, err := resolveShortName(t.Context(), "ip4", "shop.dev")
	if err == nil || !strings.Contains(err.Error(), "end it with a dot") {
		t.Errorf("got %v and %v, want an error with advice", found, err)
	}
}
