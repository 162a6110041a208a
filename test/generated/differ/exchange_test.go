package differ

import (
	"fmt"
	"slices"
	"strings"
)

// exchange is what a client and a service do.
type exchange struct {
	client, service int  // their versions of HTTP: 1 or 2
	defaults        bool // sluice has its default settings, and not every feature off

	method, target  string
	status          int
	reason          string
	interim         []int // before the answer; with 100, the client waits for it
	request, answer message
	shape           shape
	again           bool // another request follows on the client's connection
}

type field struct{ name, value string }

// message is a request or an answer.
type message struct {
	fields  []field
	framing framing
	parts   []part
	end     pace
	trailer []field
}

type framing string

const (
	noBody     framing = "no body"
	sized      framing = "a length"
	unsized    framing = "no length" // chunks, or frames
	untilClose framing = "until the connection ends"
)

// part is a piece of a body that is written at once.
type part struct {
	size int
	pace pace
}

// pace says how a step follows the one before.
type pace string

const (
	attached pace = "in the same frame" // only the end of a message
	together pace = "in the same write"
	apart    pace = "in the next write"
	late     pace = "when all before has arrived"
)

// shape says how the steps of the two sides follow each other.
type shape string

const (
	inTurn         shape = "the answer follows the request"
	bothWays       shape = "parts go both ways in turn"
	upgrade        shape = "a WebSocket"
	early          shape = "the answer comes before the end of the request"
	serviceResets  shape = "the service breaks its answer off"
	uploadResets   shape = "the client breaks its request off"
	downloadResets shape = "the client leaves during the answer"
)

type side int

const (
	client side = iota
	service
)

type action string

const (
	sendHead    action = "head"
	sendInterim action = "interim answer"
	sendPart    action = "part"
	sendEnd     action = "end"
	sendReset   action = "reset"
)

// step is one thing that a side does.
type step struct {
	by     side
	action action
	pace   pace
	n      int // the status of an interim answer; the size of a part
	offset int // of a part in its body
}

func (s step) String() string {
	return fmt.Sprintf("%s of the %s", s.action, [...]string{"client", "service"}[s.by])
}

func (e *exchange) message(of side) *message { return [...]*message{&e.request, &e.answer}[of] }

func (m *message) length() (n int) {
	for _, p := range m.parts {
		n += p.size
	}
	return n
}

func (m *message) get(name string) string { return strings.Join(valuesOf(m.fields, name), ", ") }

func valuesOf(fields []field, name string) (values []string) {
	for _, f := range fields {
		if strings.EqualFold(f.name, name) {
			values = append(values, f.value)
		}
	}
	return values
}

// hasBody reports whether body bytes of this side are on the wire.
func (e *exchange) hasBody(of side) bool {
	return e.message(of).framing != noBody && (of == client || e.method != "HEAD" && e.status != 304)
}

// bodySteps returns the parts of a side's body, and its end.
func (e *exchange) bodySteps(by side) (parts, end []step) {
	if !e.hasBody(by) {
		return nil, nil
	}
	m, offset := e.message(by), 0
	for _, p := range m.parts {
		parts = append(parts, step{by, sendPart, p.pace, p.size, offset})
		offset += p.size
	}
	return parts, []step{{by: by, action: sendEnd, pace: m.end}}
}

// steps returns the steps of both sides in their order.
func (e *exchange) steps() []step {
	up, upEnd := e.bodySteps(client)
	down, downEnd := e.bodySteps(service)
	ask, answer := []step{{by: client, action: sendHead, pace: apart}}, []step(nil)
	for _, status := range e.interim {
		s := step{by: service, action: sendInterim, pace: apart, n: status}
		if status == 100 {
			ask = append(ask, s)
			up = lateFirst(up)
		} else {
			answer = append(answer, s)
		}
	}
	answer = append(answer, step{by: service, action: sendHead, pace: apart})
	if len(answer) > 1 {
		answer[len(answer)-1].pace = late
	}
	switch e.shape {
	case bothWays, upgrade:
		all := slices.Concat(ask, lateFirst(answer))
		for i := range max(len(up), len(down)) {
			all = slices.Concat(all, lateFirst(up[min(i, len(up)):min(i+1, len(up))]), lateFirst(down[min(i, len(down)):min(i+1, len(down))]))
		}
		return slices.Concat(all, lateFirst(upEnd), lateFirst(downEnd))
	case early:
		rest := slices.Concat(up[1:], upEnd) // follows the answer, or the wait for it
		for i := range rest {
			rest[i].pace = together
		}
		return slices.Concat(ask, up[:1], lateFirst(answer), down, downEnd, lateFirst(rest))
	case serviceResets:
		return slices.Concat(ask, up, upEnd, answer, down[:len(down)-1], []step{{by: service, action: sendReset, pace: late}})
	case uploadResets:
		return slices.Concat(ask, up[:len(up)-1], []step{{by: client, action: sendReset, pace: late}})
	case downloadResets:
		return slices.Concat(ask, up, upEnd, answer, down[:len(down)-1], []step{{by: client, action: sendReset, pace: late}})
	}
	return slices.Concat(ask, up, upEnd, answer, down, downEnd)
}

