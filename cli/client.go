package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/admin"
	"sluice/conf"
	"sluice/internal/problem"
)

// Client calls the admin API of one gateway.
type Client struct {
	base    string // without a trailing slash
	token   conf.Secret
	http    *http.Client
	timeout time.Duration // of one call
}

// NewClient returns a client for the gateway whose admin listener has the address, a URL or host:port.
func NewClient(address string, token conf.Secret) (*Client, error) {
	// People copy the address from the browser or from a call of the API.
	base := strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(address, "/"), "/api/v1"), "/ui")
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	u, err := url.Parse(base)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, Usagef("%q is not the address of an admin listener, such as 127.0.0.1:9090", address)
	}
	return &Client{base, token, http.DefaultClient, time.Minute}, nil
}

// apiError is a response that reports no success.
type apiError struct {
	Status int
	Title  string
	Detail string
	Errors []problem.Fault
}

// Error returns one line, or for several faults one line for each.
func (e *apiError) Error() string {
	if len(e.Errors) == 0 {
		return cmp.Or(e.Detail, e.Title)
	}
	var lines []string
	if len(e.Errors) > 1 {
		lines = append(lines, fmt.Sprintf("%d problems:", len(e.Errors)))
	}
	for _, f := range e.Errors {
		lines = append(lines, strings.TrimPrefix(memberName(f.Pointer)+f.Parameter+": ", ": ")+f.Detail)
	}
	return strings.Join(lines, "\n  ")
}

// statusOf returns the status of a response that reports no success, and 0 for any other error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e.Status
	}
	return 0
}

// memberName converts a JSON pointer to the usual notation, such as limit.requests.
func memberName(pointer string) string {
	names := strings.Split(strings.TrimPrefix(strings.TrimPrefix(pointer, "#"), "/"), "/")
	for i := range names {
		names[i] = admin.Unescape(names[i])
	}
	return strings.Join(names, ".")
}

// call is [Target.Call] for this client.
func (c *Client) call(ctx context.Context, method, resource string, body, answer any, header ...string) error {
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		content = bytes.NewReader(text)
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, c.base+resource, content)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+c.token.Reveal())
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	for pair := range slices.Chunk(header, 2) {
		if pair[1] != "" {
			r.Header.Set(pair[0], pair[1])
		}
	}
	resp, err := c.http.Do(r)
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%s: %w; name a PEM file with its authority in --admin-ca or $SLUICE_ADMIN_CA", c.base,
			unknown)
	}
	if err != nil {
		return fmt.Errorf("the gateway does not answer on %s; is it running with this configuration? (%w)", c.base,
			errors.Unwrap(err))
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 256<<20))
	if err != nil {
		return fmt.Errorf("read the answer of %s: %w", c.base, err)
	}
	switch {
	case resp.StatusCode == http.StatusUnauthorized:
		e := apiError{Title: resp.Status}
		_ = json.Unmarshal(text, &e) // otherwise the status is reported
		return fmt.Errorf("the gateway on %s refused the operator's token; "+
			"does it run with another admin.token or data directory? (%v)", c.base, &e)
	case resp.StatusCode >= 300:
		e := &apiError{Status: resp.StatusCode, Title: resp.Status}
		if resp.Header.Get("Content-Type") == problem.ContentType {
			_ = json.Unmarshal(text, e) // otherwise the status is reported
		} else if json.Unmarshal(text, answer) != nil {
			e.Detail = fmt.Sprintf("the gateway on %s answered %s: %.200s", c.base, resp.Status, text)
		}
		return e
	case answer == nil || len(text) == 0:
		return nil
	}
	if raw, ok := answer.(*[]byte); ok {
		*raw = text
		return nil
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("%s %s: the gateway's response cannot be decoded: %w", method, resource, err)
	}
	return nil
}

// listAll returns the items of all pages of a list. path may have filters.
func listAll[T any](ctx context.Context, t *Target, path string) ([]T, error) {
	all := []T{}
	for after := ""; ; {
		var page struct {
			Items []T
			Next  string
		}
		switch err := t.get(ctx, withQuery(path, "limit", "1000", "after", after), &page); {
		case err != nil:
			return nil, err
		case page.Items == nil: // the API returns an empty list as []
			return nil, fmt.Errorf("%s is not the admin API, which listens on admin.address", t.connected.base)
		}
		all = append(all, page.Items...)
		if after = page.Next; after == "" {
			return all, nil
		}
	}
}
