package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	"sluice/internal/fields"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/script"
)

var (
	take  = goredis.NewScript(script.Take)
	beat  = goredis.NewScript(script.Beat)
	claim = goredis.NewScript(script.Claim)
	probe = goredis.NewScript(script.Probe)

	inspect = goredis.NewScript(script.Inspect)
)

// command is one call of a script. Each lease.Call becomes one command, or one for each tag.
type command struct {
	program *goredis.Script
	keys    []string
	args    []any
	call    int
	reply   *goredis.Cmd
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

// commands appends the commands of one call.
func (c *Client) commands(to []command, i int, call *lease.Call) []command {
	toRegisters := func(program *goredis.Script, args ...any) {
		for tag := range c.tags {
			to = append(to, command{program, []string{c.register(tag)}, args, i, nil})
		}
	}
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
		toRegisters(beat, incarnation(call.Self), call.Beat, call.Presented, list, lease.QuorumFor.Milliseconds(),
			call.VotersOf, fields.Flag(call.Votes))
	case lease.CallProbe:
		for tag := range c.tags {
			to = append(to, command{probe, []string{c.register(tag), c.tagged(tag, "probe")}, nil, i, nil})
		}
	case lease.CallClaim:
		expect := make([]string, len(call.Expect))
		for i, r := range call.Expect {
			expect[i] = incarnation(r)
		}
		toRegisters(claim, call.New, lease.HoldDown.Milliseconds(), lease.FenceDown.Milliseconds(),
			strings.Join(expect, ","))
	}
	return to
}

func takeArgs(call *lease.Call) []any {
	t, l := &call.Take, &call.Limit
	args := make([]any, 0, 17+2*len(t.Uses))
	args = append(args, t.Epoch, incarnation(t.From), t.Seq, t.Row.Granted, t.Row.Used, t.Row.Returned, t.Want,
		fields.Flag(t.Complete), l.Version, l.Tokens, l.Window.Microseconds(), l.Tick().Microseconds(),
		fields.Flag(l.Fixed), fields.Flag(call.Lenient), core.MaxRuns, t.Most, len(t.Uses))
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

// parseInspect reads the answer of inspect.lua.
func parseInspect(cmd *goredis.Cmd) (lease.Allocations, error) {
	a := lease.Allocations{Authority: "redis", Nodes: []lease.Allocation{}}
	list, err := cmd.StringSlice()
	if err != nil {
		return a, err
	}
	if len(list) < 3 {
		return a, fmt.Errorf("answer %q", list)
	}
	at := func(i int) int64 { return int64(number(list[i])) }
	if at(2) == 0 {
		return a, nil // the key has no table, as before its first use
	}
	a.Known, a.Held, a.Used, a.Limit = true, at(0), at(1), at(2)
	for i := 3; i+4 < len(list); i += 5 {
		row := core.Row{Granted: at(i + 1), Used: at(i + 2), Returned: at(i + 3)}
		a.Nodes = append(a.Nodes, lease.Allocation{
			Incarnation: uint64(parseIncarnation(list[i])), Held: row.Held(), Used: row.Used, Reclaimed: list[i+4] == "1",
		})
	}
	slices.SortFunc(a.Nodes, func(a, b lease.Allocation) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	return a, nil
}

func number(s string) uint64 {
	n, _ := strconv.ParseUint(s, 10, 64) // the scripts write only numbers
	return n
}

func parseIncarnation(s string) core.Incarnation {
	n, _ := strconv.ParseUint(s, 16, 64)
	return core.Incarnation(n)
}
