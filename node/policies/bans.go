package policies

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sluice/cluster/replicated"
	"sluice/waf/bans"
)

// NewBanRegistry connects the bans with the replicated entries: a ban of one node is an entry that gossip spreads
// to all nodes, and that survives restarts.
func NewBanRegistry(store *replicated.Store, log *slog.Logger) *bans.Registry {
	b := bans.NewRegistry(banStore{store}, log)
	for _, kind := range bans.StoreKinds() {
		store.Watch(kind, func(changes []replicated.Change) {
			fs := make([]bans.StoredEntry, len(changes))
			for i, c := range changes {
				fs[i] = bans.StoredEntry{Kind: c.Kind, Key: c.Key, Value: c.Value, Expires: c.Expires, Gone: c.Removed}
			}
			b.Apply(fs)
		})
	}
	return b
}

// banStore says what an operator can do about a full list.
type banStore struct{ *replicated.Store }

func (s banStore) Set(kind, key string, value []byte, expires time.Time) error {
	err := s.Store.Set(kind, key, value, expires)
	if errors.Is(err, replicated.ErrFull) {
		return fmt.Errorf("%w: it holds %d entries; remove some, name whole networks, or put the addresses into an "+
			"address list (sluice ban address-list)", bans.ErrFull, replicated.MaxPerKind)
	}
	return err
}
