package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/internal/wait"
)

const (
	joinFirstRetry    = 250 * time.Millisecond // until the second attempt
	joinExchangePause = 2 * time.Second        // between the exchanges of members after a start
	joinMaxPause      = 15 * time.Second       // between attempts, and between checks for missing members
	joinGrowth        = 1.7
	resolveTime       = 3 * time.Second
	maxFailedPeers    = 256 // addresses of failed members that are tried again
	failedPeersTried  = 3   // how many of them are tried at a time
	joinsAtOnce       = 4
)

// joinLoop tries the join list until a member responds. Then it keeps trying each address of the list, and
// of a failed member, whose node is not a member. So the sides of a partition find each other after the
// library has given up (it tries dead members for 30 s), and a node that started alone finds the others.
//
// A new node exchanges members with two more nodes, seconds later. Nodes that joined at the same time would
// otherwise be known by gossip alone, which sometimes misses one until the next push/pull.
func (n *Node) joinLoop() {
	pause, syncs := joinFirstRetry, 2
	for {
		n.joinAll(n.missing())
		switch others := n.members.others(); {
		case len(others) > 0 && syncs > 0:
			if pause == joinExchangePause {
				n.join(others[rand.IntN(len(others))].node.Load().Address())
				syncs--
			}
			pause = joinExchangePause
		case len(others) > 0:
			pause = joinMaxPause
		}
		// Jitter, so that nodes that start together do not join at the same moment.
		if wait.Sleep(n.ctx, pause/2+rand.N(pause)) != nil {
			return
		}
		if pause != joinExchangePause {
			pause = min(time.Duration(float64(pause)*joinGrowth), joinMaxPause)
		}
	}
}

// introduceLoop exchanges members, once, with each peer that has addressed no frame to this node in a whole round of
// probes. The gossip of a join misses a member now and then, which would drop this node's frames until a push/pull, and
// so seem to have failed.
func (n *Node) introduceLoop() {
	var silentRounds map[*peer]int
	for range wait.Ticks(n.ctx, probeInterval) {
		rounds := map[*peer]int{}
		var due []netip.AddrPort
		for _, p := range n.members.others() {
			if p.addressed.Load() != 0 {
				continue
			}
			rounds[p] = silentRounds[p] + 1
			if rounds[p] == 2 { // the first may have been only a moment
				due = append(due, addressOf(p.node.Load()))
			}
		}
		silentRounds = rounds
		n.joinAll(due)
	}
}

// missing returns the addresses at which a member is expected but none is.
func (n *Node) missing() (all []netip.AddrPort) {
	seen := map[netip.AddrPort]bool{}
	for _, m := range n.Members() {
		seen[m.Address] = seen[m.Address] || m.Present()
	}
	for _, target := range n.o.Config.Join {
		all = append(all, n.resolve(target)...)
	}
	return slices.DeleteFunc(append(all, n.members.someFailed()...), func(a netip.AddrPort) bool {
		known := seen[a]
		seen[a] = true
		return known
	})
}

// resolve returns the addresses for one entry of the join list. A name may have several.
func (n *Node) resolve(target string) []netip.AddrPort {
	host, port, err := net.SplitHostPort(target)
	if err != nil {
		host = target
		_, port, _ = net.SplitHostPort(n.id.bind)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		number = 7946
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), uint16(number))}
	}
	ctx, cancel := context.WithTimeout(n.ctx, resolveTime)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		n.joinFailed("name of the join list not found", err)
		return nil
	}
	var all []netip.AddrPort
	for _, ip := range ips {
		all = append(all, netip.AddrPortFrom(ip.Unmap(), uint16(number)))
	}
	return all
}

// joinAll tries several addresses at a time. That of a dead machine takes seconds to fail, in which a new node would
// take itself for the whole cluster.
func (n *Node) joinAll(addresses []netip.AddrPort) {
	var attempts errgroup.Group
	attempts.SetLimit(joinsAtOnce)
	failures := make([]error, len(addresses))
	for i, a := range addresses {
		attempts.Go(func() error {
			failures[i] = n.exchangeMembers(a.String())
			return nil
		})
	}
	_ = attempts.Wait()            // the errors are in failures
	for _, err := range failures { // only now is it known whether members are missing
		if err != nil {
			n.joinFailed(noMemberReached, err)
		}
	}
}

const noMemberReached = "no member reached, trying again"

func (n *Node) join(address string) {
	if err := n.exchangeMembers(address); err != nil {
		n.joinFailed(noMemberReached, err)
	}
}

// exchangeMembers does a push/pull with the node at an address, unless this node is ending.
func (n *Node) exchangeMembers(address string) error {
	if n.ctx.Err() != nil {
		return nil
	}
	n.counters.joins.Add(1)
	_, err := n.list.Load().Join([]string{address})
	if list, ok := err.(interface{ WrappedErrors() []error }); ok { // several lines
		return errors.Join(list.WrappedErrors()...) // a single error, for a single address
	}
	return err
}

// joinFailed logs a failed attempt. It warns only while members are missing: addresses of the join list go out of
// use when nodes are replaced, and a member that has died has a warning of its own.
func (n *Node) joinFailed(message string, err error) {
	n.counters.joinFailures.Add(1)
	if members := 1 + len(n.members.others()); members > 1 && members >= n.o.Config.Nodes {
		n.log.Debug(message, attrError(err))
		return
	}
	n.counters.joinLog.Warn(n.log, message, attrError(err))
}
