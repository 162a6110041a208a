package apiserver

import (
	"encoding/json"
	"fmt"
	"sync"

	"sluice/node/kube/object"
)

const (
	// maxObjectBytes is the most that the API server takes in one request.
	maxObjectBytes = 3 << 20
	// entryBytes is what an object needs besides its fields, in the maps that have it.
	entryBytes = 512
)

// Budget bounds the memory of the objects that are followed. An object counts with the JSON of the fields that sluice
// reads. It is safe for concurrent use.
type Budget struct {
	// NamespaceBytes is for the custom objects of a namespace, and again for its others: certificates must not push
	// out a Gateway. Further objects are unread (see [object.Meta]).
	NamespaceBytes int64
	// TotalBytes is for all objects. Beyond it, changes of a kind do not arrive.
	TotalBytes int64

	mu    sync.Mutex // guards the fields below
	used  map[account]int64
	total int64
}

type account struct {
	namespace string
	custom    bool
}

func accountOf(key object.Key) account {
	if key.Kind == object.Namespaces {
		return account{namespace: key.Name}
	}
	return account{key.Namespace, key.Kind.IsCustom()}
}

// add counts bytes for an object; negative ones are given back. It reports whether its namespace, and all objects, are
// within their limits now.
func (b *Budget) add(key object.Key, bytes int64) (inNamespace, inTotal bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used == nil {
		b.used = map[account]int64{}
	}
	a := accountOf(key)
	b.used[a] += bytes
	b.total += bytes
	used := b.used[a]
	if used == 0 {
		delete(b.used, a)
	}
	return used <= b.NamespaceBytes, b.total <= b.TotalBytes
}

// decode reads an object within the budget. One that cannot be read has only its metadata, which says why.
func (f *follower) decode(text []byte) (object.Object, error) {
	o := f.kind.New()
	mostlyIgnored := f.kind == object.ConfigMaps || f.kind == object.Secrets
	if len(text) > maxObjectBytes && !mostlyIgnored {
		return f.unread(text, fmt.Sprintf("it has more than %d MiB", maxObjectBytes>>20))
	}
	if err := json.Unmarshal(text, o); err != nil {
		return f.unread(text, err.Error())
	}
	object.Trim(o)
	kept, _ := json.Marshal(o) // it was JSON before
	inNamespace, err := f.count(o.Metadata().Key(f.kind), entryBytes+int64(len(kept)))
	if !inNamespace {
		return f.unread(text, fmt.Sprintf("the objects of its namespace have more than %d KiB, "+
			"half of kubernetes.namespace_memory", f.budget.NamespaceBytes>>10))
	}
	return o, err
}

func (f *follower) unread(text []byte, why string) (object.Object, error) {
	o := f.kind.New()
	meta := o.Metadata()
	*meta = identify(text)
	meta.Unread = why
	f.hasUnread = true
	_, err := f.count(meta.Key(f.kind), entryBytes)
	return o, err
}

// count sets the size of an object; 0 forgets it. The error says that all objects together are too large.
func (f *follower) count(key object.Key, bytes int64) (inNamespace bool, _ error) {
	growth := bytes - f.sizes[key]
	inNamespace, inTotal := f.budget.add(key, growth)
	f.sizes[key] = bytes
	if bytes == 0 {
		delete(f.sizes, key)
	}
	switch {
	case len(f.sizes) > maxObjects:
		return inNamespace, errTooMany
	case !inTotal && growth > 0:
		return inNamespace, fmt.Errorf("%w: all objects have more than %d MiB; give the pods more memory",
			errTooLarge, f.budget.TotalBytes>>20)
	}
	return inNamespace, nil
}

// forgetAll gives back what the objects of the kind have taken of the budget.
func (f *follower) forgetAll() {
	for key, bytes := range f.sizes {
		f.budget.add(key, -bytes)
	}
	clear(f.sizes)
	f.hasUnread = false
}
