package translate

import (
	"iter"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
)

// condition returns a condition that holds unless there is a fault.
func condition(kind string, f *fault) object.Condition {
	if f != nil {
		return object.Condition{Type: kind, Status: "False", Reason: f.reason, Message: bounded(f.message)}
	}
	return object.Condition{Type: kind, Status: "True", Reason: kind}
}

// bounded shortens a message to what the API server takes and a person reads.
func bounded(message string) string {
	return strings.ToValidUTF8(message[:min(len(message), 2048)], "")
}

// Write is a request that brings an object into line with a translation.
type Write struct {
	Key     object.Key
	Version string // of the object from which it was made; "": there is none
	Request apiserver.Request
}

// Writes yields what the leader has to write, given the store as it is now: Services first, and the status of
// routes last. Since the translation, the store may have changed only in what [Result.Uses] does not name, and in
// status that [Result.Recheck] was told of.
func (r *Result) Writes(now time.Time) iter.Seq[Write] {
	return func(yield func(Write) bool) {
		for key, service := range r.services {
			w := Write{Key: key, Request: apiserver.Request{Method: http.MethodDelete, Path: key.Path()}}
			if o := r.store.Get(key); o != nil {
				w.Version = o.Metadata().ResourceVersion
			}
			if service != nil {
				w.Request = apiserver.Request{
					Method: http.MethodPatch, Path: key.Path() + "?fieldManager=sluice&force=true",
					ContentType: "application/apply-patch+yaml", Body: service,
				}
			}
			if !yield(w) {
				return
			}
		}
		s := stamper{controller: r.controller, now: now.UTC().Format(time.RFC3339)}
		// A Gateway's address must not wait for the status of thousands of routes.
		for _, unchecked := range []*keySet{&r.unchecked, &r.uncheckedRoutes} {
			for key := range *unchecked {
				w, needed := r.statusWrite(key, s)
				if !needed {
					unchecked.remove(key)
				} else if !yield(w) {
					return
				}
			}
		}
	}
}

// keySet is a set of objects. The zero value is empty.
type keySet map[object.Key]bool

func (s *keySet) add(key object.Key) {
	if *s == nil {
		*s = keySet{}
	}
	(*s)[key] = true
}

func (s *keySet) remove(key object.Key) {
	delete(*s, key)
	if len(*s) == 0 {
		*s = nil // a map keeps its largest size, and a loop goes through all of it
	}
}

// Recheck lets [Result.Writes] compare the status of an object again.
func (r *Result) Recheck(key object.Key) {
	unchecked := &r.unchecked
	if isRoute(key) {
		unchecked = &r.uncheckedRoutes
	}
	switch {
	case !key.Kind.IsCustom():
	case r.store.Get(key) == nil:
		unchecked.remove(key)
	default:
		unchecked.add(key)
	}
}

func (r *Result) statusWrite(key object.Key, s stamper) (_ Write, needed bool) {
	o := r.store.Get(key)
	if o == nil {
		return Write{}, false
	}
	meta := o.Metadata()
	s.generation = meta.Generation
	status := s.changed(o, r.statuses[key])
	if status == nil {
		return Write{}, false
	}
	// With the version, the patch fails if another controller has written its own part meanwhile.
	version := map[string]string{"resourceVersion": meta.ResourceVersion}
	return Write{key, meta.ResourceVersion, apiserver.Request{
		Method: http.MethodPatch, Path: key.Path() + "/status", ContentType: "application/merge-patch+json",
		Body: map[string]any{"metadata": version, "status": status},
	}}, true
}

// stamper completes a status with the generation of its object and the times of its conditions.
type stamper struct {
	controller string
	now        string
	generation int64
}

