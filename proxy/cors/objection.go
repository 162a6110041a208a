package cors

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"sluice/internal/humanize"
	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/header"
)

// The bytes of a client's text in an objection. Together with its words, they fit the access log's field.
const (
	maxOriginBytes = 100
	maxNameBytes   = 40
)

// Objection returns why a browser will not send the request that a preflight with the header asked has announced, or "".
// It judges the response as the browser does (Fetch standard, §4.8), whether a service or the gateway has made it. It
// assumes a request without cookies, because a preflight does not tell.
func Objection(status int, h, asked http.Header) string {
	origin := header.Single(asked["Origin"])
	var why string
	switch allowed := header.Single(h["Access-Control-Allow-Origin"]); {
	case allowed != "*" && allowed != origin:
		why = "is not allowed"
	case status/100 != 2:
		why = fmt.Sprint("got the status ", status)
	default:
		why = missingPermission(h, asked)
	}
	if why == "" {
		return ""
	}
	return "CORS preflight rejected: the origin " + visible(origin, maxOriginBytes) + " " + why
}

// missingPermission returns which method or header of the announced request the response does not allow, or "".
func missingPermission(h, asked http.Header) string {
	method := header.Single(asked["Access-Control-Request-Method"])
	if !isSafelisted(method) && !lists(h["Access-Control-Allow-Methods"], method) {
		return "may not use the method " + visible(method, maxNameBytes)
	}
	for _, line := range asked["Access-Control-Request-Headers"] {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			if name != "" && !lists(h["Access-Control-Allow-Headers"], name) {
				return "may not send the header " + visible(name, maxNameBytes)
			}
		}
	}
	return ""
}

// visible returns at most n bytes of a client's text, as one word of ASCII. Browsers send nothing else, and other
// characters could hide or reorder the words around them.
func visible(text string, n int) string {
	quoted := strconv.QuoteToASCII(text[:min(len(text), n+1)])
	return humanize.Shorten(strings.ReplaceAll(quoted[1:len(quoted)-1], " ", `\x20`), n)
}

// isSafelisted reports whether a page may use the method without permission.
func isSafelisted(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodPost
}

func lists(lines []string, name string) bool {
	return h1.HasToken(lines, name) || h1.HasToken(lines, "*")
}
