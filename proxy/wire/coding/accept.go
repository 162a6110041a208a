package coding

import (
	"strings"

	"sluice/proxy/wire/header"
)

// Accepted has the weights of codings in Accept-Encoding, in thousandths. -1: it is not named.
type Accepted struct{ gzip, zstd, identity, others int }

// ParseAccepted parses the lines of Accept-Encoding.
func ParseAccepted(lines []string) Accepted {
	a := Accepted{-1, -1, -1, -1}
	for _, line := range lines {
		for element := range strings.SplitSeq(line, ",") {
			name, weight := header.SplitWeight(element)
			switch strings.ToLower(name) {
			case "gzip", "x-gzip":
				a.gzip = weight
			case "zstd":
				a.zstd = weight
			case "identity":
				a.identity = weight
			case "*":
				a.others = weight
			}
		}
	}
	return a
}

// RefusesIdentity reports whether the client does not accept an uncompressed response.
func (a Accepted) RefusesIdentity() bool {
	if a.identity < 0 {
		return a.others == 0
	}
	return a.identity == 0
}

// Best returns the coding that the client prefers, and zstd of two with the same weight. "*" stands for gzip, which
// every client has.
func (a Accepted) Best() Coding {
	if a.gzip < 0 {
		a.gzip = a.others
	}
	best := max(a.gzip, a.zstd)
	switch {
	case best <= 0, a.identity > best:
		return Identity
	case a.zstd == best:
		return Zstd
	}
	return Gzip
}

// AcceptDecodable returns the Accept-Encoding for a service whose response the gateway reads: gzip if the client's
// lines accept it, and else identity.
func AcceptDecodable(lines []string) string {
	if ParseAccepted(lines).gzip > 0 {
		return "gzip"
	}
	return "identity"
}
