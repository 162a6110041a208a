package forward

import (
	"context"
	"errors"
	"net/http"
	"time"

	"sluice/proxy/body"
	"sluice/proxy/firewall"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/stream"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/h1"
)

var chunked = []string{"chunked"}

// SendHead sends the status and the header of the service's response. length is that of the body, or -1.
func (x *Exchange) SendHead(length int64) {
	in, w := &x.In, x.Response
	if length < 0 && !w.Compresses() && x.Head.HTTP.ProtoAtLeast(1, 1) {
		in.Header["Transfer-Encoding"] = chunked // else the server gives a short body a length, and drops its trailer
	}
	if x.out.Body != nil && !in.Arrived() {
		_ = http.NewResponseController(w.HTTP).EnableFullDuplex() // else the server discards the rest of the body
	}
	w.Relay(in.Head())
	w.WriteHead(in.Status, response.FromUpstream)
}

// OpenStream registers the response as a stream. The caller closes the result.
func (x *Exchange) OpenStream(streams *stream.Registry, kind body.Stream, a *stream.Admission) *stream.Response {
	x.IsStream = true
	if kind == body.Events && x.Head.HTTP.Method != http.MethodGet {
		kind = body.Completion
	}
	s, ctx := streams.OpenResponse(x.Head.HTTP.Context(), kind, a)
	x.In.Bind(ctx)
	return s
}

// SendBody sends the body and the trailer of the service's response, and returns what has ended it. s is nil unless the
// response is a stream, and inspection is nil unless the firewall reads the request's body while it passes.
func (x *Exchange) SendBody(b *body.Response, s *stream.Response, inspection firewall.Inspection) outcome.Cause {
	err := x.copyBody(b)
	if err == nil && !s.Echoes(x.In.Trailer) {
		x.awaitUpload()
		x.setTrailer(x.In.Trailer)
		return outcome.Response
	}
	if trailer, ended := s.Ended(); ended {
		x.setTrailer(trailer)
		return s.Cause()
	}
	if s.IsCall() && inspection != nil && inspection.Rejection() != nil {
		x.failCall(inspection.Rejection().Response())
		return outcome.Rejection
	}
	failed, ok := errors.AsType[*upstream.Error](err)
	if !ok || x.clientFailed(failed) {
		x.Response.RecordClientGone(err)
		return s.Cause()
	}
	x.noteFailure(failed)
	// The status has been sent. The record gets the one that the failure would have had before.
	code := failureCode(failed.Kind)
	x.Record.Status, x.Record.Origin = code.Status, code.Word
	x.Record.Error = failed.Error()
	if s.IsCall() {
		x.failCall(reject.New(code))
	} else {
		x.Response.Abort()
	}
	if code == reject.UpstreamTimeout {
		return outcome.Timeout
	}
	return outcome.Failure
}

// copyBody writes first the part of the body that was read ahead, and then the rest.
func (x *Exchange) copyBody(b *body.Response) (err error) {
	if !x.In.Arrived() || b.Complete() { // else it takes no time worth measuring
		defer x.countTransfer(time.Now())
	}
	w := x.Response.Body()
	if b.Filter != nil {
		b.Filter.Begin(w)
		w = b.Filter
	}
	var ahead int
	var rest int64
	if len(b.Bytes()) > 0 {
		ahead, err = w.Write(b.Bytes())
		b.Free() // the rest may take long
	}
	if err == nil && !b.Complete() {
		rest, err = x.In.WriteTo(w)
	}
	sent := int64(ahead) + rest
	if b.Filter != nil {
		sent, err = b.Filter.End(err)
	}
	err = x.Response.EndBody(sent, err)
	if err == nil && x.Response.Capture != nil {
		x.Response.Capture.ResponseEnded()
	}
	return err
}

// awaitUpload waits until the service has all of the request's body, if it has responded before that.
func (x *Exchange) awaitUpload() {
	w := x.Response
	if !w.Compresses() && x.In.Uploading() && http.NewResponseController(w.HTTP).Flush() == nil {
		defer x.countTransfer(time.Now())
		x.In.AwaitUpload()
	}
}

func (x *Exchange) countTransfer(began time.Time) { x.Transfer += time.Since(began) }

// clientFailed reports whether an exchange has failed because of the client.
func (x *Exchange) clientFailed(err *upstream.Error) bool {
	isGone := errors.Is(x.Head.HTTP.Context().Err(), context.Canceled)
	return isGone || err.Kind == upstream.Canceled || err.Kind == upstream.ClientBody
}

// failCall ends a gRPC call with the status of a rejection.
func (x *Exchange) failCall(rej *reject.Rejection) {
	x.setTrailer(rej.Trailer(x.Head.HTTP.Header, x.Head.Start))
}

func (x *Exchange) setTrailer(trailer http.Header) {
	h := x.In.Header
	announced := h1.NewNameList(h["Trailer"], trailer)
	for name, values := range trailer {
		// A field that the header announced keeps its name. Any other gets the prefix by which net/http recognises
		// an unannounced trailer.
		if !announced.Has(name) {
			name = http.TrailerPrefix + name
		}
		h[name] = values
	}
}
