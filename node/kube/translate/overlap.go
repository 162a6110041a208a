package translate

import (
	"maps"
	"slices"
	"strings"
)

// A client of HTTP/2 reuses a connection for every host that its certificate covers. Where that leads to another
// listener, sluice returns 421, and the specification wants both listeners to have the condition OverlappingTLSConfig.

// findOverlaps notes in the listeners of a port with which other one they overlap. Certificates take precedence.
func (p *port) findOverlaps() {
	if p.protocol != "HTTPS" {
		return
	}
	var listeners []*listener
	for _, host := range slices.Sorted(maps.Keys(p.listeners)) {
		listeners = append(listeners, p.listeners[host])
	}
	noteOverlaps(listeners, "OverlappingCertificates", "a name of its certificates", (*listener).certifiedNames,
		certificatePatterns)
	hostname := func(l *listener) []string { return []string{l.Hostname} }
	noteOverlaps(listeners, "OverlappingHostnames", "its hostname", hostname, coveringHosts)
}

// noteOverlaps notes an overlap in each listener that has none yet, if one of its names covers that of another listener
// or is covered by it. covering returns the patterns that cover a name.
func noteOverlaps(
	listeners []*listener, reason, what string, namesOf func(*listener) []string, covering func(string) []string,
) {
	holders := map[string][]*listener{}
	for _, l := range listeners {
		for _, name := range namesOf(l) {
			holders[name] = append(holders[name], l)
		}
	}
	note := func(l, other *listener) {
		if l.overlap == nil {
			l.overlap = faultf(reason, "%s overlaps with that of the listener %s of %s; "+
				"a request for the one on a connection to the other gets 421", what, other.Name, other.parent.key)
		}
	}
	for _, l := range listeners {
		for _, name := range namesOf(l) {
			for _, pattern := range covering(name) {
				// Several holders of one pattern find each other, so the first is enough.
				i := slices.IndexFunc(holders[pattern], func(other *listener) bool { return other != l })
				if i >= 0 {
					note(l, holders[pattern][i])
					note(holders[pattern][i], l)
				}
			}
		}
	}
}

func (l *listener) certifiedNames() (names []string) {
	for _, c := range l.certificates {
		for _, name := range c.Leaf.DNSNames {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}

// certificatePatterns returns the names by which a certificate covers a name. Its wildcard stands for one label (RFC
// 9525 §6.3).
func certificatePatterns(name string) []string {
	_, parent, _ := strings.Cut(name, ".")
	return []string{name, "*." + parent}
}
