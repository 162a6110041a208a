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
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/problem"
	"sluice/internal/textfile"
)

// Target says which gateway a command calls, and with which token. The default is the gateway that runs on this
// machine with the configuration that [FindConfig] finds.
type Target struct {
	Config       string // path of the gateway's configuration file; Client fills in the default
	admin, token string
	ca           string
}

// AddTarget adds --config, --admin, --admin-ca and --token to cmd and its subcommands.
func AddTarget(cmd *cobra.Command) *Target {
	f := new(Target)
	flags := cmd.PersistentFlags()
	flags.StringVarP(&f.Config, "config", "c", "", "configuration file of the running gateway"+configUsage)
	flags.StringVar(&f.admin, "admin", "",
		"base URL or host:port of the admin listener; default: $SLUICE_ADMIN, then as configured")
	flags.StringVar(&f.ca, "admin-ca", "",
		"PEM file with the authority of the admin listener's certificate; default: $SLUICE_ADMIN_CA, then the system's")
	flags.StringVar(&f.token, "token", "",
		"operator's token, or @FILE with it; default: $SLUICE_ADMIN_TOKEN or its _FILE, then as configured")
	if err := cmd.MarkPersistentFlagFilename("config", "yaml", "yml"); err != nil {
		panic("BUG: " + err.Error())
	}
	return f
}

// Client returns a client for the gateway. It reads the configuration only for settings that the flags do
// not give.
func (t *Target) Client() (*Client, error) {
	c, err := t.client()
	if ca := cmp.Or(t.ca, os.Getenv("SLUICE_ADMIN_CA")); err == nil && ca != "" {
		err = c.trust(ca)
	}
	return c, err
}

func (t *Target) client() (*Client, error) {
	token, err := t.givenToken()
	if err != nil {
		return nil, err
	}
	if t.Config == "" { // who names a configuration means its gateway
		t.admin = cmp.Or(t.admin, os.Getenv("SLUICE_ADMIN"))
	}
	if t.admin != "" && token != "" {
		t.Config = FindConfigQuietly(t.Config) // not needed here; sluice reload quotes it
		return NewClient(t.admin, token)
	}
	t.Config = FindConfig(t.Config)
	if !exists(t.Config) {
		return nil, fmt.Errorf("%s does not exist; use --config for the gateway's configuration file, or from another machine "+
			"--admin and --token, or $SLUICE_ADMIN and $SLUICE_ADMIN_TOKEN", t.Config)
	}
	var needed []string
	if t.admin == "" {
		needed = append(needed, "admin.address")
	}
	if token == "" {
		needed = append(needed, "admin.token", "node.data_dir")
	}
	doc, err := LoadSettings(t.Config, needed...)
	if err != nil {
		if errors.Is(err, ErrReported) {
			fmt.Fprintln(os.Stderr, "With --admin and --token the file is not needed.")
		}
		return nil, err
	}
	if token == "" {
		if token, err = ReadToken(doc); err != nil {
			return nil, err
		}
		if token == "" {
			return nil, fmt.Errorf("no operator token: admin.token is not set, and the gateway has not made one in %s", TokenFile(doc))
		}
	}
	return NewClient(cmp.Or(t.admin, adminURL(&doc.Admin)), token)
}

func (t *Target) givenToken() (conf.Secret, error) {
	path, inFile := strings.CutPrefix(t.token, "@")
	if !inFile {
		token := cmp.Or(t.token, os.Getenv("SLUICE_ADMIN_TOKEN"))
		if path = os.Getenv("SLUICE_ADMIN_TOKEN_FILE"); token != "" || path == "" {
			return conf.Secret(strings.TrimRight(token, "\r\n")), nil
		}
	}
	token, err := textfile.Value(path)
	switch {
	case err != nil:
		return "", fmt.Errorf("read the operator's token: %w", err)
	case token == "" || strings.ContainsFunc(token, unicode.IsControl):
		return "", fmt.Errorf("%s is empty or has several lines; it must have the operator's token and nothing else",
			path)
	}
	return conf.Secret(token), nil
}

// ReadToken returns the operator's token: the configured one, or the one that the gateway has created. It
// returns "" when there is none yet.
func ReadToken(doc *conf.Document) (conf.Secret, error) {
	if doc.Admin.Token != "" {
		return doc.Admin.Token, nil
	}
	token, err := textfile.Value(TokenFile(doc))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read operator token: %w", err)
	}
	if len(token) < minToken {
		return "", nil
	}
	return conf.Secret(token), nil
}

// minToken is the length of the shortest token that is used. A shorter one is left from an interrupted write.
const minToken = 20

