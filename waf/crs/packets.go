package crs

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/tidwall/gjson"
)

// Socket.IO posts its messages as text/plain while it polls: 42["chat",{"text":"hello"}]. The digits are the types of
// Engine.IO and Socket.IO. A number of attachments, a namespace and the id of an acknowledgement may follow them.
// See https://socket.io/docs/v4/socket-io-protocol/ and https://socket.io/docs/v4/engine-io-protocol/.
var (
	messageHead = expression(`^4[0-6](?:\d+-)?(?:(/[\w/.:@-]*)(?:,|$))?\d*`)
	// emptyPacket matches the packets without a text: close, ping, pong and the like, and attachments in Base64.
	emptyPacket = expression(`^(?:[1-6]|b[A-Za-z0-9+/]*={0,2})$`)
)

// socketDocuments returns the namespaces of a body of Socket.IO and the arguments of its events, each as a text of
// JSON. It returns nil unless the whole body consists of packets, and one has such a text.
func socketDocuments(body string, limits *Limits) (documents []string) {
	if body[0] < '1' || body[0] > '9' {
		return nil
	}
	for body != "" && len(documents) <= limits.Arguments {
		packet, rest := cutPacket(body)
		body = rest
		head := messageHead().FindStringSubmatch(packet)
		if head == nil {
			if !emptyPacket().MatchString(packet) {
				return nil
			}
			continue
		}
		if namespace := head[1]; namespace != "" {
			documents = append(documents, `"`+namespace+`"`)
		}
		data := packet[len(head[0]):]
		if data == "" {
			continue
		}
		data = text(repairJSON(bytesOf(data)))
		switch {
		case isJSON(data):
			documents = appendArguments(documents, data)
		case isDeepJSON(bytesOf(data), limits.Depth):
			return []string{data} // it is refused for its depth
		default:
			return nil
		}
	}
	if body != "" {
		return nil // too many to be packets of a client
	}
	return documents
}

// cutPacket returns the first packet of a body. Engine.IO 4 separates packets. Engine.IO 3 puts the length before each,
// in units of UTF-16.
func cutPacket(body string) (packet, rest string) {
	prefix, _, found := strings.Cut(body[:min(len(body), len("1000000:"))], ":")
	units, err := strconv.Atoi(prefix)
	if !found || err != nil {
		packet, rest, _ = strings.Cut(body, recordSeparator)
		return packet, rest
	}
	body = body[len(prefix)+1:]
	for i, r := range body {
		if units <= 0 {
			return body[:i], body[i:]
		}
		units -= utf16.RuneLen(r)
	}
	return body, ""
}

// appendArguments appends the elements of an array, or else the whole text. So the members of an argument have the
// names that they have in a body of JSON.
func appendArguments(documents []string, data string) []string {
	if data[0] != '[' {
		return append(documents, data)
	}
	gjson.Parse(data).ForEach(func(_, argument gjson.Result) bool {
		if argument.Type == gjson.String || argument.Type == gjson.JSON {
			documents = append(documents, argument.Raw)
		}
		return true
	})
	return documents
}

// readPackets lists the values of a body of Socket.IO. ok is false for any other body.
func (in *inspection) readPackets(body string, limits *Limits) (x limitName, ok bool) {
	documents := socketDocuments(body, limits)
	if documents == nil {
		return "", false
	}
	p := &in.parsed
	p.ownParsing = true
	in.prefilterText(body)
	x = in.readDocuments(slices.Values(documents), limits)
	p.data = append(p.data, span{p.numAlternatives, len(p.post)})
	return x, true
}
