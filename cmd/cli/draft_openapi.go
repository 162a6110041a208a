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
	"strings"
	"time"

	"github.com/spf13/cobra"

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
	served := strings.HasPrefix(from, "http://") || strings.HasPrefix(from, "https://")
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
	var healthChecks []string
	if served {
		healthChecks = findHealthChecks(cmd.Context(), from)
	}
	d, notes, err := openapi.Read(from, text, healthChecks)
	if err != nil {
		return err
	}
	d.Title = []string{"The routes of " + from + "."}
	if !f.forService() {
		d.Title[0] += " Change this file, and start the gateway with: sluice serve"
	}
	if err := f.draft(cmd, d, compile); err != nil {
		return err
	}
	for _, note := range notes {
		fmt.Fprintln(cmd.ErrOrStderr(), noControls(note))
	}
	return nil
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
		source, err = openDocument(from)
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

// isUnreachable reports whether an error of fetchDocument says that the service did not respond at all.
func isUnreachable(err error) bool {
	_, failed := errors.AsType[*url.Error](err)
	return failed
}

func openDocument(path string) (io.ReadCloser, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no file %s; a URL begins with http:// or https://", path)
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}
