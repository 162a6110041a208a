package proxy

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"

	"sluice/telemetry"
)

// undeclaredProxies detects proxies that the configuration does not name. All clients behind such a proxy share
// its address, and so one anonymous quota and every ban, although each single request looks normal.
//
// Anybody can send X-Forwarded-For, so one named address proves nothing, but a proxy names several. The proxy of
// an office does so, too, but it names private addresses from a public one.
type undeclaredProxies struct {
	mu     sync.Mutex // guards peers; a request that cannot lock it at once is not counted
	peers  map[netip.Addr]*undeclaredProxy
	notice telemetry.Throttle
}

// undeclaredProxy is a peer and the clients that it has named.
type undeclaredProxy struct {
	clients [clientsOfAProxy]netip.Addr
	n       int
}

const (
	clientsOfAProxy = 3    // different ones, after which a peer counts as a proxy
	maxPeers        = 1024 // that are remembered; then all are forgotten
)

// observe records that an untrusted peer has named a client.
func (u *undeclaredProxies) observe(log *slog.Logger, listener string, peer, client netip.Addr) {
	if client == peer || client.IsPrivate() && !peer.IsPrivate() && !peer.IsLoopback() || !u.mu.TryLock() {
		return
	}
	defer u.mu.Unlock()
	p := u.peers[peer]
	if p == nil {
		if u.peers == nil || len(u.peers) == maxPeers {
			u.peers = make(map[netip.Addr]*undeclaredProxy)
		}
		p = new(undeclaredProxy)
		u.peers[peer] = p
	}
	if p.n == clientsOfAProxy || slices.Contains(p.clients[:p.n], client) {
		return
	}
	if p.n == clientsOfAProxy-1 {
		if _, ok := u.notice.Allow(); !ok {
			return // its next client gives another chance
		}
		log.Warn("several clients come through one address, and share its quota and its bans: "+
			"if it is your load balancer, name it in listeners[].trusted_proxies", telemetry.KeyListener, listener, telemetry.KeyAddress, peer.String())
	}
	p.clients[p.n] = client
	p.n++
}
