package outage

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/internal/must"
)

// stateFormat is the number of the format in which a watch is stored and handed over.
const stateFormat = 1

// state is a watch in that format.
type state struct {
	Format    int                    `json:"format"`
	Secret    []byte                 `json:"secret"`
	Addresses packed[address]        `json:"addresses,omitempty"`
	Called    packed[called]         `json:"called,omitempty"`    // for each of Addresses; 0.10.0 lacks it
	OfTenant  packed[bool]           `json:"of_tenant,omitempty"` // likewise
	Histories packed[history]        `json:"histories,omitempty"`
	Step      int64                  `json:"step"`
	Window    packed[storedActivity] `json:"window,omitempty"`
	Causes    causeList              `json:"causes,omitempty"`
}

// storedActivity is stored in this layout. It lacks the commonplace requests, so a restart may spoil one minute.
type storedActivity struct {
	Customer customerID
	Steps    [steps]tally
	Cause    uint8 // see causeList
}

// Encode returns all that the watch knows, for [Watch.Restore] in the next process of this node.
func (w *Watch) Encode(now time.Time) []byte { return must.JSON(w.state(now)) }

func (w *Watch) state(now time.Time) *state {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.collectLocked(now)
	s := &state{
		Format: stateFormat, Secret: w.addresses.secret, Step: w.window.newest,
		Histories: slices.Collect(maps.Values(w.votes)),
	}
	for _, p := range w.addresses.byHash {
		s.Addresses = append(s.Addresses, p.address)
		s.Called = append(s.Called, p.called)
		s.OfTenant = append(s.OfTenant, p.isTenant)
	}
	for id, a := range w.window.customers {
		stored := storedActivity{Customer: id, Cause: s.Causes.number(a.cause)}
		for i, c := range a.steps {
			stored.Steps[i] = c.tally
		}
		s.Window = append(s.Window, stored)
	}
	return s
}

// Restore replaces what the watch knows by the result of [Watch.Encode]. After an error, nothing has changed.
func (w *Watch) Restore(text []byte) error {
	var s state
	err := json.Unmarshal(text, &s)
	switch {
	case s.Format > stateFormat:
		return fmt.Errorf("it has format %d, and this version reads format %d", s.Format, stateFormat)
	case err != nil:
		return err
	case len(s.Secret) != secretBytes || s.Step < 0:
		return errors.New("it is incomplete")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addresses = addressesWith(s.Secret)
	for i, a := range s.Addresses[:min(len(s.Addresses), maxAddresses)] {
		p := place{address: a, isTenant: i < len(s.OfTenant) && s.OfTenant[i]}
		if i < len(s.Called) {
			p.called = s.Called[i]
		}
		w.addresses.byHash[a.Hash] = p
	}
	w.votes = votes{}
	w.votes.merge(s.Histories)
	w.window = newWindow()
	w.window.newest = s.Step
	for _, a := range s.Window[:min(len(s.Window), maxActive)] {
		restored := &activity{cause: s.Causes.numbered(a.Cause)}
		for i, t := range a.Steps {
			restored.steps[i].tally = t
		}
		w.window.customers[a.Customer] = restored
	}
	return nil
}