func lateFirst(steps []step) []step {
	if steps = slices.Clone(steps); len(steps) > 0 {
		steps[0].pace = late
	}
	return steps
}

// content returns the bytes of a part. In a WebSocket it is one frame, and in a call of gRPC one message.
func (e *exchange) content(s step) []byte {
	b := make([]byte, s.n)
	for i := range b {
		b[i] = "some words, and "[(s.offset+i)%16] + byte((s.offset+i)/4099%2)
	}
	switch {
	case e.shape == upgrade && s.by == client:
		copy(b, []byte{0x82, 0x80 | byte(s.n-6)})
	case e.shape == upgrade:
		copy(b, []byte{0x82, byte(s.n - 2)})
	case e.isCall():
		copy(b, []byte{0, 0, byte((s.n - 5) >> 16), byte((s.n - 5) >> 8), byte(s.n - 5)})
	}
	return b
}

func (e *exchange) isCall() bool { return e.request.get("Content-Type") == "application/grpc" }

func (e *exchange) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "client of HTTP/%d, service of HTTP/%d, default settings: %v; %s\n", e.client, e.service, e.defaults, e.shape)
	for of, start := range []string{fmt.Sprintf("%s %q", e.method, e.target), fmt.Sprintf("%v %d %q", e.interim, e.status, e.reason)} {
		m := e.message(side(of))
		fmt.Fprintf(&b, "  %s\n", start)
		for _, f := range m.fields {
			fmt.Fprintf(&b, "    %s: %.80q\n", f.name, f.value)
		}
		if fmt.Fprintf(&b, "    %s", m.framing); m.framing != noBody {
			fmt.Fprintf(&b, "; parts %v, the end %s, trailer %v", m.parts, m.end, m.trailer)
		}
		b.WriteString("\n")
	}
	if e.again {
		b.WriteString("  then another request\n")
	}
	return b.String()
}

// simpler returns the exchanges that have one thing less than e.
func (e *exchange) simpler() (list []*exchange) {
	try := func(change func(y *exchange)) {
		y := *e
		for _, m := range []*message{&y.request, &y.answer} {
			m.fields, m.parts = slices.Clone(m.fields), slices.Clone(m.parts)
		}
		if change(&y); y.String() != e.String() && (y.shape == inTurn || !y.hasSmallBody()) {
			list = append(list, &y)
		}
	}
	try(func(y *exchange) { y.defaults = false })
	try(func(y *exchange) { y.again = false })
	try(func(y *exchange) { y.target = "/" })
	try(func(y *exchange) { y.target, _, _ = strings.Cut(y.target, "?") })
	try(func(y *exchange) {
		y.interim = slices.DeleteFunc(slices.Clone(y.interim), func(s int) bool { return s != 100 })
	})
	if e.shape == bothWays {
		try(func(y *exchange) { y.shape = inTurn })
	}
	for _, of := range []side{client, service} {
		m := e.message(of)
		try(func(y *exchange) { y.message(of).fields = slices.DeleteFunc(y.message(of).fields, isOptional) })
		for i, f := range m.fields {
			if isOptional(f) {
				try(func(y *exchange) { y.message(of).fields = slices.Delete(y.message(of).fields, i, i+1) })
			}
		}
		if m.get("Trailer") == "" && !e.isCall() {
			try(func(y *exchange) { y.message(of).trailer = nil })
		}
		for i, p := range m.parts {
			if len(m.parts) > 2 || len(m.parts) > 1 && e.shape == inTurn {
				try(func(y *exchange) { y.message(of).parts = slices.Delete(y.message(of).parts, i, i+1) })
			}
			try(func(y *exchange) { y.message(of).parts[i].size = min(p.size, smallPart) })
			try(func(y *exchange) { y.message(of).parts[i].pace = together })
		}
	}
	return list
}

// isOptional reports whether an exchange keeps its shape without the field.
func isOptional(f field) bool {
	name := strings.ToLower(f.name)
	return !slices.Contains([]string{"upgrade", "expect", "trailer", "te", "connection"}, name) &&
		!strings.HasPrefix(name, "sec-websocket") && f.value != "application/grpc"
}
