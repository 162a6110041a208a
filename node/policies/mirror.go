package policies

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/node/admin/tenantapi"
	"sluice/telemetry"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// mirror copies the bans, allowances and bypasses of the replicated entries to the database, and merges
// those that other nodes have written there. They are in force without the database. With it, they survive
// the loss of all nodes' disks, and reach nodes that share the database but no gossip.
type mirror struct {
	store      *store.Store
	replicated *replicated.Store
	log        *slog.Logger

	mu         sync.Mutex
	inDatabase map[[2]string]mirroredVersion // by kind and key; guarded by mu
	syncedRoot uint64                        // the root of the entries that the database has completely; guarded by mu
}

// mirroredVersion is the version of an entry in the database.
type mirroredVersion struct {
	stamp replicated.Stamp
	until int64 // Unix milliseconds
}

// mirroredKinds are the kinds of entries that are copied to the database.
var mirroredKinds = []string{
	bans.Banned.StoreKind(), bans.Detected.StoreKind(), bans.Allowed.StoreKind(), tenantapi.BypassKind,
}

// mirroredEntry is the body of an entry's object. Value is for people and their queries, and absent when
// the entry was deleted. Entry is the encoded version, which nodes merge.
type mirroredEntry struct {
	Value json.RawMessage `json:"value,omitempty"`
	Entry []byte          `json:"entry"`
}

// merge merges objects of the database into the entries.
func (m *mirror) merge(objects []store.Object, all bool) {
	var entries []*replicated.Version
	m.mu.Lock()
	if all {
		m.inDatabase, m.syncedRoot = map[[2]string]mirroredVersion{}, 0
	}
	for _, o := range objects {
		if !slices.Contains(mirroredKinds, o.Kind) || o.Body == nil {
			continue
		}
		var f mirroredEntry
		if err := json.Unmarshal(o.Body, &f); err != nil {
			m.log.Warn("a ban or bypass in the database cannot be read", "kind", o.Kind, "object", o.ID, telemetry.KeyError, err)
			continue
		}
		e, _, err := replicated.ParseVersion(f.Entry)
		if err != nil || e.Kind != o.Kind || e.Key != o.ID {
			m.log.Warn("a ban or bypass in the database is not an entry of that name", "kind", o.Kind, "object", o.ID,
				telemetry.KeyError, err)
			continue
		}
		m.inDatabase[[2]string{o.Kind, o.ID}] = mirroredVersion{e.Stamp, o.ExpiresMS}
		entries = append(entries, e)
	}
	m.mu.Unlock()
	m.replicated.Merge(entries)
}

// mirrorInterval is how often new entries are written. Nodes start at different times, so usually only one
// of them writes an entry.
const mirrorInterval = time.Second

// Run writes entries that the database does not have, until ctx ends.
func (m *mirror) Run(ctx context.Context) {
	for range wait.Ticks(ctx, mirrorInterval) {
		if !m.store.Up() {
			continue
		}
		for part := range slices.Chunk(m.missing(time.Now()), 200) {
			if err := m.store.Mirror(ctx, part); err != nil {
				m.log.Debug("bans and bypasses are not in the database yet", telemetry.KeyError, err)
				break
			}
		}
	}
}

// missing returns the entries that the database does not have, or has in an older version.
func (m *mirror) missing(now time.Time) (list []store.Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	root := m.replicated.Root()
	if root == m.syncedRoot {
		return nil
	}
	maps.DeleteFunc(m.inDatabase, func(_ [2]string, c mirroredVersion) bool { return c.until < now.UnixMilli() })
	for _, kind := range mirroredKinds {
		for _, e := range m.replicated.VersionsOf(kind) {
			endless := !e.Deleted && e.Expires().IsZero() // entries of these kinds always end
			if h, ok := m.inDatabase[[2]string{kind, e.Key}]; !endless && !e.Forgettable(now) &&
				(!ok || h.stamp.Compare(e.Stamp) < 0) {
				list = append(list, objectOf(e))
			}
		}
	}
	if len(list) == 0 {
		m.syncedRoot = root
	}
	return list
}

// objectOf converts an entry to an object of the database.
func objectOf(e *replicated.Version) store.Object {
	f, until := mirroredEntry{Entry: e.Append(nil)}, e.Expires()
	switch {
	case e.Deleted:
		until = e.Stamp.Wall().Add(replicated.Retention)
	case json.Valid(e.Value):
		f.Value = e.Value
	}
	return store.Object{
		Kind: e.Kind, ID: e.Key, Body: must.JSON(f), UpdatedMS: e.Stamp.Wall().UnixMilli(),
		ExpiresMS: until.UnixMilli(),
	}
}
