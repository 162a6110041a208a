package billing

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/clock"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

const (
	// overdueAfter is how long an event may be due before operators are told. Lago bills ten minutes after a period.
	overdueAfter = 3 * time.Minute
	// removedAfter is when an export counts as removed that no node has locked. A backoff takes an hour at most.
	removedAfter = 2 * time.Hour
	// tellFor is how long operators are told of usage that will not be sent.
	tellFor = 24 * time.Hour
)

// Waiting returns the usage that exports have not sent, by export, tenant and reason: all, or that of one tenant.
// config has the exports of this node.
func Waiting(
	ctx context.Context, o *Options, config map[string]conf.UsageExport, tenant string,
) ([]usage.Waiting, error) {
	r := &unsentReader{config: config, tenant: tenant, zone: o.Zone(), rows: map[string]map[waitingKey]*usage.Waiting{}}
	if err := o.Store.ReadUnsent(ctx, tenant, r); err != nil {
		return nil, err
	}
	list := []usage.Waiting{}
	for _, rows := range r.rows {
		for _, row := range rows {
			list = append(list, *row)
		}
	}
	slices.SortFunc(list, func(a, b usage.Waiting) int {
		return cmp.Or(cmp.Compare(a.Export, b.Export), cmp.Compare(a.Tenant, b.Tenant), a.From.Compare(b.From),
			cmp.Compare(a.Reason, b.Reason))
	})
	return list, nil
}

type waitingKey struct {
	tenant, reason string
	givenUp        bool
}

// unsentReader is a [store.UnsentReader] that adds up.
type unsentReader struct {
	config map[string]conf.UsageExport
	tenant string
	zone   *time.Location

	export     store.Export // that is being read
	settings   conf.UsageExport
	configured bool
	rows       map[string]map[waitingKey]*usage.Waiting // by the key of the export
}

func (r *unsentReader) Export(e *store.Export) {
	r.export = *e
	r.settings, r.configured = r.config[e.Name]
	r.rows[e.Key] = map[waitingKey]*usage.Waiting{}
}

func (r *unsentReader) Queued(cells []usage.Cell) {
	for _, c := range cells {
		c.Names = namesFor(c.Names, &r.settings)
		if c.Tenant != "" {
			r.add(&c, waitingKey{reason: usage.WaitRound}, "", 0)
		}
	}
}

func (r *unsentReader) Event(stored *store.UsageEvent) error {
	e, err := parseEvent(stored)
	if err != nil {
		return err
	}
	key := waitingKey{reason: cmp.Or(e.Reason, usage.WaitSending), givenUp: e.Due == store.Never}
	if e.Reason == "" && r.export.Failure != "" {
		key.reason = usage.WaitReceiver
		e.Detail = r.export.Failure
	}
	r.add(&e.Usage, key, e.Detail, 1)
	return nil
}

func (r *unsentReader) add(c *usage.Cell, key waitingKey, detail string, events int64) {
	if r.tenant != "" && c.Tenant != r.tenant {
		return
	}
	key.tenant = c.Tenant
	if !r.configured {
		key.reason = usage.WaitRemoved
	}
	at := time.Unix(c.Last(), 0).In(r.zone)
	row := r.rows[r.export.Key][key]
	if row == nil {
		row = &usage.Waiting{
			Export: r.export.Name, Tenant: c.Tenant, Reason: key.reason, GivenUp: key.givenUp, From: at, To: at,
		}
		r.rows[r.export.Key][key] = row
	}
	row.From = clock.Earliest(row.From, at)
	row.To = clock.Latest(row.To, at)
	row.Detail = cmp.Or(row.Detail, detail)
	row.Events += events
	row.Add(c)
}

// Problem describes events of an export that wait for an operator.
type Problem struct {
	Export, Reason string
	Events         int64 // at least 1
}

// Problems returns the problems that need an operator.
func Problems(ctx context.Context, o *Options) ([]Problem, error) {
	exports, err := o.Store.Exports(ctx)
	if len(exports) == 0 {
		return nil, err
	}
	counts, err := o.Store.CountEvents(ctx)
	if err != nil {
		return nil, err
	}
	var problems []Problem
	now := o.Now()
	for _, export := range exports {
		own := slices.DeleteFunc(slices.Clone(counts), func(c store.EventCount) bool { return c.Export != export.Key })
		problems = append(problems, problemsOf(&export, own, now)...)
	}
	return problems, nil
}

func problemsOf(export *store.Export, counts []store.EventCount, now time.Time) (problems []Problem) {
	since := func(unix int64) time.Duration { return now.Sub(time.Unix(unix, 0)) }
	if unlocked := since(export.Until); unlocked > removedAfter {
		if unlocked > tellFor {
			return nil
		}
		removed := Problem{Export: export.Name, Reason: usage.WaitRemoved, Events: 1} // for its queue
		for _, c := range counts {
			removed.Events += c.Events
		}
		return []Problem{removed}
	}
	for _, c := range counts {
		switch {
		case c.Reason == "" && (export.Failure != "" || since(c.FirstDue) > overdueAfter):
			problems = append(problems, Problem{export.Name, usage.WaitReceiver, c.Events})
		case c.Reason != "" && (c.Tried > 0 || since(c.LastStamp) < giveUpAfter+maxPostponement+tellFor):
			problems = append(problems, Problem{export.Name, c.Reason, c.Events})
		}
	}
	return problems
}
