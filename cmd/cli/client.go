package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/internal/problem"
	adminapi "sluice/node/admin/api"
	"sluice/node/admin/tenantref"
)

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
		line := f.Detail
		if where := memberName(f.Pointer) + f.Parameter; where != "" {
			line = where + ": " + line
		}
		lines = append(lines, line)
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

// lacksDatabase reports whether err is that of a node whose cluster has no database, and so no stored policies.
func lacksDatabase(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && strings.HasPrefix(e.Detail, adminapi.NoDatabase)
}

// memberName converts a JSON pointer to the usual notation, such as limit.requests.
func memberName(pointer string) string {
	pointer = strings.TrimPrefix(pointer, "#")
	names := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
	for i := range names {
		names[i] = adminapi.Unescape(names[i])
	}
	return strings.Join(names, ".")
}

// request returns a request to the API with the operator's token.
func (t *Target) request(ctx context.Context, method, resource string, content io.Reader) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, t.base+resource, content)
	if err != nil {
		return nil, err
	}
	if t.secret != "" { // sluice auth login has none yet
		r.Header.Set("Authorization", "Bearer "+t.secret.Reveal())
	}
	switch {
	case t.onlyReads:
		r.Header.Set("Prefer", tenantref.PreferNames)
	case t.operator.canBeAsked():
		r.Header.Set("Prefer", tenantref.PreferStrict)
	}
	return r, nil
}

// doubtAboutTenant returns why the gateway wants a new id to be confirmed, or "" for any other error.
func doubtAboutTenant(err error) string {
	e, ok := errors.AsType[*apiError](err)
	if !ok {
		return ""
	}
	for _, f := range append([]problem.Fault{{Detail: e.Detail}}, e.Errors...) {
		if doubt, found := strings.CutSuffix(f.Detail, " "+tenantref.CreateHint); found {
			return doubt
		}
	}
	return ""
}

// Call calls the gateway's admin API, with body as JSON unless it is nil. It decodes a successful response into
// result, unless that is nil. Any other response is returned as an *apiError. header has pairs of a name and a value;
// those with an empty value are left out.
func (t *Target) Call(ctx context.Context, method, resource string, body, result any, header ...string) error {
	err := t.callOnce(ctx, method, resource, body, result, header)
	doubt := doubtAboutTenant(err)
	if doubt == "" {
		return err
	}
	if err := t.operator.confirmNewTenants(doubt); err != nil {
		return err
	}
	return t.callOnce(ctx, method, withQuery(resource, "create", "true"), body, result, header)
}

func (t *Target) callOnce(ctx context.Context, method, resource string, body, result any, header []string) error {
	if err := t.connect(); err != nil {
		return err
	}
	if fields, _ := body.(members); method != http.MethodGet && fields["reason"] == nil {
		resource = withQuery(resource, "reason", t.reason)
	}
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		content = bytes.NewReader(text)
		header = append(header, "Content-Type", "application/json")
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(t.timeout, time.Minute))
	defer cancel()
	r, err := t.request(ctx, method, resource, content)
	if err != nil {
		return err
	}
	for pair := range slices.Chunk(header, 2) {
		if pair[1] != "" {
			r.Header.Set(pair[0], pair[1])
		}
	}
	resp, err := t.http.Do(r)
	if err != nil {
		return t.unreachable(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 256<<20))
	if err != nil {
		return fmt.Errorf("read the response of %s: %w", t.base, err)
	}
	if resp.StatusCode >= 300 {
		return t.failure(resp, text, result)
	}
	t.operator.warn(resp.Header[adminapi.WarningHeader]...)
	if notice := resp.Header.Get(adminapi.NoticeHeader); method != http.MethodGet {
		t.notice = notice
		t.changed = t.changed || (!t.onlyReads && !mayEndAccess(resource))
	}
	if result == nil || len(text) == 0 {
		return nil
	}
	if raw, ok := result.(*[]byte); ok {
		*raw = text
		return nil
	}
	if err := json.Unmarshal(text, result); err != nil {
		return fmt.Errorf("the response of %s to %s %s is not that of the admin API (admin.address): %w",
			t.base, method, resource, err)
	}
	return nil
}

// awaitChanges returns when the command's changes are in force on the node that it has called, so that the next line of
// a script can use a new key. Any read waits for that. Its failure is ignored, because the changes are stored.
func (t *Target) awaitChanges(ctx context.Context) {
	if t.changed {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		_ = t.get(ctx, "/api/v1/status", nil)
	}
}

// mayEndAccess reports whether a change of the resource can end the command's own access, so that another call would
// count as a failed sign-in. These changes are in force at once.
func mayEndAccess(resource string) bool {
	return slices.ContainsFunc([]string{"operator-sessions", "sessions:renew-secret", "config:reload"},
		func(path string) bool { return strings.HasPrefix(resource, "/api/v1/"+path) })
}

// unreachable returns the error for a request that got no response.
func (t *Target) unreachable(err error) error {
	cause := errors.Unwrap(err) // without method and URL
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%s: %w; name a PEM file with its CA in --admin-ca or $SLUICE_ADMIN_CA", t.base, cause)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%s: %w", t.base, cause)
	}
	return fmt.Errorf("the gateway does not answer on %s; is it running with this configuration? (%w)", t.base, cause)
}

// failure returns the error for a response that reports no success. A body that is no problem document is decoded into
// result if it fits, because some calls describe their failure in it.
func (t *Target) failure(resp *http.Response, body []byte, result any) error {
	e := &apiError{Status: resp.StatusCode, Title: resp.Status}
	switch {
	case resp.StatusCode == http.StatusUnauthorized && t.signedIn:
		return fmt.Errorf("your session at %s has ended; run sluice auth login, or sluice auth logout to use "+
			"the token of the configuration", t.base)
	case resp.StatusCode == http.StatusUnauthorized:
		_ = json.Unmarshal(body, e) // otherwise the status is reported
		return fmt.Errorf("the gateway on %s rejected the operator's token; "+
			"does it run with another admin.token or data directory? (%v)", t.base, e)
	case resp.Header.Get("Content-Type") == problem.ContentType:
		_ = json.Unmarshal(body, e) // otherwise the status is reported
	case json.Unmarshal(body, result) != nil:
		e.Detail = fmt.Sprintf("the gateway on %s answered %s: %.200s", t.base, resp.Status, body)
	}
	return e
}

func (t *Target) get(ctx context.Context, resource string, result any) error {
	return t.Call(ctx, http.MethodGet, resource, nil, result)
}

// listAll returns the items of all pages of a list. path may have filters.
func listAll[T any](ctx context.Context, t *Target, path string) ([]T, error) {
	all := []T{}
	after := ""
	for {
		var page struct {
			Items []T
			Next  string
		}
		if err := t.get(ctx, withQuery(path, "limit", "1000", "after", after), &page); err != nil {
			return nil, err
		}
		if page.Items == nil { // the API returns an empty list as []
			return nil, fmt.Errorf("%s is not the admin API, which listens on admin.address", t.base)
		}
		all = append(all, page.Items...)
		if page.Next == "" {
			return all, nil
		}
		after = page.Next
	}
}
