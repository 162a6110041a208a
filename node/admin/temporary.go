package admin

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/must"
	"sluice/telemetry"
)

// Shared has what operators start on every node for a while. It is replicated state of the cluster and not in the
// database, because the database may be down in an emergency.
type Shared struct {
	Bypasses Temporary[Bypass]
	Drains   Temporary[Drain]
	Captures Temporary[Capture] // without those of the configuration
	entries  *replicated.Store  // also has the bans
}

// BypassKind is the kind of the replicated entries with bypasses.
const BypassKind = "bypass"

// NewShared returns the objects that are in entries.
func NewShared(entries *replicated.Store, log *slog.Logger) Shared {
	return Shared{
		Temporary[Bypass]{BypassKind, entries, log, func(b Bypass) string { return b.ID }},
		Temporary[Drain]{"drain", entries, log, func(d Drain) string { return d.ID }},
		Temporary[Capture]{"capture", entries, log, func(c Capture) string { return c.Name }},
		entries,
	}
}

// Temporary has the objects of one kind of replicated entries. It is safe for concurrent use.
type Temporary[T any] struct {
	kind    string // of the entries, and in the audit log
	entries *replicated.Store
	log     *slog.Logger
	id      func(T) string
}

// List returns the objects in force, sorted by id.
func (t Temporary[T]) List() (list []T) {
	for _, e := range t.entries.List(t.kind) {
		var v T
		if err := json.Unmarshal(e.Value, &v); err != nil || t.id(v) != e.Key {
			t.log.Warn("an entry of another node cannot be read", "kind", t.kind, telemetry.KeyName, e.Key,
				telemetry.KeyError, err)
			continue
		}
		list = append(list, v)
	}
	return list
}

// Watch calls f with all objects whenever one starts or ends on any node. f must not block.
func (t Temporary[T]) Watch(f func([]T)) {
	t.entries.Watch(t.kind, func([]replicated.Change) { f(t.List()) })
}

// find returns the object with that id, or nil.
func (t Temporary[T]) find(id string) any {
	return first(t.List(), func(v T) bool { return t.id(v) == id })
}

// start puts v in force on every node, in place of one with its id, and responds. A zero until is for ever.
func (t Temporary[T]) start(c *call, v T, until time.Time) error {
	if err := t.entries.Set(t.kind, t.id(v), must.JSON(v), until); err != nil {
		return unavailable(asSentence(err))
	}
	c.recordChange(t.kind, t.id(v), nil, v)
	return c.respond(http.StatusCreated, v)
}

// end ends an object on every node, and responds.
func (t Temporary[T]) end(c *call, id string) error {
	return c.endTemporary(t.kind, id, t.find(id), func(id string) (bool, error) {
		if _, ok := t.entries.Get(t.kind, id); !ok {
			return false, nil
		}
		return true, t.entries.Delete(t.kind, id)
	})
}
