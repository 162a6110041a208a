package inbound

import (
	"slices"
	"strings"

	"sluice/proxy/router"
)

// Reading is a method and a normalised path as which some services read a request.
type Reading struct{ Method, Path string }

// maxReadings bounds the readings of one request, because an authorizer is asked about each.
const maxReadings = 8

// Readings returns all readings of the request on the route with an index, its own first. ok is false if they are too
// many, or one of them is no valid path.
func (h *Head) Readings(routes *router.Router, index int) (list []Reading, ok bool) {
	method := h.HTTP.Method
	list = []Reading{{method, h.Path}}
	add := func(r Reading) {
		if len(list) <= maxReadings && !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	if strings.ContainsAny(h.Path, "%;") {
		for i := 0; i < len(list); i++ { // also those that this loop adds
			for _, read := range router.Readings(h.AsWritten) {
				add(Reading{method, read(list[i].Path)})
			}
			slash := strings.ReplaceAll(list[i].Path, "%2F", "/")
			if !h.AsWritten && slash != list[i].Path {
				slash, _ = router.Normalize(slash) // for services that do not take a backslash for a slash
				add(Reading{method, slash})
			}
		}
	}
	for _, r := range list { // without those that this loop adds, because a service removes its root once
		if rootless, ok := routes.Rootless(index, r.Path); ok {
			add(Reading{method, rootless})
		}
	}
	paths := len(list)
	for override := range routes.Overrides(method, h.HTTP.Header) {
		for i := range paths {
			add(Reading{override, list[i].Path})
		}
	}
	invalid := slices.ContainsFunc(list, func(r Reading) bool { return r.Path == "" })
	return list, len(list) <= maxReadings && !invalid
}
