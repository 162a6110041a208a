package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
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

// command is one call of a script.
type command struct {
	program *goredis.Script
	keys    []string
	args    []any
	calls   []int // positions of the calls, or of the keys, that it answers
	reply   *goredis.Cmd
}

// answers returns the reply of a script that answers for several keys.
func (cmd *command) answers() ([]any, error) {
	list, err := cmd.reply.Slice()
	if err == nil && len(list) != len(cmd.calls) {
		err = fmt.Errorf("answer %q", list)
	}
	return list, err
}

func (c *Client) tagged(tag int, name string) string {
	return c.name + ":{" + strconv.Itoa(tag) + "}:" + name
}

func (c *Client) register(tag int) string { return c.tagged(tag, "register") }

func (c *Client) tag(k lease.Key) int { return int(k[0] % uint64(c.tags)) }

func (c *Client) bucket(k lease.Key) string {
	return fmt.Sprintf("%s:{%d}:%016x%016x", c.name, c.tag(k), k[0], k[1])
}

func incarnation(r core.Incarnation) string { return fmt.Sprintf("%016x", uint64(r)) }

// keysEach is the greatest number of buckets in one call of a script. The server does nothing else during a call.
const keysEach = 48

// groups returns the positions from 0 to n that have a key, in groups for one call of a script each.
func (c *Client) groups(n int, keyAt func(i int) (_ lease.Key, has bool)) (groups [][]int) {
	byTag := make([][]int, c.tags)
	for i := range n {
		if k, has := keyAt(i); has {
			byTag[c.tag(k)] = append(byTag[c.tag(k)], i)
		}
	}
	for _, positions := range byTag {
		groups = slices.AppendSeq(groups, slices.Chunk(positions, keysEach))
	}
	return groups
}

// commandsFor returns the commands of a pipeline. Takes share commands, and come last.
func commandsFor(c *Client, calls []lease.Call) (commands []command) {
	for i := range calls {
		commands = appendRegisterCommands(commands, c, i, &calls[i])
	}
	keyOfTake := func(i int) (lease.Key, bool) { return calls[i].Key, calls[i].Kind == lease.CallTake }
	for _, group := range c.groups(len(calls), keyOfTake) {
		cmd := command{program: take, keys: []string{c.register(c.tag(calls[group[0]].Key))}, calls: group}
		for _, i := range group {
			cmd.keys = append(cmd.keys, c.bucket(calls[i].Key))
			cmd.args = appendTakeArgs(cmd.args, &calls[i])
		}
		commands = append(commands, cmd)
	}
	return commands
}

// appendRegisterCommands appends the commands of a call that is not a take: one for the register of each tag.
func appendRegisterCommands(to []command, c *Client, i int, call *lease.Call) []command {
	toRegisters := func(program *goredis.Script, args ...any) {
		for tag := range c.tags {
			to = append(to, command{program: program, keys: []string{c.register(tag)}, args: args, calls: []int{i}})
		}
	}
	switch call.Kind {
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
			call.VotersOf, fields.Flag(call.Votes), int64(fields.Flag(call.Presenting))*lease.FenceDown.Milliseconds(),
			call.Answered)
	case lease.CallProbe:
		address := xxhash.Sum64String(fmt.Sprint(slices.Sorted(slices.Values(c.settings.Addresses)), c.settings.Master))
		identity := rand.Uint64() | 1<<63 // small identities have other meanings
		for tag := range c.tags {
			keys := []string{c.register(tag), c.tagged(tag, "probe")}
			args := []any{address, identity, fields.Flag(c.settings.Cluster), identity ^ 1}
			to = append(to, command{program: probe, keys: keys, args: args, calls: []int{i}})
		}
	case lease.CallClaim:
		expect := make([]string, len(call.Expect))
		for i, r := range call.Expect {
			expect[i] = incarnation(r)
		}
		toRegisters(claim, call.New, call.HoldDown.Milliseconds(), lease.FenceDown.Milliseconds(),
			strings.Join(expect, ","))
	}
	return to
}

