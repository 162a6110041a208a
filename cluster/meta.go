package cluster

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/internal/fields"
	"sluice/internal/wait"
)

// nodeMeta is what a node publishes about itself, besides its name and address. The library spreads it
// with the membership.
//
//	magic  version  nonce (4)  API (2)  generation (4)  version text  application's bytes
type nodeMeta struct {
	nonce      uint32
	api        uint16
	generation uint32
	version    string
	app        []byte
}

const metaVersion = 1

func (m *nodeMeta) append(b []byte) []byte {
	b = append(b, frameMagic, metaVersion)
	b = binary.LittleEndian.AppendUint32(b, m.nonce)
	b = binary.LittleEndian.AppendUint16(b, m.api)
	b = binary.LittleEndian.AppendUint32(b, m.generation)
	b = fields.AppendText(b, m.version)
	return append(b, m.app...)
}

var errMeta = errors.New("no node of ours: its meta data cannot be read")

func parseMeta(b []byte) (m nodeMeta, err error) {
	r := fields.Of(b)
	magic, version := r.Byte(), r.Byte()
	m.nonce = r.Uint32()
	m.api = uint16(r.Byte()) | uint16(r.Byte())<<8
	m.generation = r.Uint32()
	m.version = r.Text()
	if r.Bad() || magic != frameMagic || version != metaVersion || m.nonce == 0 ||
		len(m.version) > maxVersion || len(r.Rest()) > MaxMeta {
		return nodeMeta{}, errMeta
	}
	m.app = append([]byte(nil), r.Rest()...)
	return m, nil
}

// publishMeta makes the library spread a successor's meta data twice more. The successor continues the library's
// incarnation number from what its peers tell it, and a message of the predecessor that is still on its way may have
// the same number. Peers ignore the second message with one number.
func (n *Node) publishMeta() {
	for _, pause := range []time.Duration{500 * time.Millisecond, 2500 * time.Millisecond} {
		if wait.Sleep(n.ctx, pause) != nil {
			return
		}
		// With a longer timeout, UpdateNode would wait until all nodes have been told. That would delay the
		// end of this node, and with it the decisions that wait for an upgrade. It returns an error because
		// it did not wait.
		_ = n.list.Load().UpdateNode(time.Nanosecond)
	}
}

// delegate receives the gossip library's calls. The library holds its lock during some of them, so these
// methods must not call it or wait.
type delegate struct{ n *Node }

func (d delegate) NodeMeta(limit int) []byte {
	n := d.n
	m := nodeMeta{nonce: n.id.nonce, api: APIVersion, generation: n.id.generation, version: n.o.Version, app: n.o.Meta}
	return m.append(make([]byte, 0, limit))
}

func (d delegate) NotifyMsg(b []byte) { d.n.receive(b) }

func (d delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.n.broadcasts.queue.GetBroadcasts(overhead, limit)
}

func (d delegate) LocalState(bool) []byte            { return d.n.localState() }
func (d delegate) MergeRemoteState(b []byte, _ bool) { d.n.mergeState(b) }

func (d delegate) AckPayload() []byte { return nil }

func (d delegate) NotifyPingComplete(other *memberlist.Node, _ time.Duration, _ []byte) {
	if p := d.n.members.view.Load().byName[other.Name]; p != nil {
		p.noteHeard()
	}
}