// TokenFile returns the path of the file in which the gateway keeps the token that it has created.
func TokenFile(doc *conf.Document) string { return filepath.Join(doc.Node.DataDir, "admin.token") }

// dialAddress converts an address to listen on into one to connect to.
func dialAddress(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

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
		return nil, usageError{fmt.Errorf("%q is not the address of an admin listener, such as 127.0.0.1:9090", address)}
	}
	return &Client{base, token, http.DefaultClient, time.Minute}, nil
}

// apiError is a response that reports no success.
type apiError struct {
	Status int
	Title  string
	Detail string
	Errors []struct{ Pointer, Parameter, Detail string }
}

// Error returns one line, or for several faults one line for each.
func (e *apiError) Error() string {
	if len(e.Errors) == 0 {
		return cmp.Or(e.Detail, e.Title)
	}
	var b strings.Builder
	if len(e.Errors) > 1 {
		fmt.Fprintf(&b, "%d problems:", len(e.Errors))
	}
	for _, f := range e.Errors {
		if len(e.Errors) > 1 {
			b.WriteString("\n  ")
		}
		if at := memberName(f.Pointer) + f.Parameter; at != "" {
			b.WriteString(at + ": ")
		}
		b.WriteString(f.Detail)
	}
	return b.String()
}

// memberName converts a JSON pointer to the usual notation, such as limit.requests.
func memberName(pointer string) string {
	names := strings.Split(strings.TrimPrefix(strings.TrimPrefix(pointer, "#"), "/"), "/")
	for i := range names {
		names[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(names[i])
	}
	return strings.Join(names, ".")
}

// callOption changes a request before it is sent.
type callOption func(*http.Request)

// ifMatch makes the request fail when the object has another revision than etag.
func ifMatch(etag string) callOption {
	return func(r *http.Request) {
		if etag != "" {
			r.Header.Set("If-Match", etag)
		}
	}
}

// Call sends a request, with body as JSON unless it is nil. It decodes a successful response into answer,
// unless that is nil. Any other response is returned as an *apiError.
func (c *Client) Call(ctx context.Context, method, resource string, body, answer any, options ...callOption) (http.Header, error) {
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(text)
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, c.base+resource, content)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+c.token.Reveal())
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	for _, o := range options {
		o(r)
	}
	resp, err := c.http.Do(r)
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return nil, fmt.Errorf("%s: %w; name a PEM file with its authority in --admin-ca or $SLUICE_ADMIN_CA", c.base, unknown)
	}
	if err != nil {
		return nil, fmt.Errorf("the gateway does not answer on %s; is it running with this configuration? (%w)", c.base, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 256<<20))
	if err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w", c.base, err)
	}
	switch {
	case resp.StatusCode == http.StatusUnauthorized:
		e := apiError{Title: resp.Status}
		_ = json.Unmarshal(text, &e) // otherwise the status is reported
		return resp.Header, fmt.Errorf("the gateway on %s refused the operator's token; does it run with another admin.token or data directory? (%v)", c.base, &e)
	case resp.StatusCode >= 300:
		e := &apiError{Status: resp.StatusCode, Title: resp.Status}
		if resp.Header.Get("Content-Type") == problem.ContentType {
			_ = json.Unmarshal(text, e) // otherwise the status is reported
		} else if json.Unmarshal(text, answer) != nil {
			e.Detail = fmt.Sprintf("the gateway on %s answered %s: %.200s", c.base, resp.Status, text)
		}
		return resp.Header, e
	case answer == nil || len(text) == 0:
		return resp.Header, nil
	}
	if raw, ok := answer.(*[]byte); ok {
		*raw = text
		return resp.Header, nil
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return resp.Header, fmt.Errorf("%s %s: the gateway's response cannot be decoded: %w", method, resource, err)
	}
	return resp.Header, nil
}

// listAll returns the items of all pages of a list. query has filters and the order.
func listAll[T any](ctx context.Context, c *Client, resource string, query url.Values) ([]T, error) {
	all := []T{}
	for after := ""; ; {
		q := url.Values{"limit": {"1000"}}
		for name, values := range query {
			q[name] = values
		}
		if after != "" {
			q.Set("after", after)
		}
		var page struct {
			Items []T    `json:"items"`
			Next  string `json:"next"`
		}
		switch _, err := c.Call(ctx, http.MethodGet, resource+"?"+q.Encode(), nil, &page); {
		case err != nil:
			return nil, err
		case page.Items == nil: // the API returns an empty list as []
			return nil, fmt.Errorf("%s is not the admin API, which listens on admin.address", c.base)
		}
		all = append(all, page.Items...)
		if after = page.Next; after == "" {
			return all, nil
		}
	}
}
