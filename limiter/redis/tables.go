package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"sluice/limiter/lease"
)

// This file reads allocation tables without changing them. Any goroutine may do so.

// detail is how much of a table inspect.lua returns.
type detail int

const (
	sumsOnly detail = iota
	withRows
	withRowsAndLog
)

// Sums returns the allocation table of each key without its rows and its log.
func (c *Client) Sums(ctx context.Context, keys []lease.Key) ([]lease.StoredTable, error) {
	return c.read(ctx, keys, sumsOnly)
}

// Inspect returns the allocation table of each key, for operators.
func (c *Client) Inspect(ctx context.Context, keys ...lease.Key) ([]lease.Allocations, error) {
	tables, err := c.read(ctx, keys, withRows)
	if err != nil {
		return nil, err
	}
	allocations := make([]lease.Allocations, len(tables))
	for i := range tables {
		allocations[i] = tables[i].Allocations()
	}
	return allocations, nil
}

// Tables returns the allocation table of each key with its log. That of an unknown key has no limit.
func (c *Client) Tables(ctx context.Context, keys []lease.Key) ([]lease.StoredTable, error) {
	return c.read(ctx, keys, withRowsAndLog)
}

// read reads tables in as many pipelines as their rows need. Each pipeline returns at least one.
func (c *Client) read(ctx context.Context, keys []lease.Key, d detail) ([]lease.StoredTable, error) {
	tables := make([]lease.StoredTable, len(keys))
	done := make([]bool, len(keys))
	for slices.Contains(done, false) {
		if err := c.readSome(ctx, keys, d, tables, done); err != nil {
			return nil, err
		}
	}
	return tables, nil
}

// readSome reads tables that are not done yet, in one pipeline.
func (c *Client) readSome(
	ctx context.Context, keys []lease.Key, d detail, tables []lease.StoredTable, done []bool,
) error {
	var commands []command
	for _, group := range c.groups(len(keys), func(i int) (lease.Key, bool) { return keys[i], !done[i] }) {
		cmd := command{program: inspect, args: []any{int(d)}, calls: group}
		for _, i := range group {
			cmd.keys = append(cmd.keys, c.bucket(keys[i]))
		}
		commands = append(commands, cmd)
	}
	if err := retryTimeouts(ctx, func() error { return run(ctx, connections(c), commands) }); err != nil {
		return fmt.Errorf("redis: %s", c.explain(err))
	}
	for _, cmd := range commands {
		answers, err := cmd.answers()
		if err != nil {
			return fmt.Errorf("redis: inspect: %w", err)
		}
		for j, i := range cmd.calls {
			if j > 0 && answers[j] == "later" {
				continue
			}
			tables[i], err = parseTable(answers[j])
			if err != nil {
				return fmt.Errorf("redis: inspect: %w", err)
			}
			tables[i].Key = keys[i]
			done[i] = true
		}
	}
	return nil
}

// retryTimeouts calls read up to three times while it times out. The timeout is meant for requests that wait, and one
// late reply should not end a scan of many steps.
func retryTimeouts(ctx context.Context, read func() error) error {
	const tries = 3
	err := read()
	for try := 1; try < tries && err != nil && isTimeout(err) && ctx.Err() == nil; try++ {
		err = read()
	}
	return err
}

// parseTable reads the reply of inspect.lua for one key.
func parseTable(answer any) (t lease.StoredTable, err error) {
	const headFields, runFields, rowFields = 9, 2, 2
	list, ok := answer.([]any)
	if ok && len(list) == 0 {
		return t, nil // the key has no table, as before its first use
	}
	text := func(i int) string {
		s, _ := list[i].(string)
		return s
	}
	at := func(i int) int64 { return int64(number(text(i))) }
	microseconds := func(i int) time.Duration { return time.Duration(at(i)) * time.Microsecond }
	if len(list) < headFields || number(text(6)) > uint64(len(list)-headFields)/runFields {
		return t, fmt.Errorf("answer %q", answer)
	}
	t.Held, t.Used = at(0), at(1)
	t.Limit = lease.Limit{Tokens: at(2), Version: uint64(at(3)), Window: microseconds(4), Fixed: at(5) == 1}
	rows := headFields + runFields*int(at(6))
	for i := headFields; i < rows; i += runFields {
		t.Log = append(t.Log, lease.StoredRun{Age: microseconds(i), N: at(i + 1)})
	}
	for i := rows; i+rowFields <= len(list); i += rowFields {
		if text(i) == "0" {
			continue // the field with the sums
		}
		row, ok := parseRow(text(i), text(i+1), at(8), microseconds(7))
		if !ok {
			return lease.StoredTable{}, fmt.Errorf("answer with the row %q", list[i+1])
		}
		t.Rows = append(t.Rows, row)
	}
	return t, nil
}

// ErrNoScan says that the server does not let this user list keys.
var ErrNoScan = errors.New("redis: the command SCAN is not permitted")

// scanCount is how many keys the server looks at in one step of a scan.
const scanCount = 512

// Keys calls found with the keys that have allocation tables, some at a time, until it returns an error. A key may
// come twice. In a Redis Cluster, several goroutines call found.
func (c *Client) Keys(ctx context.Context, found func([]lease.Key) error) error {
	cluster, ok := connections(c).(*goredis.ClusterClient)
	if !ok {
		return c.scan(ctx, connections(c), found)
	}
	return cluster.ForEachMaster(ctx, func(ctx context.Context, server *goredis.Client) error {
		// A cluster lists a dead primary until it is told to forget it. One that responds is scanned even without a
		// slot, because it may be importing one.
		err := c.scan(ctx, server, found)
		if errors.Is(err, errScanFailed) && !c.mayHaveSlots(ctx, cluster, server) {
			return nil
		}
		return err
	})
}

var errScanFailed = errors.New("redis")

// scan is [Client.Keys] for one server.
func (c *Client) scan(ctx context.Context, server goredis.Cmdable, found func([]lease.Key) error) error {
	for cursor := uint64(0); ; {
		var names []string
		var next uint64
		err := retryTimeouts(ctx, func() (err error) {
			names, next, err = server.Scan(ctx, cursor, globEscaper.Replace(c.name)+":{*}:*", scanCount).Result()
			return err
		})
		if goredis.HasErrorPrefix(err, "NOPERM") || goredis.HasErrorPrefix(err, "unknown command") {
			return ErrNoScan
		}
		if err != nil {
			return fmt.Errorf("%w: %s", errScanFailed, c.explain(err))
		}
		if err := found(parseKeys(names)); err != nil || next == 0 {
			return err
		}
		cursor = next
	}
}

// mayHaveSlots reports false if other primaries have all slots that the keys use.
func (c *Client) mayHaveSlots(ctx context.Context, cluster *goredis.ClusterClient, server *goredis.Client) bool {
	for tag := range c.tags {
		owner, err := cluster.MasterForKey(ctx, c.register(tag))
		if err != nil || owner.Options().Addr == server.Options().Addr {
			return true
		}
	}
	return false
}

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// parseKeys returns the keys of those names that Client.bucket has made.
func parseKeys(names []string) (keys []lease.Key) {
	for _, name := range names {
		digits := name[strings.LastIndexByte(name, ':')+1:]
		if len(digits) != 32 {
			continue
		}
		first, err1 := strconv.ParseUint(digits[:16], 16, 64)
		second, err2 := strconv.ParseUint(digits[16:], 16, 64)
		if err1 == nil && err2 == nil {
			keys = append(keys, lease.Key{first, second})
		}
	}
	return keys
}
