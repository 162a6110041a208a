package acme

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/cluster/replicated"
	"sluice/telemetry"
)

// Failure says that the last orders for a domain have failed, on whichever nodes.
type Failure struct {
	Domain string    `json:"-"`
	Reason string    `json:"r"` // of the last one
	Tries  int       `json:"n"`
	Next   time.Time `json:"t"` // of the next try
}

// After a failure the next try follows after firstWait, then after twice as long, up to longestWait. Let's Encrypt
// allows five failures for a domain in an hour.
const (
	firstWait   = 2 * time.Minute
	longestWait = time.Hour
)

func (m *Manager) failure(o order) (f Failure, failed bool) {
	e, ok := m.o.Entries.Get(failureKind, o.failure)
	return f, ok && json.Unmarshal(e.Value, &f) == nil
}

// Failures returns the domains whose last order has failed.
func (m *Manager) Failures() (list []Failure) {
	for _, o := range *m.orders.Load() {
		if f, failed := m.failure(o); failed {
			f.Domain = o.domain
			list = append(list, f)
		}
	}
	return list
}

// Trouble returns an error while orders fail.
func (m *Manager) Trouble() error {
	list := m.Failures()
	if len(list) == 0 {
		return nil
	}
	f, more := list[0], ""
	if len(list) > 1 {
		more = fmt.Sprintf(" (and for %d more domains)", len(list)-1)
	}
	return fmt.Errorf("no certificate for %s%s: %s; next try at %s", f.Domain, more, f.Reason, f.Next.Format(time.RFC3339))
}

// fail records that an order has failed, so that all nodes wait before the next one.
func (m *Manager) fail(ctx context.Context, o order, cause error) {
	m.failed.Add(1)
	f, _ := m.failure(o)
	f.Reason, f.Next = reasonOf(cause), time.Now().Add(min(firstWait<<min(f.Tries, 10), longestWait)).UTC().Truncate(time.Second)
	f.Tries++
	served := "none for this name"
	if cert := m.certificate(o); cert != nil {
		served = "the one before, which expires " + cert.Leaf.NotAfter.Format(time.RFC3339)
	}
	m.o.Log.Warn("no certificate from the authority", "domain", o.domain, "authority", o.settings.URL,
		telemetry.KeyError, f.Reason, "next_try", f.Next, "served", served)
	value, err := json.Marshal(f)
	for err == nil && len(value) > replicated.MaxValueLen {
		f.Reason = f.Reason[:len(f.Reason)/2]
		value, err = json.Marshal(f)
	}
	if err == nil {
		err = m.o.Entries.Set(failureKind, o.failure, value, f.Next.Add(longestWait)) // the next try has ended then
	}
	if err != nil {
		m.o.Log.Warn("the failure of an order is not known to other nodes", telemetry.KeyError, err)
		_ = sleep(ctx, longestWait) // here instead, so that the authority is not asked again at once
	}
}

// reasonOf returns the authority's own words, if it has answered.
func reasonOf(err error) string {
	p, ok := errors.AsType[acme.Problem](err)
	if !ok || p.Detail == "" {
		return err.Error()
	}
	text := p.Detail
	for _, s := range p.Subproblems {
		text += "; " + s.Detail
	}
	return text
}
