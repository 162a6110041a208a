package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"sluice/cmd/importer/apifile"
	"sluice/internal/callout"
)

// otherDocuments are where services have their OpenAPI document when it is not at usualDocument. The first is that of
// FastAPI's project template.
var otherDocuments = []string{"/api/v1/openapi.json", "/api/openapi.json"}

// findDocument returns the OpenAPI document of a running service, and its URL. When from names only the service, or the
// usual place, it also looks in others. The error is about the first place.
func findDocument(ctx context.Context, from string) (address string, text []byte, err error) {
	at, err := url.Parse(from)
	if err != nil {
		return "", nil, err
	}
	places := []string{from, at.JoinPath(usualDocument).String()}
	searches := at.Path == usualDocument
	if strings.Trim(at.Path, "/") == "" {
		places = places[1:]
		searches = true
	}
	if searches {
		places = places[:1]
		for _, path := range otherDocuments {
			places = append(places, onSameHost(at, path))
		}
	}
	var first error
	for _, address := range places {
		text, err := readDocument(ctx, address, true)
		if err == nil {
			return address, text, nil
		}
		first = cmp.Or(first, err)
		if _, unreachable := errors.AsType[*url.Error](err); unreachable {
			return "", nil, first
		}
	}
	if path := documentOfDocsPage(ctx, at); searches && path != "" {
		address = onSameHost(at, path)
		text, err = readDocument(ctx, address, true)
		return address, text, err
	}
	return "", nil, first
}

// onSameHost returns the URL of a path of the service.
func onSameHost(service *url.URL, path string) string {
	return (&url.URL{Scheme: service.Scheme, User: service.User, Host: service.Host, Path: path}).String()
}

// swaggerDocument matches the path from which a page of Swagger UI loads its document.
var swaggerDocument = regexp.MustCompile(`\burl: *['"](/[\w./-]+)['"]`)

// maxDocsPage limits what is read of that page, in bytes.
const maxDocsPage = 64 << 10

// documentOfDocsPage returns the path of the document that the service's page /docs shows, or "".
func documentOfDocsPage(ctx context.Context, service *url.URL) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	body, err := fetchDocument(ctx, onSameHost(service, "/docs"))
	if err != nil {
		return ""
	}
	defer body.Close()
	page, _ := io.ReadAll(io.LimitReader(body, maxDocsPage)) // a part may have it
	if found := swaggerDocument.FindSubmatch(page); found != nil {
		return string(found[1])
	}
	return ""
}

// findPrefixToStrip returns the prefix that a service expects a proxy to remove, as with uvicorn's --root-path, or "".
// Such a service links to its document with the prefix, but does not serve it there. The document cannot tell: its
// servers are the same if the service does serve its operations below the prefix.
func findPrefixToStrip(ctx context.Context, document string) string {
	at, err := url.Parse(document)
	if err != nil {
		return ""
	}
	link := targetOfRedirect(ctx, onSameHost(at, at.Path+"/"))
	if link == "" {
		link = documentOfDocsPage(ctx, at)
	}
	prefix, isDocument := strings.CutSuffix(link, at.Path)
	if !isDocument || prefix == "" {
		return ""
	}
	if _, err := readDocument(ctx, onSameHost(at, link), true); err == nil {
		return ""
	}
	return strings.TrimRight(prefix, "/")
}

// targetOfRedirect returns the path to which a URL redirects, or "".
func targetOfRedirect(ctx context.Context, address string) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return ""
	}
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(r)
	if err != nil {
		return ""
	}
	resp.Body.Close()
	target, err := resp.Location()
	if err != nil {
		return ""
	}
	return target.Path
}

// usualHealthChecks are paths that services often leave out of their document.
var usualHealthChecks = []string{"/health", "/healthz", "/livez", "/ready", "/readyz"}

// findHealthChecks returns those of usualHealthChecks to which the service responds with 200.
func findHealthChecks(ctx context.Context, document string) (paths []string) {
	service, err := url.Parse(document)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for _, path := range usualHealthChecks {
		if body, err := fetchDocument(ctx, onSameHost(service, path)); err == nil {
			body.Close()
			paths = append(paths, path)
		}
	}
	return paths
}

// probe sends a request as the gateway would: without a proxy, and without following a redirect.
func probe(ctx context.Context, method, address string, timeout time.Duration) apifile.Response {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return apifile.Response{}
	}
	resp, err := callout.NewClient(callout.Options{Direct: true}).Do(r)
	if err != nil {
		return apifile.Response{}
	}
	resp.Body.Close()
	return apifile.Response{Status: resp.StatusCode, ContentType: resp.Header.Get("Content-Type")}
}
