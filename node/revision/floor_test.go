package revision

import (
	"log/slog"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/clock"
	"sluice/internal/must"
	"sluice/tenant/store"
)

func startNode(dir string, known *replicated.Store) *Numbers {
	return New(&conf.Document{Node: conf.Node{DataDir: dir}}, known, clock.Clock{}, slog.New(slog.DiscardHandler))
}

func TestLimitsOfARestoredDatabaseAreTheNewest(t *testing.T) {
	doc := conftest.Document(t, withLimits+"1000}}")
	later := time.Now().Add(time.Hour).UnixMilli()
	tenant := func(id string, revision, updatedMS int64, body string) store.Object {
		o := store.Object{Kind: store.KindTenant, ID: id, Revision: revision, UpdatedMS: updatedMS}
		if body != "" {
			o.Body = []byte(body)
		}
		return o
	}
	backup := tenant("acme", 1, 1000, "{}")
	for name, c := range map[string]struct {
		last   store.Object
		then   []store.Object
		undone bool
	}{
		"a change is undone":   {tenant("acme", 2, later, "{}"), []store.Object{backup}, true},
		"a creation is undone": {tenant("new", 2, later, "{}"), []store.Object{backup}, true},
		"a deletion is undone": {tenant("new", 3, later, ""), []store.Object{backup}, true},
		"its number is reused": {tenant("acme", 2, later, "{}"), []store.Object{tenant("acme", 2, 2000, "{}")}, true},
		"nothing has changed":  {tenant("acme", 2, later, "{}"), []store.Object{tenant("acme", 2, later, "{}")}, false},
		"it was changed again": {tenant("acme", 2, later, "{}"), []store.Object{tenant("acme", 3, later, "")}, false},
		"an old deletion":      {tenant("new", 2, 2000, ""), []store.Object{backup}, false},
	} {
		known, dir := must.Get(replicated.Open(replicated.Options{Node: 1})), t.TempDir()
		before, other := startNode(dir, known), startNode(t.TempDir(), known)
		before.Of(doc)
		other.Of(doc)
		before.Follow([]store.Object{backup}, true)
		before.Follow([]store.Object{c.last}, false)
		before.share()

		restarted := startNode(dir, known)
		restarted.Of(doc)
		restarted.Follow(c.then, true)
		for _, n := range []*Numbers{restarted, other} {
			if got := n.share(); got != c.undone {
				t.Errorf("%s: limits are compiled again: %v", name, got)
			}
			if got := n.Of(doc); (got >= uint64(later)) != c.undone {
				t.Errorf("%s: limits have the number %d, and the lost change had %d", name, got, later)
			}
			if n.share() {
				t.Errorf("%s: limits are compiled a third time", name)
			}
		}
	}
}

func TestANumberFromAClockThatWasAheadReachesAllNodes(t *testing.T) {
	small, large := conftest.Document(t, withLimits+"1000}}"), conftest.Document(t, withLimits+"2000}}")
	known := must.Get(replicated.Open(replicated.Options{Node: 1}))
	wasAhead, other := startNode(t.TempDir(), known), startNode(t.TempDir(), known)
	other.Of(small)
	ahead := uint64(time.Now().AddDate(3, 0, 0).UnixMilli())
	wasAhead.last = limitsRevision{Hash: limitsHash(small), Number: ahead}
	wasAhead.share()
	if !other.share() || other.Of(small) != ahead {
		t.Errorf("the other node numbers the same limits %d, want %d", other.Of(small), ahead)
	}
	if got := other.Of(large); got <= ahead {
		t.Errorf("later limits have the number %d, not above %d", got, ahead)
	}
}
