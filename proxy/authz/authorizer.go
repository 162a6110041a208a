package authz

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/telemetry"
)

// Authorizer is a service that decides about requests. It is safe for concurrent use.
type Authorizer struct {
	Protocol
	Options

	cache    *Cache // nil: results are not cached
	failures *failures
}

// Options are what an authorizer needs besides its settings.
type Options struct {
	Name    string
	Service Service
	Metrics *telemetry.AuthorizerMetrics
	Log     *slog.Logger

	NamesCallers                       bool
	TenantHeader, SuperAdminPermission string // of the configuration
}

// failures has the last failure of an authorizer. It outlives configurations.
type failures struct {
	last     atomic.Pointer[failure]
	warnings telemetry.Throttle
}

type failure struct {
	at    time.Time
	cause error
}

// New returns an authorizer with an empty cache. previous is the one that it replaces, or nil.
func New(settings conf.Authorizer, o Options, previous *Authorizer) *Authorizer {
	a := &Authorizer{Protocol: Protocol{settings}, Options: o, failures: new(failures)}
	if previous != nil {
		a.failures = previous.failures
	}
	if settings.Cache != nil {
		a.cache = new(Cache)
	}
	return a
}

// Outcome is the result of one check, and how it came about.
type Outcome struct {
	*Result
	Cached bool
	Took   time.Duration
}

// Check returns the result for r from the cache, or sends a subrequest. writeHeader writes the header of that, and must
// not keep it. Whatever goes wrong is a result with the verdict telemetry.Failed.
func (a *Authorizer) Check(ctx context.Context, r *Request, writeHeader func(http.Header)) Outcome {
	x := exchanges.Get().(*exchange)
	defer x.release()
	writeHeader(x.header)

	var key Key
	caches := a.cache != nil && (r.Caller != nil || r.CacheKey != nil)
	if caches {
		key = a.Key(r, x.header, r.CacheKey...)
		if result := a.cache.Get(key, r.Start); result != nil {
			a.Metrics.CacheHit(result.Verdict)
			return Outcome{Result: result, Cached: true}
		}
	}

	began := time.Now()
	result, err := x.send(ctx, a, r)
	took := time.Since(began)
	if err != nil {
		result = &Result{Verdict: telemetry.Failed, Cause: err}
		if ctx.Err() != nil { // the client has gone, which says nothing about the authorizer
			return Outcome{Result: result, Took: took}
		}
	}
	a.name(result, began)
	a.Metrics.Requested(result.Verdict, took)
	if result.Verdict == telemetry.Failed {
		a.failures.last.Store(&failure{time.Now(), result.Cause})
		a.failures.warnings.Warn(a.Log, "an authorizer fails, so its routes refuse requests",
			slog.String(telemetry.KeyName, a.Name), slog.String(telemetry.KeyError, result.Cause.Error()))
	}
	if caches {
		a.cache.Put(key, result.detached(), began.Add(a.Cache.For.Std()))
	}
	return Outcome{Result: result, Took: took}
}

// TroubleTime is how long Trouble reports a failure.
const TroubleTime = 30 * time.Second

// Trouble returns the last failure if it is recent, or nil.
func (a *Authorizer) Trouble(now time.Time) error {
	f := a.failures.last.Load()
	if f == nil || now.Sub(f.at) >= TroubleTime {
		return nil
	}
	return fmt.Errorf("%s failed at %s: %w", a.Name, f.at.Format(time.TimeOnly), f.cause)
}
