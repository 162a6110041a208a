package upgrade

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestUpgradesResumeSessions: a client of the old process resumes its TLS session with the new one, on each
// listener and with each version of TLS.
func TestUpgradesResumeSessions(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	dir, front, other := t.TempDir(), testkit.FreeAddr(t), testkit.FreeAddr(t)
	catest.WriteCert(t, dir, "api", 1, "gateway.example")
	listener := fmt.Sprintf(`tls: {certificates: [{cert: "%[1]s/api.pem", key: "%[1]s/api-key.pem"}]}`, dir)
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "",
		"Listeners": fmt.Sprintf(`{address: %q, %s}, {address: %q, %s}`, front, listener, other, listener)})

	type client struct {
		addr   string
		config *tls.Config
	}
	var clients []client
	for _, addr := range []string{front, other} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			clients = append(clients, client{addr, &tls.Config{InsecureSkipVerify: true, ServerName: "gateway.example", MaxVersion: version,
				ClientSessionCache: tls.NewLRUClientSessionCache(1)}}) // a certificate made for this test
		}
	}
	for i, want := range []bool{false, true, true, true} { // each ticket comes from the previous process
		for _, c := range clients {
			conn, err := tls.Dial("tcp", c.addr, c.config)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.WriteString(conn, "GET /x HTTP/1.1\r\nHost: gateway.example\r\nConnection: close\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil) // TLS 1.3 sends tickets with the answer
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatalf("%v %v", resp, err)
			}
			if state := conn.ConnectionState(); state.DidResume != want {
				t.Errorf("generation %d, %s, %s: resumed %v, want %v", i+1, c.addr, tls.VersionName(state.Version), state.DidResume, want)
			}
			conn.Close()
		}
		if i < 3 {
			gateways.Upgrade(t, g)
		}
	}
}
