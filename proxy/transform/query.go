package transform

import (
	"strings"

	"sluice/proxy/router"
)

// query is the query that a service gets, as [Fields]. What is not changed keeps its text and its order.
type query string

func (q *query) Get(name string) (values []string) {
	for pair := range strings.SplitSeq(string(*q), "&") {
		if key, value := parameter(pair); key == name && pair != "" {
			values = append(values, value)
		}
	}
	return values
}

func (q *query) Set(name, value string) {
	others := make([]byte, 0, len(*q))
	for pair := range strings.SplitSeq(string(*q), "&") {
		if key, _ := parameter(pair); key == name {
			continue
		}
		if len(others) > 0 {
			others = append(others, '&')
		}
		others = append(others, pair...)
	}
	*q = query(others)
	if value != "" {
		q.Add(name, value)
	}
}

func (q *query) Add(name, value string) {
	b := []byte(*q)
	if len(b) > 0 {
		b = append(b, '&')
	}
	b = inURL.appendEscaped(b, name)
	b = append(b, '=')
	b = inURL.appendEscaped(b, value)
	*q = query(b)
}

// parameter decodes name and value of a pair in a query. Malformed escapes stay as they are, as in Python and PHP.
func parameter(pair string) (name, value string) {
	name, value, _ = strings.Cut(pair, "=")
	return router.UnescapeQuery(name), router.UnescapeQuery(value)
}

// firstParameter returns the first value of a parameter.
func firstParameter(query, name string) string {
	for pair := range strings.SplitSeq(query, "&") {
		if key, value := parameter(pair); key == name && pair != "" {
			return value
		}
	}
	return ""
}
