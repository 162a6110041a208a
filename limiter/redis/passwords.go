package redis

import (
	"slices"
	"sync"

	"sluice/conf"
)

// maxPasswords is how many of the passwords that were configured are tried.
const maxPasswords = 4

// passwords are the latest values of redis.password. New connections use the newest one. If the server rejects that,
// they use the earlier ones in turn, because the file may have changed before the server.
type passwords struct {
	mu     sync.Mutex    // guards the fields below
	latest []conf.Secret // the newest first
	inUse  int
	report func(rejected bool)
}

// UsePassword sets the password for new connections to the servers. report is told whether they use an earlier one.
func (c *Client) UsePassword(password conf.Secret, report func(rejected bool)) {
	p := &c.passwords
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.latest) > 0 && p.latest[0] == password {
		return
	}
	p.latest = slices.Insert(p.latest, 0, password)
	p.latest = p.latest[:min(len(p.latest), maxPasswords)]
	p.inUse, p.report = 0, report
	report(false)
}

// present returns the password for a new connection.
func (p *passwords) present() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.latest[p.inUse].Reveal()
}

// tryNext is called when the server has rejected the present password.
func (p *passwords) tryNext() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inUse = (p.inUse + 1) % len(p.latest)
	p.report(p.inUse > 0)
}
