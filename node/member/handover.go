package member

import (
	"context"
	"time"

	"sluice/node/upgrade"
)

// Part returns the member's part of a handover.
func (g *Membership) Part() upgrade.Part {
	export := func(send func([]byte) error) error {
		state, err := g.handOver()
		if state == nil {
			return err
		}
		return send(state)
	}
	return upgrade.Part{Name: "member", Export: export, Restore: g.Join, Resume: g.resume}
}

// handOver ends the member and returns its state, or nil if this process is not a member.
func (g *Membership) handOver() ([]byte, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	member := g.member.Load()
	if member == nil {
		return nil, nil
	}
	state, err := member.Handover()
	if err != nil {
		return nil, err
	}
	ended, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := g.run.Stop(ended); err != nil {
		return nil, err
	}
	g.peers.detach()
	g.member.Store(nil)
	g.handoverState = state
	return state, nil
}

// resume continues the membership that a failed successor was given.
func (g *Membership) resume() error {
	g.mu.Lock()
	state := g.handoverState
	g.mu.Unlock()
	if state == nil {
		return nil
	}
	return g.Join(state)
}
