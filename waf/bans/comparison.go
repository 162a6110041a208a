package bans

import (
	"bytes"
	"net/netip"
	"strings"
)

// comparison is an entry that no table finds, so that each request is compared with it: one of the kind Path, Agent or
// All.
type comparison struct {
	entry       *Entry
	network     netip.Prefix     // not valid: any address
	names       [numKinds]string // "": any; for Path and Agent, see the patterns
	path, agent glob
	afterAuth   bool // a condition needs the identity or the route
}

func newComparison(e *Entry) comparison {
	c := comparison{entry: e}
	for _, t := range e.Parts() {
		c.names[t.Kind] = t.Value
		switch t.Kind {
		case Address:
			c.network, _ = parseNetwork(t.Value) // it is in its normal form
		case Path:
			c.path = newGlob(Path, t.Value)
		case Agent:
			c.agent = newGlob(Agent, t.Value)
		case Tenant, Subject, Key, Route:
			c.afterAuth = true
		}
	}
	return c
}

func (c comparison) needsGeoIP() bool { return c.names[Country] != "" || c.names[ASN] != "" }

// compare is [refusing] for the entries that match. Each entry is judged at one stage, so that a tarpit delays once.
func (s *Set) compare(id *Identity, afterAuth bool, nowNS int64, tarpit **Entry) *Entry {
	var buffer [1024]byte
	texts := appendLower(append(buffer[:0], id.Path...), id.Agent)
	path, agent := texts[:len(id.Path)], texts[len(id.Path):]
	for i := range s.comparisons {
		c := &s.comparisons[i]
		is := func(k Kind, value string) bool { return c.names[k] == "" || c.names[k] == value }
		if c.afterAuth == afterAuth && c.path.match(path) && c.agent.match(agent) &&
			(!c.network.IsValid() || c.network.Contains(id.Address.Unmap())) &&
			is(Country, id.Country) && is(ASN, id.ASN) &&
			is(Tenant, id.Tenant) && is(Subject, id.Subject) && is(Key, id.Key) && is(Route, id.Route) &&
			c.entry.live(nowNS) && refusing(tarpit, c.entry) != nil {
			return c.entry
		}
	}
	return nil
}

// glob is a pattern in which * stands for any bytes, split at the stars. The zero glob matches everything.
type glob struct {
	parts            [][]byte
	fromStart, toEnd bool // the text must begin with the first part, end with the last
}

func newGlob(k Kind, text string) glob {
	if k == Agent && !strings.Contains(text, "*") {
		text = "*" + text + "*"
	}
	return glob{
		parts:     bytes.FieldsFunc([]byte(text), func(r rune) bool { return r == '*' }),
		fromStart: !strings.HasPrefix(text, "*"), toEnd: !strings.HasSuffix(text, "*"),
	}
}

// match reports whether the pattern matches the whole text. It takes the first match of each part, which
// leaves the most text for the next part, so it needs neither recursion nor backtracking.
func (g *glob) match(text []byte) bool {
	parts := g.parts
	if g.fromStart {
		var ok bool
		if text, ok = bytes.CutPrefix(text, parts[0]); !ok {
			return false
		}
		parts = parts[1:]
		if len(parts) == 0 {
			return !g.toEnd || len(text) == 0
		}
	}
	if g.toEnd && len(parts) > 0 {
		var ok bool
		if text, ok = bytes.CutSuffix(text, parts[len(parts)-1]); !ok {
			return false
		}
		parts = parts[:len(parts)-1]
	}
	for _, p := range parts {
		i := bytes.Index(text, p)
		if i < 0 {
			return false
		}
		text = text[i+len(p):]
	}
	return true
}

// appendLower appends text with its ASCII letters in lower case.
func appendLower(b []byte, text string) []byte {
	for i := range len(text) {
		c := text[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}
