package api

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/must"
	"sluice/telemetry"
)

// Temporary holds the objects of one kind that operators put into effect on every node for a limited time, such as rate
// limit bypasses. They are replicated between the nodes and not stored in the database, because the database may be
// down in an emergency. It is safe for concurrent use.
type Temporary[T any] struct {
	kind    string // the kind of the replicated entries, also used in the audit log
	entries *replicated.Store
	log     *slog.Logger
	id      func(T) string
}

// Revised is embedded in a temporary object that can be replaced under its id.
type Revised struct {
	Revision int64 `json:"revision,omitempty"` // is not stored, but a hash of the entry, so that every node has the same
}

func (r *Revised) revised() *Revised { return r }

// revisionOf returns the revision in v, if it embeds [Revised]. Otherwise the result belongs to no object.
func revisionOf(v any) *int64 {
	if r, ok := v.(interface{ revised() *Revised }); ok {
		return &r.revised().Revision
	}
	return new(int64)
}

// hashOf returns a positive number that JavaScript can hold exactly.
func hashOf(entry []byte) int64 {
	sum := sha256.Sum256(entry)
	return int64(binary.BigEndian.Uint64(sum[:])>>16) + 1
}

// NewTemporary returns a Temporary that stores its objects in entries, under kind. id returns the key of an object.
func NewTemporary[T any](kind string, entries *replicated.Store, log *slog.Logger, id func(T) string) Temporary[T] {
	return Temporary[T]{kind, entries, log, id}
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
		*revisionOf(&v) = hashOf(e.Value)
		list = append(list, v)
	}
	return list
}

// Watch calls f with all objects whenever one starts or ends on any node. f must not block.
func (t Temporary[T]) Watch(f func([]T)) {
	t.entries.Watch(t.kind, func([]replicated.Change) { f(t.List()) })
}

// Find returns the object with that id, or nil.
func (t Temporary[T]) Find(id string) any {
	return First(t.List(), func(v T) bool { return t.id(v) == id })
}

// CheckSeen returns an error if the call has an If-Match, and the object with that id has another revision.
func (t Temporary[T]) CheckSeen(c *Call, id string) error {
	match, err := c.IfMatch()
	if err != nil || match == noIfMatch {
		return err
	}
	switch e, ok := t.entries.Get(t.kind, id); {
	case !ok:
		return changedMeanwhile("This " + t.kind + " has ended already.")
	case match != AnyRevision && match != hashOf(e.Value):
		return stale(t.kind, id, hashOf(e.Value))
	}
	return nil
}

// Start puts v in force on every node, in place of one with its id, and responds. A zero until is for ever.
func (t Temporary[T]) Start(c *Call, v T, until time.Time) error {
	was, entry := t.Find(t.id(v)), must.JSON(v)
	if err := t.entries.Set(t.kind, t.id(v), entry, until); err != nil {
		return Unavailable(AsSentence(err))
	}
	*revisionOf(&v) = hashOf(entry)
	c.RecordChange(t.kind, t.id(v), was, v)
	return c.Respond(http.StatusCreated, v)
}

// WarnOfReplacing tells a caller that has named no revision what its call replaces: what that was, by whom and why, and
// its end, which may be zero.
func (c *Call) WarnOfReplacing(what, by, reason string, until time.Time) {
	if c.R.Header.Get("If-Match") != "" {
		return
	}
	end := "had no end"
	if !until.IsZero() {
		end = "was to last until " + until.UTC().Format(time.RFC3339)
	}
	c.Warn(ASCIIOnly(fmt.Sprintf("This replaces %s, which %s started (%s) and which %s.", what, by, reason, end)))
}

// End ends an object on every node, and responds.
func (t Temporary[T]) End(c *Call, id string) error {
	return c.EndTemporary(t.kind, id, t.Find(id), func(id string) (bool, error) {
		if _, ok := t.entries.Get(t.kind, id); !ok {
			return false, nil
		}
		return true, t.entries.Delete(t.kind, id)
	})
}

// EndTemporary ends an object that is not in the store, by calling stop. was is the object for the audit log.
func (c *Call) EndTemporary(kind, id string, was any, stop func(id string) (bool, error)) error {
	c.SetSubject(kind, id)
	switch there, err := stop(id); {
	case err != nil:
		return Unavailable(AsSentence(err))
	case !there:
		return NotFound(kind, id)
	}
	c.RecordChange(kind, id, was, nil)
	return c.NoContent()
}
