// Package revision numbers the limits of configurations, so that nodes with different ones know which are newer.
package revision

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/internal/clock"
	"sluice/internal/must"
	"sluice/telemetry"
)

// Kind is the kind of the replicated entries with the revision numbers of limits. The key is the hash
// of the limits, the value their number.
const Kind = "limits"

// limitsRevisionFile has the hash and number of the last limits in force. When a process starts with older
// limits, the file tells two cases apart: the node had newer limits and an operator has gone back, or the
// node has not received the newer limits yet.
const limitsRevisionFile = "limits-revision.json"

// Numbers numbers the limits of configurations.
type Numbers struct {
	replicated *replicated.Store
	path       string // path of limitsRevisionFile
	clock      clock.Clock
	log        *slog.Logger
	highest    Highest // nil: the replicated entries reach the other nodes

	mu       sync.Mutex // guards the fields below
	readOnce sync.Once
	last     limitsRevision // the limits compiled last, by this process or the one before it
	unsaved  bool           // last differs from the file
	inForce  uint64         // what Of has returned last
	retired  uint64         // the highest number of limits that no node has any more
}

// limitsRevision has the hash of limits and their number.
type limitsRevision struct {
	Hash   string `json:"hash"`
	Number uint64 `json:"number"`

	Floor    uint64 `json:"floor,omitempty"`     // under the numbers of all limits
	Change   change `json:"change,omitzero"`     // the last one of a policy with limits
	NewestMS uint64 `json:"newest_ms,omitempty"` // the latest time of such a change
}

// New returns the numbers of this node.
func New(doc *conf.Document, store *replicated.Store, c clock.Clock, log *slog.Logger) *Numbers {
	return &Numbers{replicated: store, path: filepath.Join(doc.Node.DataDir, limitsRevisionFile), clock: c, log: log}
}

// Of returns the revision number of a configuration's limits. While nodes have different
// configurations, the number tells them which limits are newer. It is the Unix time, in milliseconds, at
// which a node of the cluster first had these limits or went back to them. A node uses the number that
// another node has given to the same limits. No number is below the floor.
func (n *Numbers) Of(doc *conf.Document) uint64 {
	hash := limitsHash(doc)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.readOnce.Do(n.read)
	var number, highest uint64
	for _, f := range n.replicated.List(Kind) {
		highest = max(highest, revisionOf(f))
		if f.Key == hash {
			number = revisionOf(f)
		}
	}
	switch {
	case hash == n.last.Hash:
		number = max(number, n.last.Number) // another node may have gone back to these limits
	case number <= n.last.Number: // new, or older than the last limits of this node: they are the newest now
		number = max(n.nowMS(), highest+1, n.last.Number+1, n.last.Floor+1)
		n.publish(hash, number)
	}
	number = max(number, n.retired+1)
	if hash != n.last.Hash || number != n.last.Number {
		n.last.Hash, n.last.Number = hash, number
		n.write()
	}
	n.inForce = max(number, n.last.Floor)
	return n.inForce
}

// read reads the revision that the previous process saved. Without it, older limits are treated as if this
// node had not received the newer ones.
func (n *Numbers) read() {
	text, err := os.ReadFile(n.path)
	if err == nil {
		err = json.Unmarshal(text, &n.last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.last = limitsRevision{}
		n.log.Warn("the last revision of limits is not known", telemetry.KeyError, err)
	}
}

func (n *Numbers) write() {
	n.unsaved = false
	if err := atomicfile.WriteOrOverwrite(n.path, append(must.JSON(n.last), '\n'), 0o644); err != nil {
		n.log.Warn("the revision of limits is not saved for the next start", telemetry.KeyError, err)
	}
}

// limitsRevisionTTL is how long a number is remembered.
const limitsRevisionTTL = 90 * 24 * time.Hour

func revisionOf(f replicated.Entry) uint64 {
	if len(f.Value) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(f.Value)
}

// limitsHash returns a hash of all settings in doc that define limits.
func limitsHash(doc *conf.Document) string {
	type route struct {
		Path  string
		Limit any
	}
	all := struct {
		Tiers, Limits any
		Routes        []route
	}{Tiers: doc.Tiers, Limits: []any{doc.Limits.DefaultTier, doc.Limits.Anonymous, doc.Limits.Address}}
	for _, r := range doc.Routes {
		if r.Limit != nil {
			all.Routes = append(all.Routes, route{r.Path, r.Limit})
		}
	}
	sum := sha256.Sum256(must.JSON(all))
	return hex.EncodeToString(sum[:12])
}
