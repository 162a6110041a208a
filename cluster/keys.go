package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"sluice/conf"
	"sluice/internal/fields"
)

// Keys are changed in three steps, each of which reaches every member before the
// next begins: install the new one, use it, remove the old one.

// KeyStatus is one member's report of its keys.
type KeyStatus struct {
	Name    string
	ID      NodeID
	Primary string   // fingerprint of the key it encrypts with
	Keys    []string // fingerprints of all keys that it accepts, the primary first
	Err     error    // the member did not respond, or refused
}

type keyOp byte

const (
	keyList keyOp = iota
	keyInstall
	keyUse
	keyRemove
)

// keyTimeout bounds one step when the context has no deadline.
const keyTimeout = 10 * time.Second

// Keys asks every member which keys it has. The responses include this node's and are sorted by name.
func (n *Node) Keys(ctx context.Context) []KeyStatus { return n.requestKeys(ctx, keyList, nil) }

// SharesKeys reports whether this node and one that starts with the keys of c could read each other's messages.
func (n *Node) SharesKeys(c *conf.Cluster) bool {
	var theirs []string
	for _, secret := range append([]conf.Secret{c.Secret}, c.AcceptSecrets...) {
		key, err := decodeKey(secret)
		if err != nil {
			return false
		}
		theirs = append(theirs, Fingerprint(key))
	}
	own := n.keyring.fingerprints()
	return slices.Contains(own, theirs[0]) && slices.Contains(theirs, own[0])
}

// InstallKey gives every member another key to accept: 16, 24 or 32 bytes in base64. The key is not used
// yet. The error joins the members' errors.
func (n *Node) InstallKey(ctx context.Context, secret conf.Secret) ([]KeyStatus, error) {
	key, err := decodeKey(secret)
	if err != nil {
		return nil, err
	}
	return joinErrors(n.requestKeys(ctx, keyInstall, key))
}

// UseKey makes every member encrypt with an installed key. It returns ErrKeyMissing while a member does not
// have the key, or does not respond. Then write the key into every node's configuration before the old one
// is removed, because a restart reads it from there.
func (n *Node) UseKey(ctx context.Context, fingerprint string) ([]KeyStatus, error) {
	lacks := func(s KeyStatus) bool { return !slices.Contains(s.Keys, fingerprint) }
	return n.changeKey(ctx, keyUse, fingerprint, lacks, ErrKeyMissing)
}

// RemoveKey makes every member forget a key. It returns ErrKeyInUse while a member encrypts with it, or
// does not respond.
func (n *Node) RemoveKey(ctx context.Context, fingerprint string) ([]KeyStatus, error) {
	uses := func(s KeyStatus) bool { return s.Primary == fingerprint }
	return n.changeKey(ctx, keyRemove, fingerprint, uses, ErrKeyInUse)
}

// changeKey does op on every member. It returns refusal instead if a member objects, or does not respond.
func (n *Node) changeKey(
	ctx context.Context, op keyOp, fingerprint string, objects func(KeyStatus) bool, refusal error,
) ([]KeyStatus, error) {
	arg, err := hex.DecodeString(fingerprint)
	if err != nil || len(arg) != fingerprintSize {
		return nil, ErrUnknownKey
	}
	all := n.Keys(ctx)
	for _, s := range all {
		if s.Err != nil || objects(s) {
			return all, fmt.Errorf("%w: %s", refusal, s.Name)
		}
	}
	return joinErrors(n.requestKeys(ctx, op, arg))
}

func joinErrors(all []KeyStatus) ([]KeyStatus, error) {
	var errs []error
	for _, s := range all {
		if s.Err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.Name, s.Err))
		}
	}
	return all, errors.Join(errs...)
}

// keyRequest names a request that waits for its response.
type keyRequest struct {
	of NodeID
	id uint64
}

