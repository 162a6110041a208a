package stream

import (
	"net/http"
	"testing"

	"sluice/proxy/body"
)

func TestOnlyACancellationAfterTheGatewaysEndIsAnEcho(t *testing.T) {
	status := func(code string) http.Header { return http.Header{"Grpc-Status": {code}} }
	r := newRegistry()
	call, _ := r.OpenResponse(t.Context(), body.GRPC, new(Admission))
	r.remove(call) // or a review could end it
	if call.Echoes(status("1")) {
		t.Error("the service's own CANCELLED counts as an echo")
	}
	call.end(endDrain)
	if !call.Echoes(status("1")) {
		t.Error("CANCELLED after a drain counts as the service's own")
	}
	if call.Echoes(status("0")) {
		t.Error("a call that has succeeded at the last moment loses its status")
	}
}