// changed returns the whole status that an object should have, or nil if it has it or is not sluice's.
func (s *stamper) changed(o object.Object, wanted any) any {
	switch o := o.(type) {
	case *object.GatewayClass:
		if want, ok := wanted.(object.ClassStatus); ok {
			want.Conditions = s.conditions(want.Conditions, o.Status.Conditions)
			return unlessEqual(want, o.Status)
		}
	case *object.Gateway:
		if want, ok := wanted.(object.GatewayStatus); ok {
			want.ListenersStatus = s.listeners(want.ListenersStatus, o.Status.ListenersStatus)
			return unlessEqual(want, o.Status)
		}
	case *object.ListenerSet:
		if want, ok := wanted.(object.ListenersStatus); ok {
			return unlessEqual(s.listeners(want, o.Status), o.Status)
		}
	case *object.Route:
		return s.parents("parents", wanted, o.Status.Parents, 2*maxAncestors)
	case object.Policy:
		return s.parents("ancestors", wanted, o.AncestorStatuses(), maxAncestors)
	}
	return nil
}

func unlessEqual[T any](want, have T) any {
	if reflect.DeepEqual(want, have) {
		return nil
	}
	return want
}

// ownConditions are the types of the conditions that sluice writes.
var ownConditions = []string{
	"Accepted", "Programmed", "ResolvedRefs", "Conflicted", "PartiallyInvalid", "OverlappingTLSConfig",
	"InsecureFrontendValidationMode",
}

// conditions stamps conditions. One that has kept its status keeps its time. All keep their order, and those of other
// programs stay as they are.
func (s *stamper) conditions(want, have []object.Condition) []object.Condition {
	want = slices.Clone(want)
	for i := range want {
		want[i].ObservedGeneration, want[i].LastTransitionTime = s.generation, s.now
	}
	all := make([]object.Condition, 0, len(want))
	for _, old := range have {
		i := slices.IndexFunc(want, func(c object.Condition) bool { return c.Type == old.Type })
		if i < 0 {
			if !slices.Contains(ownConditions, old.Type) {
				all = append(all, old)
			}
			continue
		}
		if want[i].Status == old.Status {
			want[i].LastTransitionTime = old.LastTransitionTime
		}
		all = append(all, want[i])
		want = slices.Delete(want, i, i+1)
	}
	return append(all, want...)
}

func (s *stamper) listeners(want, have object.ListenersStatus) object.ListenersStatus {
	want.Conditions = s.conditions(want.Conditions, have.Conditions)
	want.Listeners = slices.Clone(want.Listeners)
	for i := range want.Listeners {
		l := &want.Listeners[i]
		var before []object.Condition
		j := slices.IndexFunc(have.Listeners, func(o object.ListenerStatus) bool { return o.Name == l.Name })
		if j >= 0 {
			before = have.Listeners[j].Conditions
		}
		l.Conditions = s.conditions(l.Conditions, before)
	}
	return want
}

// parents returns a status whose list has sluice's entries as wanted, or nil if it has them. Entries keep their places,
// so that two controllers do not reorder them in turn.
func (s *stamper) parents(field string, wanted any, have []object.ParentStatus, most int) any {
	want, _ := wanted.([]object.ParentStatus)
	want = slices.Clone(want)
	all := make([]object.ParentStatus, 0, len(have))
	for _, entry := range have {
		if entry.ControllerName == s.controller {
			i := slices.IndexFunc(want, func(w object.ParentStatus) bool {
				return reflect.DeepEqual(w.ParentRef, entry.ParentRef) &&
					reflect.DeepEqual(w.AncestorRef, entry.AncestorRef)
			})
			if i < 0 {
				continue
			}
			entry.Conditions = s.conditions(want[i].Conditions, entry.Conditions)
			want = slices.Delete(want, i, i+1)
		}
		all = append(all, entry)
	}
	for _, entry := range want[:max(0, min(len(want), most-len(all)))] {
		entry.Conditions = s.conditions(entry.Conditions, nil)
		all = append(all, entry)
	}
	if slices.EqualFunc(all, have, func(a, b object.ParentStatus) bool {
		return a.ParentRef == b.ParentRef && a.AncestorRef == b.AncestorRef && slices.Equal(a.Conditions, b.Conditions)
	}) {
		return nil
	}
	return map[string]any{field: all}
}
