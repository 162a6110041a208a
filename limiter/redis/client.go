package redis

import (
	"cmp"
	"context"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"sluice/conf"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/script"
)

// clusterTags is the number of hash slots that the keys use in a Redis Cluster.
const clusterTags = 16

// Client talks to one server, to the primary that sentinels name, or to a cluster. Only one goroutine at a
// time may call Execute; any may call the other methods.
type Client struct {
	settings conf.Redis
	tls      TLS
	timeout  time.Duration
	tags     int
	name     string // prefix of the keys
	latency  atomic.Int64

	trouble     atomic.Pointer[Trouble]
	evicts      atomic.Pointer[string]
	dialFailure atomic.Pointer[dialFailure]

	mu  sync.Mutex // guards rdb, which renew replaces
	rdb goredis.UniversalClient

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
	c.rdb = c.connect()
	return c
}

// Close ends the connections.
func (c *Client) Close() error { return c.client().Close() }

func (c *Client) client() goredis.UniversalClient {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rdb
}

// renewEvery is the least time between two renewals of the connections.
const renewEvery = 2 * time.Second

// renew replaces all connections. After a failover, the name of a managed service, or of a Kubernetes
// service, leads to the new primary. Existing connections stay with the old one, which is a replica now.
func (c *Client) renew() {
	if time.Since(c.renewed) < renewEvery {
		return
	}
	c.renewed = time.Now()
	next := c.connect()
	c.mu.Lock()
	old := c.rdb
	c.rdb = next
	c.mu.Unlock()
	old.Close()
}

// Trouble is why the last pipeline failed; nil when it was answered.
func (c *Client) Trouble() *Trouble { return c.trouble.Load() }

// Evicts is the policy by which the server evicts keys when its memory is full; empty when it does not, or
// does not say. Keys of quotas have an expiry, so volatile-lru, the usual policy of managed services, evicts
// them first.
func (c *Client) Evicts() string {
	if p := c.evicts.Load(); p != nil {
		return *p
	}
	return ""
}

