package forward

import (
	"errors"
	"time"

	"sluice/proxy/reject"
	"sluice/proxy/upstream"
)

// Causes of rejections for a service without a usable endpoint.
var (
	errAllOpen    = errors.New("the circuits of all upstreams are open")
	errNoEndpoint = errors.New("the service has no ready endpoint") // a Service of Kubernetes without a pod
)

func withoutEndpoint(svc *Service) *reject.Rejection {
	rej := &reject.Rejection{Code: reject.NoUpstream, Retry: svc.RetryAfter(), Cause: errAllOpen}
	if svc.Empty() {
		rej.Cause = errNoEndpoint
	}
	return rej
}

// Failure returns the rejection for an exchange that has failed before anything was sent to the client. It drops the
// fields that the service has sent.
func (x *Exchange) Failure(err error) *reject.Rejection {
	clear(x.Response.Header())
	failed, ok := errors.AsType[*upstream.Error](err)
	if !ok {
		return reject.Because(reject.Internal, err)
	}
	if x.pinned != nil && (failed.Kind == upstream.Connect || failed.Kind == upstream.ConnectTimeout) {
		return reject.Because(reject.NoSession, failed) // the client can begin a new one at another endpoint
	}
	switch failed.Kind {
	case upstream.Connect, upstream.ConnectTimeout, upstream.Exhausted:
		if failed.Kind == upstream.Exhausted || x.service.AllUnreachable() {
			return &reject.Rejection{Code: reject.NoUpstream, Retry: time.Second, Cause: failed}
		}
		return reject.Because(failureCode(failed.Kind), failed)
	case upstream.Canceled:
		if x.Body.TimedOut() { // the server then ends the context, too
			return reject.Because(reject.ClientTimeout, err)
		}
		x.Unsent = !failed.Sent
		return reject.Because(reject.ClientGone, err)
	case upstream.ClientBody:
		return reject.UnreadBody(err)
	case upstream.Invalid:
		return reject.Because(reject.BadRequest, err)
	}
	return reject.Because(failureCode(failed.Kind), err)
}

// failureCode returns the rejection code for a failure of the upstream.
func failureCode(k upstream.Kind) *reject.Code {
	switch k {
	case upstream.Connect:
		return reject.ConnectFailed
	case upstream.ConnectTimeout, upstream.HeaderTimeout, upstream.Timeout, upstream.IdleTimeout:
		return reject.UpstreamTimeout
	case upstream.Malformed:
		return reject.UpstreamMalformed
	}
	return reject.UpstreamReset
}
