package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"sluice/internal/testkit/launch"
	"sluice/internal/wait"
	"sluice/loadtest/compare/day"
	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/proc"
	"sluice/loadtest/compare/wan"
)

// daySite has the values that only the templates of the day need.
type daySite struct {
	Tiers        []day.Tier
	Strict, Bare bool

	Bind, Advertise, Join string // empty: no cluster
	Secret, Store         string

	Redis        string        // empty: none
	RedisTimeout time.Duration // 0: the default
}

// deployment is the running nodes of a dayRow, with their network and Redis.
type deployment struct {
	row       dayRow
	dir       string
	nodes     []*running // none in the row without a proxy
	addresses []string   // that the load calls
	logs      [day.Nodes]logTail

	// http2Clients keeps the connections of a row over HTTP/2 open, so that no turn has handshakes.
	http2Clients *load.Player

	gossip   *wan.Network // between the nodes; also without delay, because it counts the messages
	redis    *redisServer // nil: none
	farRedis *wan.Network // from the far nodes to Redis
}

// deploy starts the processes of a row. They may not be ready yet. stop ends them.
func (r *rig) deploy(ctx context.Context, row dayRow) (_ *deployment, err error) {
	if p := r.programs[row.program]; row.program != "" && p.path == "" {
		return nil, fmt.Errorf("%w: %s", errMissing, p.hint)
	}
	d := &deployment{
		row: row, dir: filepath.Join(r.dir, row.name),
		gossip: wan.New(row.rtt), farRedis: wan.New(max(row.rtt, row.redisRTT)),
	}
	if row.program == "" {
		d.addresses = slices.Repeat([]string{r.upstream}, day.Nodes)
		return d, nil
	}
	defer func() {
		if err != nil {
			d.stop()
		}
	}()
	if err := os.Mkdir(d.dir, 0o700); err != nil {
		return nil, err
	}
	if row.redis {
		d.redis, err = r.startRedis(d.dir)
		if err != nil {
			return nil, err
		}
	}
	secret := launch.NewSecret()
	for i := range day.Nodes {
		settings := daySite{
			Tiers: day.Tiers, Strict: row.strict, Bare: row.bare, Secret: secret, Store: filepath.Join(d.dir, "store.db"),
		}
		if err := errors.Join(d.connectPeers(i, &settings), d.connectRedis(i, &settings)); err != nil {
			return nil, err
		}
		node, err := r.startDayNode(ctx, d, i, settings)
		if err != nil {
			return nil, err
		}
		d.nodes = append(d.nodes, node)
		d.addresses = append(d.addresses, node.site.Address)
	}
	return d, nil
}

// connectPeers starts the relay to node i, and puts the cluster's addresses into its settings.
func (d *deployment) connectPeers(i int, s *daySite) (err error) {
	if !d.row.cluster {
		return nil
	}
	s.Bind, err = launch.FreeAddr()
	if err != nil {
		return err
	}
	s.Advertise, err = relayTo(d.gossip, s.Bind)
	if err != nil {
		return err
	}
	s.Join = s.Advertise
	if i > 0 {
		s.Join = d.nodes[0].site.Day.Advertise
	}
	return nil
}

// connectRedis puts the address of Redis into the settings of node i, or that of a new relay to it.
func (d *deployment) connectRedis(i int, s *daySite) (err error) {
	if d.redis == nil {
		return nil
	}
	s.Redis = d.redis.Address
	s.RedisTimeout = 3 * d.row.rtt // the default is shorter than the round trip, and the nodes would not use Redis
	if d.row.redisRTT > 0 || (i > 0 && d.row.rtt > 0) {
		s.Redis, err = relayTo(d.farRedis, d.redis.Address)
	}
	return err
}

// relayTo starts a relay on a free port and returns its address.
func relayTo(network *wan.Network, server string) (string, error) {
	address, err := launch.FreeAddr()
	if err != nil {
		return "", err
	}
	return address, network.Relay(address, server)
}

