package apiserver

import (
	"context"
	"net/http"
	"time"

	"sluice/internal/wait"
)

// The times of Kubernetes' own controllers.
const (
	leaseDuration = 15 * time.Second // after which others take a Lease that was not renewed
	leaseDeadline = 10 * time.Second // after which a holder that cannot renew it stops leading
	leasePeriod   = 2 * time.Second
)

type lease struct {
	Metadata map[string]any `json:"metadata"`
	Spec     struct {
		Holder   string `json:"holderIdentity"`
		Seconds  int    `json:"leaseDurationSeconds"`
		Acquired string `json:"acquireTime,omitempty"`
		Renewed  string `json:"renewTime,omitempty"`
	} `json:"spec"`
}

// candidate competes for a Lease. It never compares its clock with that of another node: a Lease has expired when it
// has not changed for its duration.
type candidate struct {
	client         *Client
	name, identity string
	last           lease
	changed        time.Time // when last was first seen
}

// Lead competes for the Lease with this name until ctx ends, and then gives it up. After each attempt it reports
// whether this node leads, and why the attempt failed. report may block.
func (c *Client) Lead(ctx context.Context, name, identity string, report func(leading bool, err error)) {
	me := candidate{client: c, name: name, identity: identity}
	var until time.Time
	for {
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, leaseDuration-leaseDeadline-leasePeriod)
		held, err := me.try(attempt)
		cancel()
		if held {
			until = began.Add(leaseDeadline)
		} else if err == nil {
			until = time.Time{}
		}
		pause := max(leasePeriod, RetryAfter(err))
		if pause > leasePeriod && !time.Now().Add(pause).Before(until) {
			until = time.Time{} // the Lease will not be renewed in time
		}
		if ctx.Err() == nil {
			report(time.Now().Before(until), err)
		}
		if wait.Sleep(ctx, pause) != nil {
			break
		}
	}
	if time.Now().Before(until) {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		me.last.Spec.Holder = ""
		release := Request{Method: http.MethodPut, Path: me.path() + "/" + name, Body: me.last}
		_ = c.Do(last, release, nil) // or it expires
	}
}

func (c *candidate) path() string {
	return "/apis/coordination.k8s.io/v1/namespaces/" + c.client.Namespace + "/leases"
}

// try takes or renews the Lease, unless another node holds it.
func (c *candidate) try(ctx context.Context) (held bool, _ error) {
	var l lease
	write := Request{Method: http.MethodPut, Path: c.path() + "/" + c.name, Body: &l}
	err := c.client.Do(ctx, Request{Method: http.MethodGet, Path: write.Path}, &l)
	switch {
	case Status(err) == http.StatusNotFound:
		write.Method = http.MethodPost
		write.Path = c.path()
		l.Metadata = map[string]any{"name": c.name}
	case err != nil:
		return false, err
	}
	if l.Spec != c.last.Spec {
		c.last = l
		c.changed = time.Now()
	}
	now := time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
	if l.Spec.Holder != c.identity {
		if l.Spec.Holder != "" && time.Since(c.changed) < leaseDuration {
			return false, nil
		}
		l.Spec.Holder = c.identity
		l.Spec.Acquired = now
	}
	l.Spec.Seconds = int(leaseDuration.Seconds())
	l.Spec.Renewed = now
	var written lease
	err = c.client.Do(ctx, write, &written)
	switch {
	case Status(err) == http.StatusConflict: // another node was faster
		return false, nil
	case err != nil:
		return false, err
	}
	c.last = written
	c.changed = time.Now()
	return true, nil
}
