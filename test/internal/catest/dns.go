package catest

import (
	"io"
	"log"
	"sync"
	"testing"

	"github.com/letsencrypt/challtestsrv"
	"github.com/miekg/dns"
)

var defaultMux sync.Mutex // guards dns.DefaultServeMux

// ServeRecords starts pebble's DNS server without records. It puts its handler into a global variable, from which it is
// taken here, so that tests can run side by side.
func ServeRecords(t *testing.T, address string) *challtestsrv.ChallSrv {
	t.Helper()
	defaultMux.Lock()
	defer defaultMux.Unlock()
	dns.DefaultServeMux = dns.NewServeMux()
	records, err := challtestsrv.New(challtestsrv.Config{DNSAddrs: []string{address}, Log: log.New(io.Discard, "", 0)})
	if err != nil {
		t.Fatal(err)
	}
	records.SetDefaultDNSIPv4("")
	records.SetDefaultDNSIPv6("")
	for _, network := range []string{"udp", "tcp"} {
		started := make(chan error, 2)
		s := &dns.Server{Addr: address, Net: network, Handler: dns.DefaultServeMux, NotifyStartedFunc: func() { started <- nil }}
		go func() { started <- s.ListenAndServe() }()
		if err := <-started; err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Shutdown() })
	}
	return records
}
