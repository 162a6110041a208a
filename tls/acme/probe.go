package acme

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/internal/callout"
	"sluice/internal/wait"
	"sluice/tls/acmedns"
)

// DNS cannot tell a CDN in front of the gateway from another server. So the leader makes up an HTTP challenge, which
// only the nodes of its cluster can respond to, and requests it from the domain's addresses.

const (
	probeTimeout   = 5 * time.Second // for one request
	probeAddresses = 4               // of one domain that are tried
	maxProbeBytes  = 64 << 10        // of the header of a response
)

// probe is the challenge that all domains are asked for. The zero value has none yet.
type probe struct {
	mu           sync.Mutex // guards the fields below, and is held while the other nodes learn of a new challenge
	token, proof string
	made         time.Time
}

// challenge returns a challenge that all nodes respond to for some minutes.
func (l *leader) challenge(ctx context.Context) (token, proof string, err error) {
	p := &l.probe
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.made) < challengeTTL/2 {
		return p.token, p.proof, nil
	}
	token, proof = rand.Text(), rand.Text()
	key := challengeKey(acme.Challenge{Type: acme.ChallengeTypeHTTP01, Token: token})
	if err := l.o.Entries.Set(challengeKind, key, []byte(proof), time.Now().Add(challengeTTL)); err != nil {
		return "", "", err
	}
	p.token, p.proof = token, proof
	p.made = time.Now()
	return token, proof, wait.Sleep(ctx, l.locker.replicationDelay)
}

// needsProbe reports whether a domain whose records lead elsewhere has something to lose. A new one waits for its
// records, until it would be given up.
func (n *name) needsProbe(now time.Time) bool {
	w := &n.state.DNS
	overdue := w.Verdict == acmedns.Elsewhere && now.Sub(w.Since) >= n.setup.GiveUp.Std()
	return !n.own() && (n.cert.ID != "" || w.BehindProxy || overdue)
}

// lookUpThroughProxy is lookUpDNS for a domain that may have been put behind a CDN. behindProxy is true if it has.
func (l *leader) lookUpThroughProxy(
	ctx context.Context, v *name, now time.Time,
) (found acmedns.Finding, behindProxy bool, err error) {
	found, err = l.lookUpDNS(ctx, v)
	if err != nil || len(found.Front) == 0 || !v.needsProbe(now) {
		return found, false, err
	}
	token, proof, err := l.challenge(ctx)
	if err != nil {
		return found, false, err
	}
	if !l.arrives(ctx, acmedns.HostOf(v.domain), found.Front, token, proof) {
		return found, false, ctx.Err()
	}
	proxied := *v
	proxied.proxied = true
	found, err = l.lookUpDNS(ctx, &proxied) // for its CAA records
	return found, true, err
}

// arrives reports whether a request for host to one of the addresses reaches the gateway, on port 80 or 443.
func (m *Manager) arrives(ctx context.Context, host string, addresses []netip.Addr, token, proof string) bool {
	for _, address := range addresses[:min(len(addresses), probeAddresses)] {
		for _, scheme := range []string{"http", "https"} {
			if m.responds(ctx, address, scheme+"://"+host+"/.well-known/acme-challenge/"+token, proof) {
				return true
			}
		}
	}
	return false
}

// responds reports whether the server at address has the proof at url. It follows no redirect.
func (m *Manager) responds(ctx context.Context, address netip.Addr, url, proof string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	client := callout.NewClient(callout.Options{
		Direct: true, // a proxy would reach another address than the one that is to be tested
		Dial: func(_ context.Context, network, hostPort string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(hostPort) // the transport has joined them
			return m.dial(ctx, network, net.JoinHostPort(address.String(), port))
		},
		// The response is the proof, and the request has no secret. A CA does not verify either (RFC 8555 §8.3).
		TLS: callout.TLS{InsecureSkipVerify: true}, MaxHeaderBytes: maxProbeBytes,
	})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	req.Header.Set("User-Agent", userAgent)
	resp, err := client.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, int64(len(proof))+1))
	return err == nil && resp.StatusCode == http.StatusOK && string(body) == proof
}
