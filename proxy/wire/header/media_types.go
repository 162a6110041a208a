package header

import "strings"

// MediaTypes is a set of media types. An entry that ends with a slash stands for all types below it.
type MediaTypes []string

// NewMediaTypes returns the set of types such as application/json or text/*. It is nil for an empty list.
func NewMediaTypes(list []string) (types MediaTypes) {
	for _, t := range list {
		types = append(types, strings.TrimSuffix(strings.ToLower(t), "*"))
	}
	return types
}

// Has reports whether the set has a media type, which is in lower case.
func (m MediaTypes) Has(media string) bool {
	for _, t := range m {
		isWildcard := strings.HasSuffix(t, "/")
		if t == media || (isWildcard && strings.HasPrefix(media, t)) {
			return true
		}
	}
	return false
}
