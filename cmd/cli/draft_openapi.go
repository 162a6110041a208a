package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/openapi"
	"sluice/conf"
	waf "sluice/waf/openapi"
)

const (
	// documentTimeout is how long a service may take to send its OpenAPI document.
	documentTimeout = 30 * time.Second
	// probeTimeout is how long it may take for the requests that look for other things.
	probeTimeout = 10 * time.Second
	// usualDocument is where FastAPI and others serve it.
	usualDocument = "/openapi.json"
)

// fromDocument writes the routes of an OpenAPI document, which is a URL or a file.
func (f *newFile) fromDocument(cmd *cobra.Command, from string, compile func(*conf.Document) conf.Problems) error {
	served := isServed(from)
	var text []byte
	var err error
	if served {
		from, text, err = findDocument(cmd.Context(), from)
	} else {
		text, err = readDocument(cmd.Context(), from, false)
	}
	if err != nil {
		return fmt.Errorf("read the OpenAPI document: %w", err)
	}
	var probed openapi.Probed
	if served {
		probed.HealthChecks = findHealthChecks(cmd.Context(), from)
		probed.Strip = findPrefixToStrip(cmd.Context(), from)
	}
	d, notes, err := openapi.Read(from, text, probed)
	if err != nil {
		return err
	}
	f.locateDocument(cmd.Context(), d.Services[0], from)
	d.Services[0].Heading += " So that a busy tenant delays only itself, add " +
		"capacity: {per_tenant: 30, wait: 1m} with three quarters of the requests that the service handles at once. " +
		queueAdvice
	d.Title = []string{"The routes of " + from + "."}
	if !f.forService() {
		d.Title[0] += " Change this file, and start the gateway with: sluice serve"
	}
	if err := f.draft(cmd, d, compile); err != nil {
		return err
	}
	if err := reportProtection(cmd.ErrOrStderr(), d); err != nil {
		return err
	}
	for _, note := range notes {
		fmt.Fprintln(cmd.ErrOrStderr(), noControls(note))
	}
	fmt.Fprintln(cmd.ErrOrStderr(), f.tokenAdvice())
	return nil
}

// isServed tells a URL from the name of a file.
func isServed(from string) bool {
	return strings.HasPrefix(from, "http://") || strings.HasPrefix(from, "https://")
}

// locateDocument keeps the service's setting openapi only if the gateway will be able to read the document. A file that
// it cannot read would stop its start, and a URL would raise an alert.
func (f *newFile) locateDocument(ctx context.Context, service *draft.Element[conf.Service], from string) {
	o := service.Value.OpenAPI
	var readable bool
	if o.File == "" {
		readable = gatewayCanFetch(ctx, from)
	} else {
		o.File = f.nameOf(from)
		readable = o.File != ""
	}
	if readable {
		service.Heading = "openapi names the endpoints in usage and logs. Invalid requests are reported, and pass."
		return
	}
	service.Value.OpenAPI = nil
	service.Heading = "For usage by endpoint, copy the OpenAPI document beside this file, and add " +
		"openapi: {file: openapi.json, undocumented: pass} here."
}

// gatewayCanFetch reports whether a URL responds without a password, a proxy or a redirect.
func gatewayCanFetch(ctx context.Context, address string) bool {
	at, err := url.Parse(address)
	return err == nil && at.User == nil && probe(ctx, http.MethodGet, address, documentTimeout).Status == http.StatusOK
}

// nameOf returns the name of a file in the configuration, or "" if the gateway may be unable to read it. The system's
// service cannot read the files of users, and a configuration on standard output is for another place.
func (f *newFile) nameOf(file string) string {
	path, _ := filepath.Abs(file) // after an error, no file has that path
	config, _ := filepath.Abs(f.path)
	info, err := os.Lstat(path) // /dev/stdin is a link
	if err != nil || !info.Mode().IsRegular() || f.path == "-" {
		return ""
	}
	if name, err := filepath.Rel(filepath.Dir(config), path); err == nil && filepath.IsLocal(name) {
		return name
	}
	if f.forService() {
		return ""
	}
	return path
}

// readDocument returns the content of a file or, if it is served, of a URL.
func readDocument(ctx context.Context, from string, served bool) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, documentTimeout)
	defer cancel()
	var source io.ReadCloser
	var err error
	if served {
		source, err = fetchDocument(ctx, from)
	} else {
		source, err = os.Open(from)
	}
	if !served && errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no file %s; a URL begins with http:// or https://", from)
	}
	if err != nil {
		return nil, err
	}
	defer source.Close()
	text, err := io.ReadAll(io.LimitReader(source, waf.MaxSize+1)) // its reader refuses a larger one
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("<")) {
		return nil, fmt.Errorf("%s is a page for people; FastAPI has the document at %s", from, usualDocument)
	}
	return text, nil
}

func fetchDocument(ctx context.Context, address string) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%w; start the service first, or name a file", err)
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("%s answered %s; name the URL of the document itself, such as FastAPI's %s",
			address, resp.Status, usualDocument)
	}
	return resp.Body, nil
}
