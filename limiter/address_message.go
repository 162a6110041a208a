package limiter

import (
	"encoding/binary"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// addressReport says that a node has admitted requests of an address. It has only the keyed hash of the address or the
// value, which is the same on all nodes that have the same secret.
type addressReport struct {
	key      Key
	window   addressWindow
	atUnixNS int64 // the time of the first request, by the sender's clock
	tokens   int64
	left     float32 // the share of the limit that is still free; it is not sent
}

// A message has a version (1) and a time, and then these fields for each report: key (16), unit and span of the window,
// the distance from the message's time, and tokens. All numbers are varints.
const (
	addressMessageVersion = 1
	maxAddressMessage     = 1000 // bytes, which fit one datagram

	maxReportBytes = 16 + 2*binary.MaxVarintLen64 + 2*binary.MaxVarintLen32
	maxReports     = maxAddressMessage / (16 + 4)
)

// encodeReports overwrites b with a message of the first n reports. There must be at least one.
func encodeReports(b []byte, reports []addressReport) (message []byte, n int) {
	baseNS := reports[0].atUnixNS
	b = append(b[:0], addressMessageVersion)
	b = binary.AppendVarint(b, baseNS)
	for ; n < len(reports) && len(b)+maxReportBytes <= maxAddressMessage; n++ {
		r := &reports[n]
		b = appendKey(b, r.key)
		b = binary.AppendVarint(b, r.window.unitNS)
		b = binary.AppendUvarint(b, uint64(r.window.span))
		b = binary.AppendVarint(b, r.atUnixNS-baseNS)
		b = binary.AppendUvarint(b, uint64(r.tokens))
	}
	return b, n
}

// decodeReports appends the reports of a message. It returns false if any part of the message is invalid.
func decodeReports(reports []addressReport, message []byte) ([]addressReport, bool) {
	in := reader{fields.Of(message)}
	if len(message) > maxAddressMessage || in.Byte() != addressMessageVersion {
		return nil, false
	}
	baseNS := in.Varint()
	for !in.Bad() && len(in.Rest()) > 0 {
		r := addressReport{key: in.key()}
		r.window.unitNS = in.Varint()
		r.window.span = core.Stamp(min(in.Uvarint(), maxSpan))
		r.atUnixNS = baseNS + in.Varint()
		r.tokens = int64(in.Uvarint())
		if !r.valid() {
			return nil, false
		}
		reports = append(reports, r)
	}
	return reports, !in.Bad()
}

func (r *addressReport) valid() bool {
	return r.key.ofAddress() && r.window.valid() && r.atUnixNS >= 0 && r.tokens > 0 && r.tokens <= MaxRequests
}
