package main

import (
	"context"
	"net"
	"time"

	"github.com/miekg/dns"
)

// dialNameServer connects Go's resolver to a name server. The resolver would ask the second one only after 5 s, when
// most callers have given up. So the first gets half a second, unless resolv.conf has raised its timeout.
func dialNameServer(ctx context.Context, network, address string) (net.Conn, error) {
	system, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	hasSecond := err == nil && len(system.Servers) > 1 && system.Servers[1] != system.Servers[0]
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil && hasSecond && system.Timeout <= 5 && address == net.JoinHostPort(system.Servers[0], "53") {
		time.AfterFunc(500*time.Millisecond, func() { conn.Close() })
	}
	return conn, err
}
