package transform

import "slices"

// Fields are headers or parameters of a query that can be changed.
type Fields interface {
	// Get returns the values of a name, which must not be changed.
	Get(name string) []string
	// Set replaces all values of a name; with "" it removes them.
	Set(name, value string)
	// Add adds a value after Set.
	Add(name, value string)
}

// Replace replaces all values of a name.
func Replace(f Fields, name string, values []string) {
	f.Set(name, "")
	for i, v := range values {
		if i == 0 {
			f.Set(name, v)
		} else {
			f.Add(name, v)
		}
	}
}

// FieldChanges are compiled changes to headers or to the parameters of a query.
type FieldChanges struct {
	remove           []string
	rename           []renaming
	set, add, append []fieldTemplate
}

type renaming struct {
	from, to string
	reserved bool // the gateway alone writes from, so a client's own to is removed even without it
}

type fieldTemplate struct {
	name string
	text *Template
}

// Apply removes, renames, sets, adds and appends, in this order.
func (c *FieldChanges) Apply(f Fields, v *Values) {
	for _, name := range c.remove {
		f.Set(name, "")
	}
	for _, r := range c.rename {
		values := slices.Clone(f.Get(r.from))
		if len(values) > 0 || r.reserved {
			f.Set(r.from, "")
			Replace(f, r.to, values)
		}
	}
	for _, t := range c.set {
		f.Set(t.name, t.text.orEmpty(v))
	}
	for _, t := range c.add {
		if text := t.text.orEmpty(v); text != "" && len(f.Get(t.name)) == 0 {
			f.Set(t.name, text)
		}
	}
	for _, t := range c.append {
		if text := t.text.orEmpty(v); text != "" {
			Replace(f, t.name, append(slices.Clone(f.Get(t.name)), text))
		}
	}
}

// Written returns the names of all fields that the changes write, also if a client may send them.
func (c *FieldChanges) Written() (names []string) {
	for _, r := range c.rename {
		names = append(names, r.to)
	}
	for _, t := range slices.Concat(c.set, c.add, c.append) {
		names = append(names, t.name)
	}
	return names
}

// Dropped returns the names of the fields that a client cannot send to the service, not even in a trailer.
func (c *FieldChanges) Dropped() []string {
	names := slices.Clone(c.remove)
	for _, r := range c.rename {
		names = append(names, r.from)
		if r.reserved {
			names = append(names, r.to)
		}
	}
	for _, t := range c.set {
		names = append(names, t.name)
	}
	return names
}
