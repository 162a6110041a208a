package acmedns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/must"
	"sluice/internal/wait"
)

const (
	changeTimeout = 2 * time.Minute // some providers respond only when all their servers have the record
	pollInterval  = time.Second
	maxOutput     = 300 // bytes of a program's or webhook's complaint that are shown
)

// What is done with a record. These are the words of lego's providers exec and httpreq, so that programs and services
// for those work here.
const (
	present = "present"
	cleanup = "cleanup"
)

// commands is held while a command runs, because scripts for other ACME clients expect to be alone.
var commands sync.Mutex

// Publisher sets the TXT records of challenges.
type Publisher struct {
	Settings conf.ACMEDNS
	Resolver Resolver
}

// record is the TXT record of a challenge, as a webhook gets it. The providers of lego compute the first two members
// from the others.
type record struct {
	FQDN             string `json:"fqdn"`
	Value            string `json:"value"`
	Domain           string `json:"domain"`
	Token            string `json:"token"`
	KeyAuthorization string `json:"key_authorization"`
}

// Publish sets the TXT record of a challenge, and waits until the name servers have it. The record is set at delegate,
// or if that is "", where the aliases of the challenge's name lead. The caller calls remove after the challenge, also
// after an error.
func (p Publisher) Publish(ctx context.Context, c acme.Challenge, delegate string) (remove func() error, err error) {
	name, at := c.Identifier.Value, delegate
	if at == "" {
		at = ChallengeName(name)
		aliases, _, err := p.Resolver.lookup(ctx, at, dns.TypeTXT)
		if err != nil {
			return func() error { return nil }, err
		}
		// The alias of a wildcard record covers this name, too, but only until the name has a record of its own.
		if len(aliases) > 0 && !p.fromWildcard(ctx, name, aliases[0]) {
			at = aliases[len(aliases)-1]
		}
	}
	r := record{at + ".", c.DNS01KeyAuthorization(), name, c.Token, c.KeyAuthorization}
	remove = func() error { return p.change(context.WithoutCancel(ctx), cleanup, r) }
	if err := p.change(ctx, present, r); err != nil {
		return remove, fmt.Errorf("set the TXT record %s: %w", at, err)
	}
	p.await(ctx, at, r.Value)
	return remove, ctx.Err()
}

// fromWildcard reports whether every name beside that of the challenge has this alias.
func (p Publisher) fromWildcard(ctx context.Context, name, alias string) bool {
	aliases, _, _ := p.Resolver.lookup(ctx, "sluice-check."+name, dns.TypeTXT)
	return len(aliases) > 0 && aliases[0] == alias
}

// await waits until the name servers have a record. When the time is up, the CA may see it all the same,
// because a private network can have other responses than the internet.
func (p Publisher) await(ctx context.Context, name, value string) {
	ctx, cancel := context.WithTimeout(ctx, p.Settings.Wait.Std())
	defer cancel()
	for _, server := range p.Resolver.nameServers(ctx, name) {
		for !server.hasText(ctx, name, value) {
			if wait.Sleep(ctx, pollInterval) != nil {
				return
			}
		}
	}
}

func (r Resolver) hasText(ctx context.Context, name, value string) bool {
	has, _ := r.Has(ctx, Record{name, "TXT", value})
	return has
}

func (p Publisher) change(ctx context.Context, action string, r record) error {
	name, value := plain(r.FQDN), r.Value
	if len(p.Settings.Command) > 0 {
		commands.Lock()
		defer commands.Unlock()
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	// The name may come from a customer's alias, and goes to the operator's script.
	if name == "" || name[0] == '-' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return fmt.Errorf("%q is not a name for a TXT record", name)
	}
	switch s := p.Settings; {
	case s.RFC2136 != nil:
		return update(ctx, s.RFC2136, action, name, value)
	case s.Webhook != nil:
		return post(ctx, s.Webhook, action, r)
	}
	return run(ctx, p.Settings.Command, action, name, value)
}

// update adds or removes one record. Others of the same name stay, because a name and its wildcard share it.
func update(ctx context.Context, u *conf.DNSUpdate, action, name, value string) (err error) {
	zone := u.Zone
	if zone == "" {
		if zone, err = (Resolver{[]string{u.Server}}).zone(ctx, name); err != nil {
			return err
		}
	}
	header := dns.RR_Header{Name: dns.Fqdn(name), Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 60}
	record, m := []dns.RR{&dns.TXT{Hdr: header, Txt: []string{value}}}, new(dns.Msg).SetUpdate(dns.Fqdn(zone))
	if action == present {
		m.Insert(record)
	} else {
		m.Remove(record)
	}
	key := dns.CanonicalName(u.KeyName)
	m.SetTsig(key, dns.Fqdn(u.Algorithm), 300, time.Now().Unix())
	client := &dns.Client{Net: "tcp", Timeout: 10 * time.Second, TsigSecret: map[string]string{key: u.Key.Reveal()}}
	response, err := exchange(ctx, client, m, u.Server)
	if response != nil && response.Rcode != dns.RcodeSuccess {
		return fmt.Errorf("%s returns %s; compare key_name, key, algorithm and the clock, and let the key update TXT "+
			"records in %s", u.Server, dns.RcodeToString[response.Rcode], zone)
	}
	return err
}

func run(ctx context.Context, command []string, action, name, value string) error {
	cmd := exec.CommandContext(ctx, command[0], slices.Concat(command[1:], []string{action, dns.Fqdn(name), value})...)
	var output tail
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.WaitDelay = time.Second
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s: %w: %s", command[0], err, bytes.TrimSpace(output))
	}
	return nil
}

// tail keeps the end of what is written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-maxOutput):]
	return len(p), nil
}

func post(ctx context.Context, w *conf.DNSWebhook, action string, r record) error {
	address, _ := url.JoinPath(w.URL, action) // conf has checked it
	response, err := callout.Request{
		URL: address, ContentType: "application/json", Body: must.JSON(r),
		Token: w.Token.Reveal(), Username: w.Username, Password: w.Password.Reveal(),
	}.Send(ctx, callout.NewClient(callout.Options{}), maxOutput)
	if err != nil {
		return fmt.Errorf("the webhook: %w", err)
	}
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the webhook returns %s: %s", response.Status, bytes.TrimSpace(response.Body))
	}
	return nil
}