func (r *rig) startDayNode(ctx context.Context, d *deployment, i int, settings daySite) (*running, error) {
	c := contestant{
		name: fmt.Sprintf("%s-%d", d.row.name, i+1), program: d.row.program,
		config: "day-sluice.yaml", arguments: sluiceArguments, logs: true, over: d.row.over,
	}
	switch c.program {
	case "haproxy":
		c.config = "day-haproxy.cfg"
		c.arguments = haproxyArguments
	case traefikProgram:
		c.config = "day-traefik.yaml"
		c.arguments = traefikArguments
	case luaProgram:
		c.config = "day-nginx-lua.conf"
		c.arguments = nginxArguments
	case wholeProgram:
		c.config = "whole-nginx.conf"
		c.arguments = nginxArguments
	}
	s, err := r.site(c)
	if err != nil {
		return nil, err
	}
	s.Dir = filepath.Join(d.dir, c.name)
	s.Log = filepath.Join(s.Dir, "access.log")
	s.Day = settings
	if err := os.Mkdir(s.Dir, 0o700); err != nil {
		return nil, err
	}
	if c.program == wholeProgram {
		if err := writeWholeFiles(s.Dir); err != nil {
			return nil, err
		}
	}
	run := &running{contestant: c, site: s}
	return run, r.run(ctx, run)
}

// stop kills the processes, because nothing needs their state, and removes their files.
func (d *deployment) stop() {
	if d.http2Clients != nil {
		d.http2Clients.Close()
		d.http2Clients = nil
	}
	for _, p := range d.processes() {
		_ = p.Kill()
	}
	if d.redis != nil {
		d.redis.client.Close()
	}
	for _, log := range d.logs {
		log.close()
	}
	d.gossip.Close()
	d.farRedis.Close()
	_ = os.RemoveAll(d.dir)
}

func (d *deployment) processes() []*launch.Process {
	var all []*launch.Process
	for _, node := range d.nodes {
		all = append(all, node.process)
	}
	if d.redis != nil {
		all = append(all, d.redis.Process)
	}
	return all
}

// awaitReady waits until check passes.
func (d *deployment) awaitReady(ctx context.Context) error {
	deadline := time.Now().Add(time.Minute)
	for {
		err := d.check(ctx)
		if err == nil || time.Now().After(deadline) {
			return err
		}
		if err := wait.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
}

// check returns an error unless every node is ready, sees the others, and has the authority that the row claims.
func (d *deployment) check(ctx context.Context) error {
	if d.row.program == "haproxy" || d.row.program == wholeProgram { // they are ready when they listen
		return nil
	}
	if d.row.isRival() {
		return d.checkRival(ctx)
	}
	var want []string
	if d.row.cluster {
		authority := "home"
		if d.row.redis {
			authority = "redis"
		}
		want = []string{
			fmt.Sprintf(`sluice_cluster_members{state="alive"} %d`, day.Nodes),
			fmt.Sprintf(`sluice_limit_authority{state=%q} 1`, authority),
		}
	}
	for _, node := range d.nodes {
		_, notReady := node.adminGet(ctx, "/readyz")
		metrics, err := node.adminGet(ctx, "/metrics")
		if err := errors.Join(notReady, err); err != nil {
			return fmt.Errorf("%s: %w", node.name, err)
		}
		for _, line := range want {
			if !bytes.Contains(metrics, []byte(line+"\n")) {
				return fmt.Errorf("%s lacks the metric `%s`", node.name, line)
			}
		}
	}
	return nil
}

// counters is what a deployment has used until a time.
type counters struct {
	at       time.Time
	cpu      time.Duration
	messages int64
	redis    redisCounters
}

// counters asks no node for anything, so that it costs them no time.
func (d *deployment) counters(ctx context.Context) (c counters, err error) {
	if d.redis != nil {
		c.redis, err = d.redis.counters(ctx)
		if err != nil {
			return c, err
		}
	}
	c.at = time.Now()
	c.messages = d.gossip.Messages()
	for _, p := range d.processes() {
		used, err := proc.CPUTime(p.PID())
		if err != nil {
			return c, err
		}
		c.cpu += used
	}
	return c, nil
}

// readLogs adds the lines that the access logs have got since its last call to logged.
func (d *deployment) readLogs(logged *day.Logged) error {
	for i, node := range d.nodes {
		if err := d.logs[i].readNew(node.site.Log, logged.Add); err != nil {
			return fmt.Errorf("%s: %w", node.name, err)
		}
	}
	return nil
}
