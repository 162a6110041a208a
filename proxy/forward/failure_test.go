package forward

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sluice/proxy/body"
	"sluice/proxy/upstream"
)

func TestTheTimeInTheQueueCountsOnceTheServiceHasTheWholeRequest(t *testing.T) {
	var x Exchange
	x.out = new(upstream.Request)
	x.Waited, x.Queued = 30*time.Second, 29*time.Second
	x.last, x.Body = new(upstream.Endpoint), new(body.Request)
	if !x.HadRequestFor(4 * time.Second) {
		t.Error("without a body, the queue does not count")
	}
	x.out.BodyLength = 2
	x.Body.Open(httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{}")))
	if x.HadRequestFor(4 * time.Second) {
		t.Error("the queue counts before the body is sent")
	}
	_, _ = io.Copy(io.Discard, x.Body.Forward(nil))
	if !x.HadRequestFor(4 * time.Second) {
		t.Error("with a body, the queue does not count")
	}
}