func appendTakeArgs(args []any, call *lease.Call) []any {
	t, l := &call.Take, &call.Limit
	args = append(args, t.TermID, incarnation(t.From), t.Seq, t.Row.Granted, t.Row.Used, t.Row.Returned, t.Want,
		fields.Flag(t.Complete), l.Version, l.Tokens, l.Window.Microseconds(), l.Tick().Microseconds(),
		fields.Flag(l.Fixed), fields.Flag(call.Lenient), core.MaxRuns, t.Most, t.Spent, len(t.Uses))
	for _, u := range t.Uses {
		args = append(args, uint32(u.Age), u.N)
	}
	return args
}

// parse stores what a command has answered in the results of its calls. again says that an earlier command has
// answered the same call for another register.
func (cmd *command) parse(calls []lease.Call, results []lease.Result, again bool) error {
	first := cmd.calls[0]
	var r lease.Result
	var err error
	switch calls[first].Kind {
	case lease.CallTake:
		return cmd.parseTakes(calls, results)
	case lease.CallBeat:
		r, err = parseBeat(cmd.reply)
	case lease.CallProbe:
		r, err = parseProbe(cmd.reply)
	case lease.CallClaim:
		var text string
		text, err = cmd.reply.Text()
		r.TermID = number(text)
	}
	if again {
		join(&results[first], r)
	} else {
		results[first] = r
	}
	return err
}

func (cmd *command) parseTakes(calls []lease.Call, results []lease.Result) error {
	answers, err := cmd.answers()
	if err != nil {
		return err
	}
	for j, i := range cmd.calls {
		text, _ := answers[j].(string)
		results[i], err = parseTake(text, &calls[i])
		if err != nil {
			return err
		}
	}
	return nil
}

// parseTake reads the reply of take.lua for one key.
func parseTake(text string, call *lease.Call) (r lease.Result, err error) {
	f := strings.Split(text, " ")
	reply := core.Reply{To: call.Take.From, TermID: call.Take.TermID, Seq: call.Take.Seq}
	switch f[0] {
	case "old":
		r.Old = true
		return r, nil
	case "unknown":
		reply.Verdict = core.Unknown
	case "reclaimed":
		reply.Verdict = core.Reclaimed
	case "epoch":
		reply.Verdict = core.OtherTerm
		reply.TermID = 0
		if len(f) > 1 {
			reply.TermID = number(f[1])
		}
	case "served", "closed":
		if len(f) != 10 {
			return r, fmt.Errorf("answer %q", text)
		}
		if f[0] == "closed" {
			reply.Verdict = core.Closed
		}
		reply.Granted = int64(number(f[1]))
		reply.Pool = int64(number(f[2]))
		reply.Wait = core.Stamp(number(f[3]))
		reply.Reset = core.Stamp(number(f[4]))
		reply.Held = int64(number(f[8]))
		reply.WrittenOff = int64(number(f[9]))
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

// parseBeat reads the reply of beat.lua.
func parseBeat(cmd *goredis.Cmd) (r lease.Result, err error) {
	list, err := cmd.StringSlice()
	if err != nil {
		return r, err
	}
	if len(list) < 4 {
		return r, nil // no term
	}
	r.TermID = number(list[0])
	r.OpensMS = int64(number(list[1]))
	r.Before = number(list[2])
	r.Quorate = list[3] == "1"
	for i := 4; i+1 < len(list); i += 2 {
		r.Alive = append(r.Alive, lease.Heartbeat{Incarnation: parseIncarnation(list[i]), AgeMS: int64(number(list[i+1]))})
	}
	return r, nil
}

// parseProbe reads the reply of probe.lua.
func parseProbe(cmd *goredis.Cmd) (r lease.Result, err error) {
	list, err := cmd.StringSlice()
	if err != nil {
		return r, err
	}
	if len(list) != 2 {
		return r, fmt.Errorf("answer %q", list)
	}
	r.TermID = number(list[0])
	r.Identity = number(list[1])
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
