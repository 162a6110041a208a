package upstream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"sluice/conf"
)

// The values of HealthCheckResponse.status (grpc/health/v1/health.proto).
var servingStatuses = [...]string{"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"}

const statusServing = 1

// messagePrefixBytes precede a message of gRPC: whether it is compressed, and its length.
const messagePrefixBytes = 5

var (
	errNoHealthService = errors.New("the gRPC server does not implement grpc.health.v1.Health")
	errHealthMessage   = errors.New("the response is no message of grpc.health.v1.Health")
)

// isGRPC reports whether a header is that of a message of gRPC.
func isGRPC(h http.Header) bool { return strings.HasPrefix(h.Get("Content-Type"), "application/grpc") }

// checkDetectedGRPC checks a server that has turned out to speak gRPC. Nobody has said that it has the health service,
// so it is healthy if it has none.
func (p *prober) checkDetectedGRPC(ctx context.Context) (responded bool, err error) {
	responded, err = p.checkGRPC(ctx)
	if err != errNoHealthService {
		return responded, err
	}
	if !p.warned {
		p.warned = true
		p.e.log().Warn("health checks of the upstream show only that it responds", "error", err)
	}
	return true, nil
}

// checkGRPC calls the method Check of gRPC's standard health service.
func (p *prober) checkGRPC(ctx context.Context) (responded bool, err error) {
	message := healthRequest(p.conf.GRPCService)
	in, body, err := p.send(ctx, &Request{
		Method: http.MethodPost, Target: conf.GRPCHealthService + "Check",
		Header: http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}},
		Body:   bytes.NewReader(message), BodyLength: int64(len(message)),
	})
	if err != nil {
		return false, err
	}
	if in.Status != http.StatusOK {
		return true, fmt.Errorf("status %d", in.Status)
	}
	// A call that fails at once has its status in the header.
	switch code := cmp.Or(in.Trailer.Get("Grpc-Status"), in.Header.Get("Grpc-Status")); code {
	case "0":
		return true, checkServing(body)
	case "":
		return true, errors.New("the response has no grpc-status")
	case "5":
		return true, fmt.Errorf("the gRPC server knows no service %q", p.conf.GRPCService)
	case "12":
		return true, errNoHealthService
	default:
		return true, fmt.Errorf("grpc-status %.8s", code)
	}
}

// healthRequest returns a HealthCheckRequest with its prefix.
func healthRequest(service string) []byte {
	var message []byte
	if service != "" {
		message = protowire.AppendTag(message, 1, protowire.BytesType)
		message = protowire.AppendString(message, service)
	}
	prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))
	return append(prefix, message...)
}

// checkServing returns an error unless body is a HealthCheckResponse that says SERVING.
func checkServing(body []byte) error {
	if len(body) < messagePrefixBytes || body[0] != 0 {
		return errHealthMessage
	}
	message := body[messagePrefixBytes:]
	if int(binary.BigEndian.Uint32(body[1:])) != len(message) {
		return errHealthMessage
	}
	var status uint64
	for len(message) > 0 {
		field, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return errHealthMessage
		}
		if field == 1 && kind == protowire.VarintType {
			_, _, tagSize := protowire.ConsumeTag(message)
			status, _ = protowire.ConsumeVarint(message[tagSize:])
		}
		message = message[size:]
	}
	switch {
	case status == statusServing:
		return nil
	case status < uint64(len(servingStatuses)):
		return errors.New("the gRPC server says " + servingStatuses[status])
	}
	return errHealthMessage
}