// readEviction reads what Evicts returns, from one server of a cluster. INFO is available where CONFIG is
// not. A user without permission for it gets no warning.
func (c *Client) readEviction(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	text, err := c.client().Info(ctx, "memory").Result()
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

// program is a script with its hash.
type program struct{ text, sha string }

func compile(text string) program {
	sum := sha1.Sum([]byte(text)) // the hash by which EVALSHA identifies scripts
	return program{text, hex.EncodeToString(sum[:])}
}

var (
	take  = compile(script.Take)
	beat  = compile(script.Beat)
	claim = compile(script.Claim)
	probe = compile(script.Probe)

	inspect = compile(script.Inspect)
)

// command is one call of a script. Each lease.Call becomes one command, or one for each tag.
type command struct {
	program program
	keys    []string
	args    []any
	call    int
	reply   *goredis.Cmd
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
	return nil, fmt.Errorf("redis: %s", t)
}

func (c *Client) execute(ctx context.Context, calls []lease.Call) ([]lease.Result, error) {
	budget := c.timeout // for each answer
	if !c.connected {
		budget += dialTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	var commands []command
	for i := range calls {
		commands = c.commands(commands, i, &calls[i])
	}
	start := time.Now()
	if err := c.run(ctx, commands); err != nil {
		return nil, err
	}
	c.latency.Store(int64(time.Since(start)))
	results := make([]lease.Result, len(calls))
	fresh := make([]bool, len(calls))
	for i := range commands {
		cmd := &commands[i]
		var r lease.Result
		var err error
		switch call := &calls[cmd.call]; call.Kind {
		case lease.CallTake:
			r, err = parseTake(cmd.reply, call)
		case lease.CallBeat:
			r, err = parseBeat(cmd.reply)
		case lease.CallClaim, lease.CallProbe:
			var text string
			text, err = cmd.reply.Text()
			r.Epoch = number(text)
		}
		if err != nil {
			return nil, err
		}
		if !fresh[cmd.call] {
			results[cmd.call], fresh[cmd.call] = r, true
		} else {
			join(&results[cmd.call], r)
		}
	}
	return results, nil
}

// run sends the commands with the hashes of their scripts. It sends those again with the text that the server
// does not know.
func (c *Client) run(ctx context.Context, commands []command) error {
	rdb := c.client()
	pipe := rdb.Pipeline()
	for i := range commands {
		cmd := &commands[i]
		cmd.reply = pipe.EvalSha(ctx, cmd.program.sha, cmd.keys, cmd.args...)
	}
	_, failed := pipe.Exec(ctx) // for a pipeline that was not sent; otherwise each command has its own error
	pipe = rdb.Pipeline()
	for i := range commands {
		cmd := &commands[i]
		if err := cmd.reply.Err(); goredis.HasErrorPrefix(err, "NOSCRIPT") {
			cmd.reply = pipe.Eval(ctx, cmd.program.text, cmd.keys, cmd.args...)
		}
	}
	if pipe.Len() > 0 {
		_, failed = pipe.Exec(ctx)
	}
	for i := range commands {
		if err := commands[i].reply.Err(); err != nil {
			return err
		}
	}
	return failed
}

// join merges the answers of two registers of a cluster. Where they differ, the worse one counts.
func join(a *lease.Result, b lease.Result) {
	a.Epoch = min(a.Epoch, b.Epoch)
	a.OpensMS = max(a.OpensMS, b.OpensMS)
	a.Before = min(a.Before, b.Before)
	a.Quorate = a.Quorate && b.Quorate
}

func (c *Client) tagged(tag int, name string) string {
	return c.name + ":{" + strconv.Itoa(tag) + "}:" + name
}

func (c *Client) register(tag int) string { return c.tagged(tag, "register") }

func (c *Client) bucket(k lease.Key) (bucket, register string) {
	tag := int(k[0] % uint64(c.tags))
	return fmt.Sprintf("%s:{%d}:%016x%016x", c.name, tag, k[0], k[1]), c.register(tag)
}

func incarnation(r core.Incarnation) string { return fmt.Sprintf("%016x", uint64(r)) }

func flag(b bool) int {
	if b {
		return 1
	}
	return 0
}

// commands appends the commands of one call.
func (c *Client) commands(to []command, i int, call *lease.Call) []command {
	switch call.Kind {
	case lease.CallTake:
		bucket, register := c.bucket(call.Key)
		return append(to, command{take, []string{bucket, register}, takeArgs(call), i, nil})
	case lease.CallBeat:
		voters := make([]string, len(call.Voters))
		for i, v := range call.Voters {
			voters[i] = fmt.Sprintf("%08x", v)
		}
		list := strings.Join(voters, ",")
		if call.Voters == nil && !call.Alone {
			list = "-"
		}
		args := []any{incarnation(call.Self), call.Beat, call.Presented, list, lease.QuorumFor.Milliseconds(),
			call.VotersOf, flag(call.Votes)}
		for tag := range c.tags {
			to = append(to, command{beat, []string{c.register(tag)}, args, i, nil})
		}
	case lease.CallProbe:
		for tag := range c.tags {
			to = append(to, command{probe, []string{c.register(tag), c.tagged(tag, "probe")}, nil, i, nil})
		}
	case lease.CallClaim:
		expect := make([]string, len(call.Expect))
		for i, r := range call.Expect {
			expect[i] = incarnation(r)
		}
		args := []any{call.New, lease.HoldDown.Milliseconds(), lease.FenceDown.Milliseconds(),
			strings.Join(expect, ",")}
		for tag := range c.tags {
			to = append(to, command{claim, []string{c.register(tag)}, args, i, nil})
		}
	}
	return to
}

func takeArgs(call *lease.Call) []any {
	t, l := &call.Take, &call.Limit
	args := make([]any, 0, 17+2*len(t.Uses))
	args = append(args, t.Epoch, incarnation(t.From), t.Seq, t.Row.Granted, t.Row.Used, t.Row.Returned, t.Want,
		flag(t.Complete), l.Version, l.Tokens, l.Window.Microseconds(), l.Tick().Microseconds(),
		flag(l.Fixed), flag(call.Lenient), core.MaxRuns, t.Most, len(t.Uses))
	for _, u := range t.Uses {
		args = append(args, uint32(u.Age), u.N)
	}
	return args
}

// parseTake reads the answer of take.lua.
func parseTake(cmd *goredis.Cmd, call *lease.Call) (r lease.Result, err error) {
	text, err := cmd.Text()
	if err != nil {
		return r, err
	}
	f := strings.Split(text, " ")
	reply := core.Reply{To: call.Take.From, Epoch: call.Take.Epoch, Seq: call.Take.Seq}
	switch f[0] {
	case "old":
		r.Old = true
		return r, nil
	case "unknown":
		reply.Verdict = core.Unknown
	case "reclaimed":
		reply.Verdict = core.Reclaimed
	case "epoch":
		reply.Verdict = core.OtherEpoch
		reply.Epoch = 0
		if len(f) > 1 {
			reply.Epoch = number(f[1])
		}
	case "served", "closed":
		if len(f) != 8 {
			return r, fmt.Errorf("answer %q", text)
		}
		if f[0] == "closed" {
			reply.Verdict = core.Closed
		}
		reply.Granted, reply.Pool = int64(number(f[1])), int64(number(f[2]))
		reply.Wait, reply.Reset = core.Stamp(number(f[3])), core.Stamp(number(f[4]))
		r.Limit = lease.Limit{Version: number(f[5]), Tokens: int64(number(f[6]))}
		if f[7] != "" {
			for id := range strings.SplitSeq(f[7], ",") {
				reply.Holders = append(reply.Holders, parseIncarnation(id))
			}
		}
	default:
		return r, fmt.Errorf("answer %q", text)
	}
	r.Reply = reply
	return r, nil
}

// parseBeat reads the answer of beat.lua.
func parseBeat(cmd *goredis.Cmd) (r lease.Result, err error) {
	list, err := cmd.StringSlice()
	if err != nil {
		return r, err
	}
	if len(list) < 4 {
		return r, nil // no epoch
	}
	r.Epoch, r.OpensMS, r.Before = number(list[0]), int64(number(list[1])), number(list[2])
	r.Quorate = list[3] == "1"
	for i := 4; i+1 < len(list); i += 2 {
		r.Alive = append(r.Alive, lease.Heartbeat{Incarnation: parseIncarnation(list[i]), AgeMS: int64(number(list[i+1]))})
	}
	return r, nil
}

func number(s string) uint64 {
	n, _ := strconv.ParseUint(s, 10, 64) // the scripts write only numbers
	return n
}

func parseIncarnation(s string) core.Incarnation {
	n, _ := strconv.ParseUint(s, 16, 64)
	return core.Incarnation(n)
}

// Inspect returns the allocation table of each key; nil where there is none, as before the key's first use. Any
// goroutine may call it.
func (c *Client) Inspect(ctx context.Context, keys ...lease.Key) (tables []*lease.Allocations, err error) {
	commands := make([]command, len(keys))
	for i, k := range keys {
		bucket, _ := c.bucket(k)
		commands[i] = command{program: inspect, keys: []string{bucket}}
	}
	if err := c.run(ctx, commands); err != nil {
		return nil, fmt.Errorf("redis: %s", c.explain(err))
	}
	tables = make([]*lease.Allocations, len(keys))
	for i := range commands {
		if tables[i], err = parseInspect(commands[i].reply); err != nil {
			return nil, fmt.Errorf("redis: inspect: %w", err)
		}
	}
	return tables, nil
}

// parseInspect reads the answer of inspect.lua; nil when there is no allocation table.
func parseInspect(cmd *goredis.Cmd) (*lease.Allocations, error) {
	list, err := cmd.StringSlice()
	if err != nil {
		return nil, err
	}
	if len(list) < 3 {
		return nil, fmt.Errorf("answer %q", list)
	}
	b := &lease.Allocations{Held: int64(number(list[0])), Used: int64(number(list[1])), Limit: int64(number(list[2]))}
	if b.Limit == 0 {
		return nil, nil
	}
	for i := 3; i+4 < len(list); i += 5 {
		b.Rows = append(b.Rows, core.SnapshotRow{
			Incarnation: parseIncarnation(list[i]), Reclaimed: list[i+4] == "1",
			Row: core.Row{Granted: int64(number(list[i+1])), Used: int64(number(list[i+2])),
				Returned: int64(number(list[i+3]))},
		})
	}
	return b, nil
}
