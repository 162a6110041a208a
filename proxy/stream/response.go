package stream

import (
	"context"
	"net/http"
	"sync/atomic"

	"sluice/proxy/body"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/telemetry"
)

// Response is a response that may never end by itself: events, or the messages of a gRPC call.
type Response struct {
	registry  *Registry
	admission Admission
	body      body.Stream
	cancel    context.CancelFunc
	reason    atomic.Pointer[Reason] // nil: the gateway has not ended it
}

// OpenResponse registers a response. The exchange with the service must end when the returned context does. The caller
// calls Close.
func (r *Registry) OpenResponse(ctx context.Context, kind body.Stream, a *Admission) (*Response, context.Context) {
	s := &Response{registry: r, admission: *a, body: kind}
	ctx, s.cancel = context.WithCancel(ctx)
	r.add(s, &s.admission)
	return s, ctx
}

// Close writes into the record who has ended the stream. status is that of the response.
func (s *Response) Close(rec *telemetry.Record, status int) {
	defer s.cancel()
	s.registry.remove(s)
	switch why := s.reason.Load(); {
	case why != nil:
		rec.Status, rec.Origin = status, response.FromUpstream // this is not a client that went away
		why.record(rec)
	case rec.Status == reject.ClientGone.Status:
		rec.EndedBy = telemetry.EndedByClient
	default:
		rec.EndedBy = telemetry.EndedByUpstream
	}
}

// IsCall reports whether the response is that of a gRPC call. s may be nil.
func (s *Response) IsCall() bool { return s != nil && s.body == body.GRPC }

// Ended reports whether the gateway has ended the response as its service would have, and returns the trailer for that.
// s may be nil.
func (s *Response) Ended() (trailer http.Header, ok bool) {
	if s == nil || s.body == body.Messages || s.body == body.Completion {
		return nil, false
	}
	why := s.reason.Load()
	if why != nil && s.IsCall() {
		trailer = reject.GRPCTrailer(why.grpc, why.text)
	}
	return trailer, why != nil
}

// Echoes reports whether a trailer only says that the service has noticed the gateway's end of a call. It may arrive
// before the exchange has ended, and its CANCELLED would keep the client from calling again. s may be nil.
func (s *Response) Echoes(trailer http.Header) bool {
	const cancelled = "1"
	return s.IsCall() && s.reason.Load() != nil && trailer.Get("Grpc-Status") == cancelled
}

// Cause returns what has ended a response that the service has not ended: the gateway's reason, or else the client. s
// may be nil.
func (s *Response) Cause() outcome.Cause {
	if s == nil {
		return outcome.Client
	}
	return s.reason.Load().cause()
}

func (s *Response) kind() string {
	if s.IsCall() {
		return kindGRPC
	}
	return kindEvents
}

func (s *Response) end(why *Reason) {
	if s.body == body.Messages && why == endDrain {
		return // it would have to be aborted, and may soon be complete
	}
	s.reason.CompareAndSwap(nil, why)
	s.cancel()
}
