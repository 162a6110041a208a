package translate

import (
	"iter"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"sluice/kube/apiserver"
	"sluice/kube/object"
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

// Writes yields what the leader has to write, given the store as it is now: Services first, then status. Since the
// translation, the store may have changed only in what [Result.Uses] does not name, and in status.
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
		for _, kind := range object.Kinds {
			if !kind.IsCustom() {
				continue
			}
			for key, o := range r.store.All(kind) {
				meta := o.Metadata()
				s.generation = meta.Generation
				status := s.changed(o, r.statuses[key])
				if status == nil {
					continue
				}
				// With the version, the patch fails if another controller has written its own part meanwhile.
				version := map[string]string{"resourceVersion": meta.ResourceVersion}
				patch := map[string]any{"metadata": version, "status": status}
				if !yield(Write{key, meta.ResourceVersion, apiserver.Request{
					Method: http.MethodPatch, Path: key.Path() + "/status",
					ContentType: "application/merge-patch+json", Body: patch,
				}}) {
					return
				}
			}
		}
	}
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

// conditions stamps conditions. One that has kept its status keeps its time. Those of other programs, whose types have
// a domain, stay.
func (s *stamper) conditions(want, have []object.Condition) []object.Condition {
	want = slices.Clone(want)
	for i := range want {
		c := &want[i]
		c.ObservedGeneration, c.LastTransitionTime = s.generation, s.now
		for _, old := range have {
			if old.Type == c.Type && old.Status == c.Status {
				c.LastTransitionTime = old.LastTransitionTime
			}
		}
	}
	for _, old := range have {
		if strings.Contains(old.Type, "/") {
			want = append(want, old)
		}
	}
	return want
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
