package main

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// A name server that has let a query time out gets only shortWait, until it responds or silentFor has passed.
const (
	shortWait = 500 * time.Millisecond
	silentFor = time.Minute
)

// nameServers connects Go's resolver to name servers. The resolver asks the next one only after 5 s, when most callers
// have given up. A server that is merely slow keeps that time, because the next one may not know internal names.
type nameServers struct {
	resolvConf string
	timedOut   sync.Map // the time.Time of each silent server, by its address
}

func (s *nameServers) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	udp, isUDP := conn.(*net.UDPConn)
	if !isUDP {
		return conn, err
	}
	at, isSilent := s.timedOut.Load(address)
	hurried := isSilent && time.Since(at.(time.Time)) < silentFor && s.hasSuccessor(address)
	return &nameServerConn{UDPConn: udp, servers: s, address: address, hurried: hurried}, nil
}

// hasSuccessor reports whether the resolver has another server to ask after this one.
func (s *nameServers) hasSuccessor(address string) bool {
	system, err := dns.ClientConfigFromFile(s.resolvConf)
	if err != nil {
		return false
	}
	host, _, _ := net.SplitHostPort(address)
	return slices.Contains(system.Servers, host) && system.Servers[len(system.Servers)-1] != host
}

// nameServerConn carries one query, and notes whether it got a response.
type nameServerConn struct {
	*net.UDPConn
	servers *nameServers
	address string
	hurried bool
}

func (c *nameServerConn) Read(b []byte) (int, error) {
	if c.hurried {
		_ = c.SetReadDeadline(time.Now().Add(shortWait)) // the read reports a closed connection
	}
	n, err := c.UDPConn.Read(b)
	if err == nil {
		c.servers.timedOut.Delete(c.address)
	} else if errors.Is(err, os.ErrDeadlineExceeded) && !c.hurried {
		c.servers.timedOut.Store(c.address, time.Now())
	}
	return n, err
}
