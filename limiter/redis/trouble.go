package redis

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"
)

// Trouble is why the last pipeline failed.
type Trouble struct {
	Problem Problem `json:"problem"`
	Text    string  `json:"text"` // of the server or the network, without secrets
	Advice  string  `json:"advice,omitempty"`
}

func (t *Trouble) String() string {
	if t.Advice == "" {
		return t.Text
	}
	return t.Text + " (" + t.Advice + ")"
}

// Problem is a kind of trouble. Metrics use these names.
type Problem string

// The problems.
const (
	Unreachable Problem = "unreachable" // refused, reset, no route, no such name
	Timeout     Problem = "timeout"
	Insecure    Problem = "tls"
	Credentials Problem = "credentials"
	Permission  Problem = "permission" // an ACL, or a command that was renamed or is not offered
	ReadOnly    Problem = "read_only"
	Full        Problem = "out_of_memory"
	Unsaved     Problem = "not_saving" // MISCONF, or too few replicas
	Loading     Problem = "loading"    // or busy with a script
	Topology    Problem = "topology"   // sentinels or a cluster that are down, or another topology than configured
	Resharding  Problem = "resharding" // a cluster moves a slot to another server
	Format      Problem = "format"     // a newer sluice has written the keys
	Other       Problem = "other"
)

// Problems lists all problems.
var Problems = []Problem{Unreachable, Timeout, Insecure, Credentials, Permission, ReadOnly, Full, Unsaved, Loading,
	Topology, Resharding, Format, Other}

// commands are those that an ACL must allow, in addition to what the client library needs for a cluster or
// sentinels.
const commands = "EVAL, EVALSHA, HDEL, HGET, HGETALL, HMGET, HSET, PEXPIRE, SCAN and TIME"

// errorPatterns map texts in server answers to problems. The first match counts.
var errorPatterns = []struct {
	text    string
	problem Problem
	advice  string
}{
	{"FORMAT ", Format, "a newer sluice has written the keys: upgrade this one, or give it another Redis"},
	{"WRONGPASS", Credentials, "check redis.username and redis.password"},
	{"NOAUTH", Credentials, "check redis.username and redis.password"},
	{"invalid password", Credentials, "check redis.password"},
	{"without any password configured", Credentials, "the server has no password: remove redis.password"},
	{"DENIED", Credentials, "the server is in protected mode: give it a password"},
	{"max number of clients", Unreachable, "raise the server's maxclients"},
	{"'select' command", Permission, "with redis.database, the user needs SELECT"},
	{"NOPERM", Permission, "the user needs " + commands + " on the keys"},
	{"can't run this command", Permission, "the user needs " + commands + " on the keys"},
	{"can't access at least one of the keys", Permission, "the user needs " + commands + " on the keys"},
	{"READONLY", ReadOnly, "it is a replica: give the address of the primary, or of the sentinels with redis.master"},
	{"OOM ", Full, "raise maxmemory, or remove keys"},
	{"MISCONF", Unsaved, "the server cannot write its snapshot: check its disk and its log"},
	{"NOREPLICAS", Unsaved, "the server lacks the replicas that min-replicas-to-write requires"},
	{"LOADING", Loading, ""},
	{"BUSY", Loading, "another client's script runs"},
	{"MASTERDOWN", Topology, "it is a replica that has lost its primary"},
	{"cluster support disabled", Topology, "the server is not a Redis Cluster: remove redis.cluster"},
	{"MOVED", Topology, "the server belongs to a Redis Cluster: add redis.cluster: true"},
	{"ASK ", Topology, "the server belongs to a Redis Cluster: add redis.cluster: true"},
	{"DB index is out of range", Topology, "check redis.database"},
	{"SELECT is not allowed", Topology, "the server belongs to a Redis Cluster: remove redis.database"},
	{"CLUSTERDOWN", Topology, "the cluster does not serve all slots"},
	{"redis: nil", Topology, "the sentinels know no primary by the name in redis.master"},
	{"sentinels specified", Topology, "check redis.addresses, redis.master and redis.sentinel_password"},
	{"tls: certificate required", Insecure, "the server requires a client certificate: add redis.tls.cert and key"},
	{"remote error: tls", Insecure, "the server does not accept redis.tls.cert, or these TLS parameters"},
	{"nknown Redis command", Permission, "the server does not offer what sluice needs: " + commands},
	{"nknown command", Permission, "the server does not offer what sluice needs: " + commands +
		"; or it is a sentinel, which needs redis.master"},
}

