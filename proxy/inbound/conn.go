package inbound

import (
	"net/netip"
	"strings"

	"sluice/proxy/upstream"
	"sluice/telemetry"
)

// Conn is the state that the gateway keeps for as long as a client's connection lasts. Only PinnedConns changes.
type Conn struct {
	upstream.PinnedConns

	origin    Origin    // of the first request, which the others nearly always share
	forwarded Forwarded // for origin; empty if they depend on more
}

// FindOrigin sets Origin and Conn, and writes the addresses into the record.
func (h *Head) FindOrigin(trust *Trust, rec *telemetry.Record) {
	if h.server != nil {
		h.Conn, _ = h.server.Slot().Get().(*Conn)
	}
	if h.Conn != nil {
		h.Origin = resolveOrigin(h.HTTP, h.Conn.origin.Peer, trust)
	} else {
		h.Origin = resolveOrigin(h.HTTP, ParsePeer(h.HTTP.RemoteAddr), trust)
		h.keepConn()
	}
	rec.Client = h.Origin.Client
	if h.Origin.Client != h.Origin.Peer {
		rec.Peer = h.Origin.Peer
	}
	rec.ProxyMismatch, h.namedClient = h.findProxyMismatch(trust)
}

// keepConn stores the origin of a connection's first request for the others.
func (h *Head) keepConn() {
	if h.server == nil {
		return
	}
	c := &Conn{origin: h.Origin}
	c.origin.Host = strings.Clone(c.origin.Host) // else it keeps the whole head
	if !c.origin.inForwardedFor {
		c.forwarded = h.composeForwarded()
	}
	h.Conn = h.server.Slot().Fill(c).(*Conn)
}

// Forwarded has the values of the fields that tell a service who the client is.
type Forwarded struct {
	Hops     string // X-Forwarded-For
	Client   string // X-Real-IP
	Standard string // Forwarded
}

// Forwarded returns the values of the forwarding fields.
func (h *Head) Forwarded() Forwarded {
	if c := h.Conn; c != nil && !c.origin.inForwardedFor && c.origin == h.Origin {
		return c.forwarded
	}
	return h.composeForwarded()
}

// composeForwarded continues the list in which a trusted proxy named the client. All other values are the
// gateway's own findings.
func (h *Head) composeForwarded() Forwarded {
	o := &h.Origin
	b := make([]byte, 0, 512)
	if o.inForwardedFor {
		b = AppendList(b, h.Field("X-Forwarded-For"))
	} else if o.Client != o.Peer {
		b = append(o.Client.AppendTo(b), ", "...)
	}
	if o.Peer.IsValid() {
		b = o.Peer.AppendTo(b)
	}
	forEnd := len(b)
	b = o.Client.AppendTo(b)
	clientEnd := len(b)
	b = o.appendForwarded(b)
	text := string(b) // one allocation for all of them
	return Forwarded{text[:forEnd], text[forEnd:clientEnd], text[clientEnd:]}
}

// appendForwarded writes a new Forwarded field (RFC 7239 §4) from the origin. A service that reads
// it sees the same client, host and scheme as the gateway, whatever the client sent in this field.
func (o *Origin) appendForwarded(b []byte) []byte {
	b = appendNode(b, o.Client)
	b = append(b, `;host="`...)
	b = append(b, o.Host...)
	b = append(b, `";proto=`...)
	b = append(b, o.Scheme...)
	if o.Client != o.Peer {
		b = appendNode(append(b, ", "...), o.Peer)
	}
	return b
}

func appendNode(b []byte, addr netip.Addr) []byte {
	b = append(b, "for="...)
	switch {
	case addr.Is4():
		return addr.AppendTo(b)
	case !addr.IsValid():
		return append(b, "unknown"...)
	}
	b = append(b, `"[`...)
	b = addr.AppendTo(b)
	return append(b, `]"`...)
}

// AppendList appends the lines of a list header, each followed by a comma.
func AppendList(b []byte, lines []string) []byte {
	for _, l := range lines {
		if elements := strings.Trim(l, " \t,"); elements != "" {
			b = append(append(b, elements...), ", "...)
		}
	}
	return b
}

// NoteHealthCheck notes that the request is a health check, and reports whether it is the first on its connection.
func (h *Head) NoteHealthCheck() (isFirst bool) {
	return h.server != nil && !h.server.Slot().HadHealthCheck.Swap(true)
}