// requestKeys does op here and on every member, and collects the responses.
func (n *Node) requestKeys(ctx context.Context, op keyOp, arg []byte) []KeyStatus {
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	own := KeyStatus{Name: n.id.name, ID: n.self, Err: n.applyKeyOp(op, arg)}
	own.Keys = n.keyring.fingerprints()
	own.Primary = own.Keys[0]
	others := n.members.others()
	all := append(make([]KeyStatus, len(others)), own)
	var asking sync.WaitGroup
	for i, p := range others {
		asking.Go(func() {
			all[i] = n.requestKey(ctx, p, op, arg)
			all[i].Name = p.node.Load().Name
			all[i].ID = p.id
		})
	}
	asking.Wait()
	slices.SortFunc(all, func(a, b KeyStatus) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func (n *Node) requestKey(ctx context.Context, p *peer, op keyOp, arg []byte) KeyStatus {
	request := keyRequest{of: p.id, id: rand.Uint64()}
	response := make(chan KeyStatus, 1)
	n.keyResponses.Store(request, response)
	defer n.keyResponses.Delete(request)
	b := append(binary.LittleEndian.AppendUint64([]byte{byte(op)}, request.id), arg...)
	if err := n.send(p.id, frame{kind: kindKeyRequest}, b, true); err != nil {
		return KeyStatus{Err: err}
	}
	select {
	case s := <-response:
		return s
	case <-ctx.Done():
		return KeyStatus{Err: ctx.Err()}
	case <-n.ctx.Done():
		return KeyStatus{Err: ErrNotRunning}
	}
}

func (n *Node) applyKeyOp(op keyOp, arg []byte) (err error) {
	var done string
	fingerprint := hex.EncodeToString(arg)
	switch op {
	case keyList:
		return nil
	case keyInstall:
		if err := memberlist.ValidateKey(arg); err != nil {
			return err
		}
		done = "installed"
		fingerprint = Fingerprint(arg)
		err = n.keyring.add(slices.Clone(arg))
	case keyUse:
		done = "in use"
		err = n.keyring.use(fingerprint)
	case keyRemove:
		done = "removed"
		err = n.keyring.remove(fingerprint)
	default:
		return errors.New("unknown operation: the asking node is newer")
	}
	if err == nil {
		n.log.Warn("gossip key "+done, "fingerprint", fingerprint)
	}
	return err
}

// handleKeyRequest does what a peer requests. Every node that has the key of the cluster may request it.
//
//	request:  operation, id (8), key or fingerprint
//	response: id (8), error text, count, fingerprints (8 each), the primary first
func (n *Node) handleKeyRequest(p *peer, b []byte) (reason int) {
	r := fields.Of(b)
	op, id := keyOp(r.Byte()), r.Uint64()
	if r.Bad() {
		return dropMalformed
	}
	text := ""
	if err := n.applyKeyOp(op, r.Rest()); err != nil {
		text = err.Error()
	}
	out := fields.AppendText(binary.LittleEndian.AppendUint64(nil, id), text[:min(len(text), 255)])
	fps := n.keyring.fingerprints()
	out = append(out, byte(len(fps)))
	for _, fp := range fps {
		out, _ = hex.AppendDecode(out, []byte(fp)) // Fingerprint has encoded it
	}
	n.send(p.id, frame{kind: kindKeyResponse}, out, true) // after a failure the requesting node times out
	return notDropped
}

func parseKeyResponse(b []byte) (id uint64, s KeyStatus, ok bool) {
	r := fields.Of(b)
	id = r.Uint64()
	if text := r.Text(); text != "" {
		s.Err = errors.New(text)
	}
	for range r.Byte() {
		if fp := r.Bytes(fingerprintSize); fp != nil {
			s.Keys = append(s.Keys, hex.EncodeToString(fp))
		}
	}
	if r.Bad() || len(r.Rest()) > 0 || len(s.Keys) == 0 {
		return 0, KeyStatus{}, false
	}
	s.Primary = s.Keys[0]
	return id, s, true
}

func (n *Node) handleKeyResponse(p *peer, b []byte) (reason int) {
	id, s, ok := parseKeyResponse(b)
	if !ok {
		return dropMalformed
	}
	if response, waits := n.keyResponses.LoadAndDelete(keyRequest{p.id, id}); waits { // else it came too late
		response.(chan KeyStatus) <- s
	}
	return notDropped
}
