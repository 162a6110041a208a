package upgrade

import (
	"fmt"
	"net"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// portsGateway is a gateway whose further listeners a test changes.
type portsGateway struct {
	*testkit.Gateway
	t *testing.T
}

func startPortsGateway(t *testing.T) portsGateway {
	vars := map[string]any{"Upstream": peers.StartEverything(t).URL, "More": "", "Listener": "", "Listeners": ""}
	return portsGateway{testkit.StartGateway(t, gateways.PublicConfig, vars), t}
}

// apply saves a file with these further listeners, and runs a command that must have this exit code.
func (g portsGateway) apply(listeners string, wantCode int, command ...string) {
	g.t.Helper()
	g.WriteConfig(g.t, gateways.PublicConfig, map[string]any{"Listeners": listeners})
	if out, code := cli.Combined(g.t, append(command, "-c", g.Config)...); code != wantCode {
		g.t.Fatalf("%s with %s: exit %d, want %d: %s", command, listeners, code, wantCode, out)
	}
}

func (g portsGateway) serves(addresses ...string) {
	g.t.Helper()
	g.Client(g.t).Get("/", testkit.Header("Connection", "close")).Want(200)
	for _, address := range addresses {
		testkit.NewClient(g.t, "http://"+address).Get("/", testkit.Header("Connection", "close")).Want(200)
	}
}

// refuses waits, because the gateway may still be trying the saved file by itself.
func (g portsGateway) refuses(address string) {
	g.t.Helper()
	testkit.Await(g.t, address+" refuses connections", func() bool {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
		}
		return err != nil
	})
}

func TestARejectedFileLeavesThePortsAsTheyWere(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	g := startPortsGateway(t)
	for _, command := range [][]string{{"reload"}, {"reload", "--upgrade"}} {
		for _, fault := range []string{
			fmt.Sprintf(`{address: %q}`, taken.Addr()),
			fmt.Sprintf(`{address: %q, tls: {certificates: [{cert: sluice.yaml, key: sluice.yaml}]}}`, testkit.FreeAddr(t)),
		} {
			address := testkit.FreeAddr(t)
			good := fmt.Sprintf(`{address: %q}`, address)
			g.apply(good+", "+fault, 1, command...)
			g.refuses(address)
			g.serves()

			g.apply(good, 0, command...)
			g.serves(address)
		}
	}
}

func TestARemovedListenerComesBackWithAnUpgrade(t *testing.T) {
	t.Parallel()
	g := startPortsGateway(t)
	address := testkit.FreeAddr(t)
	listener := fmt.Sprintf(`{address: %q}`, address)
	g.apply(listener, 0, "reload")
	g.apply("", 0, "reload")
	g.refuses(address)

	// The running process rejects this file, because it cannot open the second address. So only the successor uses it.
	taken, err := net.Listen("tcp", testkit.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	g.apply(fmt.Sprintf(`%s, {address: %q}`, listener, taken.Addr()), 1, "reload")
	taken.Close()
	gateways.Upgrade(t, g.Gateway)
	g.serves(address, taken.Addr().String())
}
