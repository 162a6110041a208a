package weburl

import (
	"slices"
	"strings"
)

// Way is one way in which some services read a path, and others do not. Its result is a reading of the path.
type Way uint8

const (
	// DecodeSlashes reads %2F as a slash, as WSGI and ASGI require.
	DecodeSlashes Way = iota
	// DecodeSeparators reads %2F and %5C as slashes, as services on Windows do.
	DecodeSeparators
	// DropParameters cuts each segment at its first semicolon, as servlet containers do (RFC 3986 §3.3). An encoded
	// one counts, because a proxy between the gateway and the service may decode it.
	DropParameters
	// DropPlainParameters leaves encoded semicolons, which can then fill a parameter of a route's pattern.
	DropPlainParameters
	// DropControls removes all encoded control characters.
	DropControls
	// DropFinalControls removes those at the end. The others can fill a parameter: a service that trims the path reads
	// /orgs/%0D/billing%0D as /orgs/{org}/billing.
	DropFinalControls
	// DropTabsAndLineEnds removes those that parsers of URLs drop.
	DropTabsAndLineEnds
	// DropFinalLineFeed removes the one that $ overlooks in Python's regular expressions.
	DropFinalLineFeed
)

// ControlWays are the ways in which services drop all or some control characters. Callers must not change it.
var ControlWays = []Way{DropControls, DropFinalControls, DropTabsAndLineEnds}

// ServletWays are the steps of Tomcat, which drops parameters before it decodes anything. It rejects %5C unless it
// takes that for a slash. Callers must not change it.
var ServletWays = []Way{DropPlainParameters, DecodeSeparators}

// Apply returns the reading of a path whose escapes are normalised. It neither merges nor resolves segments.
func (w Way) Apply(path string) string {
	if !w.mayChange(path) {
		return path
	}
	switch w {
	case DecodeSlashes:
		return strings.ReplaceAll(path, "%2F", "/")
	case DecodeSeparators:
		return strings.ReplaceAll(DecodeSlashes.Apply(path), "%5C", "/")
	case DropParameters:
		return withoutParameters(strings.ReplaceAll(path, "%3B", ";"))
	case DropPlainParameters:
		return withoutParameters(path)
	case DropControls:
		return controls.Replace(path)
	case DropFinalControls:
		return withoutFinalControls(path)
	case DropTabsAndLineEnds:
		return tabsAndLineEnds.Replace(path)
	default:
		return strings.TrimSuffix(path, "%0A")
	}
}

// Read returns the normalised reading of a normalised path, or "" if that is no valid path.
func (w Way) Read(path string) string {
	if !w.mayChange(path) {
		return path
	}
	path, _ = NormalizePath(w.Apply(path))
	return path
}

func (w Way) mayChange(path string) bool {
	switch w {
	case DecodeSlashes, DecodeSeparators:
		return strings.IndexByte(path, '%') >= 0
	case DropParameters, DropPlainParameters:
		return HasParameters(path)
	default:
		return HasControls(path)
	}
}

// Enumerator lists the readings of one path. Its caller chooses the ways, their order and the bounds. Each method
// takes the list so far, which begins with the path itself, and appends the readings that are not yet in it. A reading
// that is no valid path is "".
type Enumerator struct {
	KeepsSlashes bool // the service takes %2F and %5C for a part of a segment, so no way decodes them
	Unresolved   bool // the service neither merges nor resolves segments, so readings are not normalised
	MaxPaths     int  // bounds the length of the list; 0: no bound
	MaxBytes     int  // bounds the sum of the lengths of the appended readings; 0: no bound

	bytes    int
	exceeded bool
}

// Exceeded reports whether a reading did not fit the bounds. The enumerator has done no work since then.
func (e *Enumerator) Exceeded() bool { return e.exceeded }

// All appends the readings of all ways, in all their orders, to a list that has only the path itself.
func (e *Enumerator) All(paths []string) []string {
	if !HasOtherReadings(paths[0]) {
		return paths
	}
	paths = e.Once(paths, ControlWays...)
	paths = e.Repeatedly(paths, DecodeSeparators, DropParameters, DropControls, DecodeSlashes)
	return e.InTurn(paths, ServletWays...)
}

// Once reads each path of the list in each of the ways.
func (e *Enumerator) Once(paths []string, ways ...Way) []string {
	for _, path := range paths {
		paths = e.appendReadings(paths, path, ways)
	}
	return paths
}

// Repeatedly is like Once, but also reads the readings, and so finds those of all orders of the ways.
func (e *Enumerator) Repeatedly(paths []string, ways ...Way) []string {
	for i := 0; i < len(paths); i++ {
		paths = e.appendReadings(paths, paths[i], ways)
	}
	return paths
}

// InTurn reads the path itself in the first way, the result in the second, and so on.
func (e *Enumerator) InTurn(paths []string, ways ...Way) []string {
	path := paths[0]
	for _, way := range ways {
		if e.skips(way) {
			continue
		}
		if reading := way.Apply(path); reading != path {
			path = e.resolve(reading)
			paths = e.Add(paths, path)
		}
	}
	return paths
}

func (e *Enumerator) appendReadings(paths []string, path string, ways []Way) []string {
	seen := append(make([]string, 0, 8), path) // several ways often agree, and normalising costs the most
	for _, way := range ways {
		if e.skips(way) {
			continue
		}
		reading := way.Apply(path)
		if slices.Contains(seen, reading) {
			continue
		}
		seen = append(seen, reading)
		paths = e.Add(paths, e.resolve(reading))
	}
	return paths
}

func (e *Enumerator) skips(way Way) bool {
	decodesSlashes := way == DecodeSlashes || way == DecodeSeparators
	return e.exceeded || (decodesSlashes && e.KeepsSlashes)
}

func (e *Enumerator) resolve(reading string) string {
	if !e.Unresolved {
		reading, _ = NormalizePath(reading)
	}
	return reading
}

// Add appends a reading that the caller has found itself.
func (e *Enumerator) Add(paths []string, reading string) []string {
	if e.exceeded || slices.Contains(paths, reading) {
		return paths
	}
	e.bytes += len(reading)
	tooMany := e.MaxPaths > 0 && len(paths) >= e.MaxPaths
	tooLong := e.MaxBytes > 0 && e.bytes > e.MaxBytes
	if tooMany || tooLong {
		e.exceeded = true
		return paths
	}
	return append(paths, reading)
}

// HasOtherReadings reports whether any way changes a normalised path. It is faster than an enumeration that finds none.
func HasOtherReadings(path string) bool {
	if strings.IndexByte(path, ';') >= 0 {
		return true
	}
	for at := 0; ; at++ {
		next := strings.IndexByte(path[at:], '%')
		if next < 0 {
			return false
		}
		at += next
		if c, ok := EscapeAt(path, at); ok && (c == '/' || c == '\\' || c == ';' || isControl(c)) {
			return true
		}
	}
}

// HasParameters reports whether a normalised path has a semicolon, plain or encoded.
func HasParameters(path string) bool {
	if strings.IndexByte(path, ';') >= 0 {
		return true
	}
	return strings.IndexByte(path, '%') >= 0 && strings.Contains(path, "%3B")
}

func withoutParameters(path string) string {
	var out strings.Builder
	for segment := range strings.SplitSeq(path[1:], "/") {
		segment, _, _ = strings.Cut(segment, ";")
		out.WriteString("/" + segment)
	}
	return out.String()
}
