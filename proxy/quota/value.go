package quota

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sluice/internal/fieldname"
	"sluice/internal/weburl"
	"sluice/limiter"
	"sluice/proxy/inbound"
	"sluice/proxy/wire/header"
)

// A limit may count by a header, a cookie or a query parameter. Its client chooses the value, and must not get a second
// count for a value that the service takes for the same.

// valuesOf returns the different values of a request at a place such as cookie:session, each in its plain spelling.
func valuesOf(head *inbound.Head, place string) (values []string) {
	var written []string
	switch kind, name, _ := strings.Cut(place, ":"); kind {
	case "header":
		for field, lines := range head.HTTP.Header {
			if fieldname.Same(field, name) {
				written = append(written, lines...)
			}
		}
		if strings.EqualFold(name, "Host") {
			written = []string{head.Origin.Host}
		}
	case "cookie":
		written = header.At(head.HTTP.Header, place)
	case "query":
		written = weburl.Query(head.HTTP.URL.RawQuery)[name]
	}
	for _, value := range written {
		if plain := plainValue(value); plain != "" && !slices.Contains(values, plain) {
			values = append(values, plain)
		}
		if len(values) > maxValues {
			break
		}
	}
	return values
}

// maxValues is how many different values of one request count. Services take the first or the last.
const maxValues = 2

// escapes matches a percent-encoding, and the escapes that Python reads in a quoted cookie.
var escapes = regexp.MustCompile(`%[[:xdigit:]]{2}|\\[0-3][0-7]{2}|\\`)

// plainValue returns a value without escapes, white space, quotes and padding, and in lower case.
func plainValue(value string) string {
	if strings.ContainsAny(value, `%\`) {
		value = escapes.ReplaceAllStringFunc(value, func(escape string) string {
			if octal, err := strconv.ParseUint(escape[1:], 8, 8); err == nil && escape[0] == '\\' {
				return string(rune(octal))
			}
			decoded, _ := url.PathUnescape(strings.TrimPrefix(escape, `\`)) // the pattern has only valid ones
			return decoded
		})
	}
	value = header.WithoutSpace(strings.ReplaceAll(value, "+", ""))
	parts := strings.Split(strings.ToLower(strings.Trim(value, `"=`)), ",")
	return strings.Join(slices.Compact(parts), ",") // a proxy joins a repeated field with commas
}

// addByRoute adds a limit of the route or of its kind of message. A request with two values counts under both.
func (t *transaction) addByRoute(l *rateLimit, cost price, role role) {
	req := t.request
	var values []string
	if strings.Contains(l.By, ":") {
		values = valuesOf(req.head, l.By)
	}
	const others = 2 // lines that may follow: the limits of the route and of an API key
	hasRoom := len(values) == 1 || len(t.lines)+len(values)+others <= limiter.MaxCharges
	if len(values) == 0 || len(values) > maxValues || !hasRoom {
		t.add(l, cost, role, func(r *limiter.Rule) limiter.Key { return req.routeKey(r, l.By) })
		return
	}
	for _, value := range values {
		key := func(r *limiter.Rule) limiter.Key { return req.limiter.KeyValue(r, req.plan.tenant, value) }
		t.add(l, cost, role, key)
	}
}
