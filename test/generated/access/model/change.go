package model

import "slices"

// Change is one step of an operator or a team: a new file, or an object that is applied or deleted.
type Change struct {
	File   *File   `json:"file,omitempty"`
	Apply  *Object `json:"apply,omitempty"`
	Delete *Ref    `json:"delete,omitempty"`
}

// Subject returns the object that a change is about. For a file, it is empty.
func Subject(c Change) Ref {
	switch {
	case c.Apply != nil:
		return RefOf(*c.Apply)
	case c.Delete != nil:
		return *c.Delete
	}
	return Ref{}
}

// RefOf returns the name of an object.
func RefOf(o Object) Ref { return Ref{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name} }

// After returns the world after changes.
func After(w World, changes ...Change) World {
	for _, c := range changes {
		if c.File != nil {
			w.File = *c.File
		}
		w.Objects = slices.DeleteFunc(slices.Clone(w.Objects), func(o Object) bool { return RefOf(o) == Subject(c) })
		if c.Apply != nil {
			w.Objects = append(w.Objects, *c.Apply)
		}
	}
	return w
}

// Touches reports whether a request may feel changes: they are in the file, or of a namespace that has a say in it.
func Touches(w World, changes []Change, r Request) bool {
	for i, c := range changes {
		if c.File != nil && r.Gateway == "" {
			return true
		}
		namespace := Subject(c).Namespace
		if hasSay(After(w, changes[:i]...), namespace, r) || hasSay(After(w, changes[:i+1]...), namespace, r) {
			return true
		}
	}
	return false
}

// DecideDuring returns all that may happen to a request while changes are made (gateway-api.md). It reaches only what
// it reaches after the first so many of them. A change that closes something may overtake the others.
func DecideDuring(w World, changes []Change, r Request, c Caller) []Verdict {
	inOrder := Decide(w, r, c)
	current := w
	for _, change := range changes {
		recreates := change.Apply != nil && slices.ContainsFunc(current.Objects, func(o Object) bool {
			return RefOf(o) == Subject(change) && o.Created != change.Apply.Created
		})
		if recreates {
			inOrder = append(inOrder, Decide(After(current, Change{Delete: new(Subject(change))}), r, c)...)
		}
		current = After(current, change)
		inOrder = append(inOrder, Decide(current, r, c)...)
	}
	if r.Gateway == "" || !Touches(w, changes, r) {
		return inOrder
	}
	mixtures := []World{w}
	for _, change := range changes {
		for _, mixture := range mixtures {
			mixtures = append(mixtures, After(mixture, change))
		}
	}
	verdicts := slices.Concat(inOrder, reject("a change waits"))
	for _, mixture := range slices.Concat(mixtures, whileWaiting(w, changes)) {
		for _, v := range Decide(mixture, r, c) {
			if slices.ContainsFunc(inOrder, func(allowed Verdict) bool { return allowed.Service == v.Service }) {
				verdicts = append(verdicts, v)
			}
		}
	}
	return verdicts
}

// whileWaiting returns the worlds in which the first changes apply, and the next ones wait. Of those, only the access
// restrictions of policies apply: callers must pass both the old and the new ones.
func whileWaiting(w World, changes []Change) (worlds []World) {
	for applied := range changes {
		for arrived := applied + 1; arrived <= len(changes); arrived++ {
			served := After(w, changes[:applied]...)
			served.next = new(After(w, changes[:arrived]...))
			worlds = append(worlds, served)
		}
	}
	return worlds
}
