package redis

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"sluice/conf"
	"sluice/internal/wait"
	"sluice/limiter/lease"
)

// clusterTags is the number of hash slots that the keys use in a Redis Cluster.
const clusterTags = 16

// Client talks to one server, to the primary that sentinels name, or to a cluster. Only one goroutine at a
// time may call Execute; any may call the other methods.
//
// No field or method names a type of go-redis. The compiler would otherwise generate the library's thousands of
// methods again in each package that can reach a Client, which takes seconds.
type Client struct {
	settings conf.Redis
	tls      TLS
	timeout  time.Duration
	tags     int
	name     string // prefix of the keys
	latency  atomic.Int64

	passwords   passwords
	trouble     atomic.Pointer[Trouble]
	evicts      atomic.Pointer[string]
	dialFailure atomic.Pointer[dialFailure]

	rdb atomic.Value // a goredis.UniversalClient; renew replaces it

	// Of the goroutine that calls Execute.
	connected bool // the last pipeline was answered
	renewed   time.Time
}

// New returns a client that connects when it is first used.
func New(settings conf.Redis, o Options) *Client {
	c := &Client{
		settings: settings, tls: o.TLS, timeout: cmp.Or(max(0, settings.Timeout.Std()), 50*time.Millisecond),
		tags: 1, name: cmp.Or(o.Prefix, "sluice"),
	}
	if settings.Cluster {
		c.tags = clusterTags
	}
	c.UsePassword(settings.Password, func(bool) {})
	c.rdb.Store(connect(c))
	c.evicts.Store(new(""))
	return c
}

// Close ends the connections.
func (c *Client) Close() error { return connections(c).Close() }

// connections returns the present client of the library.
func connections(c *Client) goredis.UniversalClient { return c.rdb.Load().(goredis.UniversalClient) }

// renewEvery is the least time between two renewals of the connections.
const renewEvery = 2 * time.Second

// renew replaces all connections. After a failover, the name of a managed service, or of a Kubernetes
// service, leads to the new primary. Existing connections stay with the old one, which is a replica now.
func (c *Client) renew() {
	if time.Since(c.renewed) < renewEvery {
		return
	}
	c.renewed = time.Now()
	old := connections(c)
	c.rdb.Store(connect(c))
	old.Close()
}

// Trouble is why the last pipeline failed; nil when it was answered.
func (c *Client) Trouble() *Trouble { return c.trouble.Load() }

// Evicts is the policy by which the server evicts keys when its memory is full; empty when it does not, or
// does not say. Keys of quotas have an expiry, so volatile-lru, the usual policy of managed services, evicts
// them first.
func (c *Client) Evicts() string { return *c.evicts.Load() }

// readEviction reads what Evicts returns, from one server of a cluster. INFO is available where CONFIG is
// not. A user without permission for it gets no warning.
func (c *Client) readEviction(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	text, err := connections(c).Info(ctx, "memory").Result()
	if err != nil {
		return
	}
	info := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[key] = value
	}
	eviction := info["maxmemory_policy"]
	if eviction == "noeviction" || info["maxmemory"] == "0" {
		eviction = ""
	}
	c.evicts.Store(&eviction)
}

// Latency is the time that the last pipeline took.
func (c *Client) Latency() time.Duration { return time.Duration(c.latency.Load()) }

// PipelineSize is the number of calls that the server can execute well within the timeout. A server in another region
// has a longer timeout, and so needs fewer round trips.
func (c *Client) PipelineSize() int {
	const timeEach = 400 * time.Microsecond
	return min(max(128, int(c.timeout/timeEach)), 1024)
}

// Execute sends the calls in one pipeline.
func (c *Client) Execute(ctx context.Context, calls []lease.Call) ([]lease.Result, error) {
	results, err := c.execute(ctx, calls)
	if err == nil {
		if !c.connected {
			c.readEviction(ctx)
		}
		c.connected = true
		c.trouble.Store(nil)
		return results, nil
	}
	c.connected = false
	t := c.explain(err)
	c.trouble.Store(t)
	if t.Problem == ReadOnly {
		c.renew()
	}
	if t.Problem == Credentials {
		c.passwords.tryNext()
	}
	if cluster, ok := connections(c).(*goredis.ClusterClient); ok {
		// A host that is lost sends no redirect, and the client library looks for its successor only once a minute.
		cluster.ReloadState(ctx)
	}
	return nil, fmt.Errorf("redis: %s", t)
}

func (c *Client) execute(ctx context.Context, calls []lease.Call) ([]lease.Result, error) {
	budget := c.timeout // for each reply
	if !c.connected {
		budget += dialTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	commands := commandsFor(c, calls)
	start := time.Now()
	if err := run(ctx, connections(c), commands); err != nil {
		return nil, err
	}
	c.latency.Store(int64(time.Since(start)))
	results := make([]lease.Result, len(calls))
	for i := range commands {
		again := i > 0 && commands[i-1].calls[0] == commands[i].calls[0]
		if err := commands[i].parse(calls, results, again); err != nil {
			return nil, err
		}
	}
	return results, nil
}

const (
	// reshardingPause is the time before a command is sent again whose keys are being moved to another server.
	reshardingPause = 4 * time.Millisecond
	// maxRepetitions is how often that is done in one call.
	maxRepetitions = 8
)

// run sends the commands with the hashes of their scripts. It sends those again, with their text, that a server has not
// run: because it does not know the script, or has only some of the keys during resharding.
func run(ctx context.Context, rdb goredis.UniversalClient, commands []command) error {
	pipe := rdb.Pipeline()
	for i := range commands {
		cmd := &commands[i]
		cmd.reply = cmd.program.EvalSha(ctx, pipe, cmd.keys, cmd.args...)
	}
	_, failed := pipe.Exec(ctx) // for a pipeline that was not sent; otherwise each command has its own error
	var moving error
	for range maxRepetitions {
		pipe = rdb.Pipeline()
		for i := range commands {
			cmd := &commands[i]
			err := cmd.reply.Err()
			if goredis.HasErrorPrefix(err, "TRYAGAIN") {
				moving = err
			} else if !goredis.HasErrorPrefix(err, "NOSCRIPT") {
				continue
			}
			cmd.reply = cmd.program.Eval(ctx, pipe, cmd.keys, cmd.args...)
		}
		if pipe.Len() == 0 {
			break
		}
		if moving != nil && wait.Sleep(ctx, reshardingPause) != nil {
			return moving
		}
		_, failed = pipe.Exec(ctx)
	}
	if moving != nil && isTimeout(failed) {
		return moving
	}
	for i := range commands {
		if err := commands[i].reply.Err(); err != nil {
			return err
		}
	}
	return failed
}

// join merges the replies of two registers of a cluster. Where they differ, the worse one counts.
//
// The identity is that of the last register. A node without the setting cluster shares the first one, but has other
// keys for its quotas, and so must not take the data for the same.
func join(a *lease.Result, b lease.Result) {
	a.Identity = b.Identity
	a.TermID = min(a.TermID, b.TermID)
	a.OpensMS = max(a.OpensMS, b.OpensMS)
	a.Before = min(a.Before, b.Before)
	a.Quorate = a.Quorate && b.Quorate
}