// redirects matches what a Redis Cluster replies while it moves a slot.
var redirects = regexp.MustCompile(`^(ASK|MOVED|TRYAGAIN) `)

// explain returns the trouble behind an error of a pipeline.
func (c *Client) explain(err error) *Trouble {
	// A call times out before a slow connection attempt fails. The failure of the last attempt tells more.
	if u := c.dialFailure.Load(); u != nil && isTimeout(err) && time.Since(u.at) < 2*dialTimeout {
		err = u.err
	}
	t := &Trouble{Problem: Other, Text: c.clean(err.Error())}
	if c.settings.Cluster && redirects.MatchString(t.Text) {
		t.Problem = Resharding
		t.Advice = "the cluster is moving a slot, and that passes; a user with an ACL needs +asking"
		return t
	}
	for _, s := range errorPatterns {
		if strings.Contains(t.Text, s.text) {
			t.Problem, t.Advice = s.problem, s.advice
			if s.problem == Credentials && strings.Contains(t.Text, "sentinels specified") {
				t.Advice = "the sentinels require a password: check redis.sentinel_password"
			}
			return t
		}
	}
	switch {
	case is[goredis.Error](err):
	case is[tls.RecordHeaderError](err):
		t.Problem = Insecure
		t.Advice = "the port does not use TLS: remove redis.tls, or give the TLS port"
	case is[*tls.CertificateVerificationError](err), is[x509.UnknownAuthorityError](err):
		t.Problem = Insecure
		t.Advice = "check redis.tls.ca and redis.tls.server_name"
	case is[*os.PathError](err):
		t.Problem = Insecure
	case isTimeout(err) && strings.HasPrefix(t.Text, "TLS handshake"):
		t.Problem = Insecure
		t.Advice = "check whether the port uses TLS"
	case isTimeout(err):
		t.Problem = Timeout
		t.Text = "no answer within " + c.timeout.String() + ": " + t.Text
	case is[net.Error](err), strings.HasSuffix(t.Text, "EOF"):
		t.Problem = Unreachable
		if c.settings.TLS == nil && strings.HasSuffix(t.Text, "EOF") {
			t.Advice = "a port that accepts only TLS does that: add redis.tls: {}"
		}
	}
	return t
}

// is reports whether err is or wraps an error of the type E.
func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func isTimeout(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, goredis.ErrPoolTimeout) {
		return true
	}
	var network net.Error
	return errors.As(err, &network) && network.Timeout()
}

// noise matches parts of server answers that are left out: the arguments of an unknown command, which for
// AUTH and HELLO include the password, and the failed line of a script, which Redis 6 puts in front.
var noise = regexp.MustCompile(`,? with args beginning with:.*| script: [0-9a-f]{40}, on @user_script:\d+\.|` +
	`ERR Error running script \(call to f_[0-9a-f]{40}\): (@user_script: ?\d+: )*-?`)

// clean makes one line of a server's reply, and removes secrets.
func (c *Client) clean(text string) string {
	var kept []string
	for line := range strings.SplitSeq(text, "\n") { // several sentinels answer, and mostly the same
		line = strings.TrimSpace(noise.ReplaceAllString(line, ""))
		if line != "" && !slices.Contains(kept, line) {
			kept = append(kept, line)
		}
	}
	text = strings.Join(kept, "; ")
	for _, secret := range []string{c.passwords.present(), c.settings.SentinelPassword.Reveal()} {
		if len(secret) > 3 { // a shorter one may be part of ordinary words
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	if r := []rune(text); len(r) > 400 {
		text = string(r[:400]) + "…"
	}
	return text
}
