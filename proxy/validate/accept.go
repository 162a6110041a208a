package validate

import (
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"sluice/conf"
	"sluice/proxy/body"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
)

// Accept limits the form of requests on one route. A bound of zero means no bound.
type Accept struct {
	types     header.MediaTypes // nil: any
	url       int
	header    int
	arguments int
	depth     int
	utf8      bool
}

// CompileAccept returns nil if a route accepts anything.
func CompileAccept(c *conf.Accept) *Accept {
	if c == nil {
		return nil
	}
	return &Accept{
		types: header.NewMediaTypes(c.ContentTypes), url: int(c.URL), header: int(c.Header),
		arguments: c.Arguments, depth: c.Depth, utf8: c.Encoding != "any",
	}
}

// Rejections of requests whose form the route does not accept.
var (
	longTarget  = reject.New(reject.TargetTooLong)
	wrongType   = reject.New(reject.MediaType)
	largeHeader = &reject.Rejection{
		Code: reject.HeaderTooLarge, Detail: "The header fields are larger than this route accepts.",
	}
	manyArguments = badRequest("The query has more arguments than this route accepts.")
	wrongEncoding = badRequest("The query is not UTF-8, or has a malformed escape or a control character.")
	notText       = badRequest("The body is not UTF-8.")
	tooDeep       = badRequest("The body is nested deeper than this route accepts.")
)

func badRequest(detail string) *reject.Rejection {
	return &reject.Rejection{Code: reject.BadRequest, Detail: detail}
}

// CheckHead checks everything but the body.
func (a *Accept) CheckHead(r *http.Request) *reject.Rejection {
	switch {
	case a.url > 0 && len(r.RequestURI) > a.url:
		return longTarget
	case a.header > 0 && header.Size(r.Header) > a.header:
		return largeHeader
	case a.types != nil && body.Exists(r) && !a.types.Has(header.MediaType(r.Header)):
		return wrongType
	case r.URL.RawQuery == "":
		return nil
	case a.arguments > 0 && strings.Count(r.URL.RawQuery, "&")+1 > a.arguments:
		return manyArguments
	case a.utf8 && !saneQuery(r.URL.RawQuery):
		return wrongEncoding
	}
	return nil
}

// checkBody checks a JSON body.
func (a *Accept) checkBody(text []byte) *reject.Rejection {
	switch {
	case a.utf8 && !utf8.Valid(text):
		return notText
	case a.depth > 0 && depthOf(text) > a.depth:
		return tooDeep
	}
	return nil
}

// readsBody reports whether a body of this type must be read to be checked.
func (a *Accept) readsBody(media string) bool {
	return a.LimitsBodies() && header.IsJSON(media)
}

// LimitsBodies reports whether there is a rule about the content of bodies. a may be nil.
func (a *Accept) LimitsBodies() bool { return a != nil && (a.depth > 0 || a.utf8) }

// saneQuery reports whether every parser reads a query alike: it has well-formed escapes of UTF-8 and no control
// characters.
func saneQuery(query string) bool {
	plain := true
	for i := range len(query) {
		if c := query[i]; c == '%' || c < 0x20 || c >= 0x7f {
			plain = false
			break
		}
	}
	if plain {
		return true
	}
	text, err := url.PathUnescape(query)
	if err != nil || !utf8.ValidString(text) {
		return false
	}
	return !strings.ContainsFunc(text, func(c rune) bool {
		isControl := c < 0x20 || c == 0x7f
		isSpace := c == '\n' || c == '\r' || c == '\t' // text areas of forms send these
		return isControl && !isSpace
	})
}

// depthOf returns how deep arrays and objects are nested in a JSON text. For other text the result has no meaning.
func depthOf(text []byte) (deepest int) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		}
	}
	return deepest
}
