package cluster

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/cluster/replicated"
	"sluice/conf"
)

// DefaultLabel is the label of a cluster whose configuration has none. It keeps the cluster apart from
// other programs that use the same gossip library.
const DefaultLabel = "sluice"

// Options describe a node. Name, Store and Config.Secret are required; everything else has a safe default.
type Options struct {
	// Name identifies this node among all others and survives restarts: 1 to 128 bytes.
	Name string

	// ID identifies this incarnation. It is made by [NewID] from Name, for a caller that needs the id
	// before the node exists. Default: a new id. A successor has its predecessor's id.
	ID NodeID

	// Config is the cluster section of the document.
	Config conf.Cluster

	// Version is the version of the software, for people. At most 64 bytes.
	Version string

	// Meta is what every node sees beside this node's name; at most MaxMeta bytes.
	Meta []byte

	// Generation counts the processes of one chain of upgrades, from 0. A node made from [Options.Handover]
	// has its predecessor's generation plus one.
	Generation uint32

	// Sockets are the gossip sockets when the caller has opened them, or has them from a predecessor. The
	// node closes this process's descriptors, not those of other processes. Default: New binds Config.Bind,
	// TCP and UDP.
	Sockets *Sockets

	// Transport replaces the sockets; package simnet has one.
	Transport Transport

	// Handover is what [Node.Handover] of the predecessor returned. It contains the keys, so it may be sent
	// only over a private descriptor.
	Handover []byte

	// Store holds the replicated entries. The caller runs it, and hands it over to a successor.
	Store *replicated.Store

	// PeersFile is where the node saves the addresses of the other nodes. It tries them in addition to
	// Config.Join when it starts again. Default: nothing is saved.
	PeersFile string

	// Logger receives the log records. Default: nothing is logged.
	Logger *slog.Logger

	// Now is the wall clock. Default: time.Now.
	Now func() time.Time

	// Profile changes the gossip library's configuration after the LAN defaults were set; tests shorten
	// intervals with it. Default: no change.
	Profile func(*memberlist.Config)
}

// Transport carries packets and streams between nodes. The gossip library defines the interface.
type Transport = memberlist.NodeAwareTransport

// MaxMeta is the largest size of [Options.Meta], in bytes. The library allows 512 in all, and the node's
// own part needs some.
const MaxMeta = 384

const (
	maxName    = 128
	maxVersion = 64
)

// identity is the checked form of Options, with every default filled in.
type identity struct {
	name       string
	nonce      uint32
	generation uint32
	label      string
	bind       string
	advertise  netip.AddrPort // invalid: chosen from the sockets
	keys       [][]byte       // the first one encrypts
	configured string         // fingerprint of the keys in the configuration
}

func (o *Options) identity(h *handover) (identity, error) {
	id := identity{
		name:       o.Name,
		generation: o.Generation,
		label:      cmp.Or(o.Config.Label, DefaultLabel),
		bind:       cmp.Or(o.Config.Bind, "0.0.0.0:7946"),
	}
	var errs []error
	atMost := func(what string, size, most int) {
		if size > most {
			errs = append(errs, fmt.Errorf("cluster: "+what+", at most %d are possible", size, most))
		}
	}
	atMost("the node's name has %d bytes", len(id.name), maxName)
	atMost("the label has %d bytes", len(id.label), memberlist.LabelMaxSize/4)
	atMost("the version has %d bytes", len(o.Version), maxVersion)
	atMost("%d bytes of meta data", len(o.Meta), MaxMeta)
	if o.Config.Advertise != "" {
		a, err := advertised(o.Config.Advertise, id.bind)
		errs = append(errs, err)
		id.advertise = a
	}
	for i, s := range append([]conf.Secret{o.Config.Secret}, o.Config.AcceptSecrets...) {
		key, err := decodeKey(s)
		if err != nil {
			what := "secret"
			if i > 0 {
				what = fmt.Sprintf("accept_secrets[%d]", i-1)
			}
			errs = append(errs, fmt.Errorf("cluster: %s: %w", what, err))
			continue
		}
		id.keys = append(id.keys, key)
	}
	id.configured = Fingerprint(bytes.Join(id.keys, []byte{0}))
	if h == nil {
		id.nonce = cmp.Or(o.ID.Nonce(), newNonce())
		return id, errors.Join(errs...)
	}
	if h.name != id.name {
		errs = append(errs, fmt.Errorf("cluster: the predecessor is called %q, this node %q", h.name, id.name))
	}
	id.nonce = h.nonce
	id.generation = h.generation + 1
	if h.configured == id.configured {
		// The configured keys have not changed, so key changes made through the cluster since then remain
		// in force. Otherwise the new configuration counts.
		id.keys = h.keys
	}
	return id, errors.Join(errs...)
}

// advertised parses host:port, or a host alone, which gets bind's port.
func advertised(text, bind string) (netip.AddrPort, error) {
	if a, err := netip.ParseAddrPort(text); err == nil {
		return a, nil
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("cluster: advertise: %q is not an IP address, with or without a port", text)
	}
	_, port, err := net.SplitHostPort(bind)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("cluster: bind: %w", err)
	}
	n, err := net.LookupPort("tcp", port)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("cluster: bind: %w", err)
	}
	return netip.AddrPortFrom(a, uint16(n)), nil
}

var errKeySize = errors.New("the key is not 16, 24 or 32 bytes in base64")

func decodeKey(s conf.Secret) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(s.Reveal())
	if err != nil || memberlist.ValidateKey(key) != nil {
		return nil, errKeySize // the decoder's error would quote the secret
	}
	return key, nil
}

// newNonce never returns zero, which would be no node.
func newNonce() uint32 { return 1 + rand.Uint32N(math.MaxUint32) }
