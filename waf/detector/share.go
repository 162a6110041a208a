package detector

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/fields"
	"sluice/waf/bans"
)

// Bounds of the messages to other nodes, so that faults of very many clients do not flood the cluster.
const (
	shareTick    = 100 * time.Millisecond
	shareMessage = 1000 // bytes, one broadcast
	shareAtOnce  = 8    // messages in a tick
	shareWaiting = 8192 // clients

	// shareFrom is the count from which a client's faults are shared. Nearly every client has one fault; few have a
	// second one soon after.
	shareFrom = 2

	shareVersion = 1
)

// sharedCount identifies a count: a rule and a client.
type sharedCount struct {
	rule     Rule
	kind     bans.Kind
	value    string
	memberOf string // of a subject; see Observation.MemberOf
}

func sharedCountOf(r Rule, kind bans.Kind, o *Observation) sharedCount {
	if kind == bans.Subject {
		return sharedCount{rule: r, kind: kind, value: o.Subject, memberOf: o.MemberOf}
	}
	return sharedCount{rule: r, kind: kind, value: o.target(kind).Value}
}

// sharer has the counts that this node has not sent yet.
type sharer struct {
	send    func(message []byte) // nil: there are no other nodes
	dropped atomic.Uint64        // faults that were not sent

	mu      sync.Mutex
	waiting map[sharedCount]uint32 // guarded by mu
}

// SetSender makes [Detector.Run] share this node's counts through send. send must not block. It gets messages of at
// most 1000 bytes for [Detector.Receive] of the other nodes. SetSender must be called before Run.
func (d *Detector) SetSender(send func(message []byte)) { d.sharing.send = send }

// add records n more faults of a client on this node.
func (s *sharer) add(t sharedCount, n uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.waiting[t]; !known {
		if len(s.waiting) >= shareWaiting {
			s.dropped.Add(uint64(n))
			return
		}
		if s.waiting == nil {
			s.waiting = make(map[sharedCount]uint32)
		}
		t.value = strings.Clone(t.value) // it may be part of the request's buffers
		t.memberOf = strings.Clone(t.memberOf)
	}
	s.waiting[t] += n
}

// flush sends the waiting counts. What exceeds the limit of a tick is sent in the next one.
func (s *sharer) flush() {
	for range shareAtOnce {
		message := s.nextMessage()
		if message == nil {
			return
		}
		s.send(message)
	}
}

// nextMessage returns a message with some of the waiting counts, or nil when there are none.
//
// A message begins with a version. For each client follows a record: the rule, the kind, the count, the length of the
// value, and the value. A record of the kind Tenant counts nothing, and names the tenant of the subject in the next one.
func (s *sharer) nextMessage() (message []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for t, n := range s.waiting {
		if message == nil {
			message = append(make([]byte, 0, shareMessage), shareVersion)
		}
		size := len(message) + 2*maxRecordHead + len(t.memberOf) + len(t.value)
		if size > shareMessage {
			if len(message) > 1 {
				break
			}
			delete(s.waiting, t) // too long for any message: an absurd subject
			s.dropped.Add(uint64(n))
			continue
		}
		if t.memberOf != "" {
			message = appendRecord(message, t.rule, bans.Tenant, 0, t.memberOf)
		}
		message = appendRecord(message, t.rule, t.kind, n, t.value)
		delete(s.waiting, t)
	}
	if len(message) == 1 {
		return nil
	}
	return message
}

// maxRecordHead bounds the bytes of a record before its value.
const maxRecordHead = 2 + 2*binary.MaxVarintLen32

func appendRecord(message []byte, r Rule, kind bans.Kind, n uint32, value string) []byte {
	message = append(message, byte(r), byte(kind))
	message = binary.AppendUvarint(message, uint64(n))
	message = binary.AppendUvarint(message, uint64(len(value)))
	return append(message, value...)
}

// eachSharedCount calls f with each count of a message. It skips counts that it does not know, such as those of a
// later version.
func eachSharedCount(message []byte, f func(t sharedCount, n uint32)) {
	if len(message) == 0 || message[0] != shareVersion {
		return
	}
	var previous sharedCount
	for r := fields.Of(message[1:]); len(r.Rest()) > 0; {
		t := sharedCount{rule: Rule(r.Byte()), kind: bans.Kind(r.Byte())}
		n := r.Uvarint()
		t.value = string(r.Bytes(int(min(r.Uvarint(), shareMessage))))
		if r.Bad() {
			return
		}
		if t.kind == bans.Subject && previous.kind == bans.Tenant {
			t.memberOf = previous.value
		}
		previous = t
		if n > 0 && n <= 1<<20 && t.isShared() {
			f(t, uint32(n))
		}
	}
}

// isShared reports whether nodes add up this count. They do not add up distinct things, because each node hashes
// them with its own key.
func (c sharedCount) isShared() bool {
	return c.rule < numWindows && !ruleInputs[c.rule].distinct && slices.Contains(ruleInputs[c.rule].kinds, c.kind)
}

// Receive adds the counts that another node sent. It reports a client that exceeds a limit with them, if the client
// has had faults on this node, too.
func (d *Detector) Receive(message []byte, now time.Time) {
	s := d.settings.Load()
	eachSharedCount(message, func(t sharedCount, more uint32) {
		o := Observation{Time: now}
		switch t.kind {
		case bans.Address:
			o.Address = addressOf(t.value)
		case bans.Subject:
			o.Subject, o.MemberOf = t.value, t.memberOf
		case bans.Key:
			o.Key = t.value
		}
		n, verdict := d.recount(s, t.rule, t.kind, &o, float64(more))
		if verdict != causeUnknown && d.bans.Find(bans.Detected, o.target(t.kind)) == nil {
			d.reportCount(s, t.rule, t.kind, n, &o, verdict)
		}
	})
}

// addressOf parses an address in the form of targetOf. It returns the zero Addr for any other text.
func addressOf(value string) netip.Addr {
	if p, err := netip.ParsePrefix(value); err == nil && p.Addr().Is6() && p.Bits() == 64 {
		return p.Addr()
	}
	if a, _ := netip.ParseAddr(value); a.Is4() {
		return a
	}
	return netip.Addr{}
}
