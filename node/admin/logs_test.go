package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/node/admin/api"
)

// logFile returns the file of a log. There is an access log and a payload log, but no security log.
func logFile(log string) string {
	if log == "security" {
		return ""
	}
	return filepath.Join("testdata/logs", log+".log")
}

func TestLogsAreSearched(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct {
		who, query string
		status     int
		want       string // the request ids, or a part of the refusal
	}{
		{"viewer", "access", 200, "three two one"},
		{"viewer", "access?tenant=acme", 200, "three one"},
		{"viewer", "access?tenant=" + url.QueryEscape(`we "quote"`), 200, "two"},
		{"viewer", "access?status=5xx", 200, "two"},
		{"viewer", "access?status=" + url.QueryEscape(">=400") + "&limit=1", 200, "three"},
		{"viewer", "access?request_id=one", 200, "one"},
		{"viewer", "access?slower_than=500ms", 200, "two"},
		{"viewer", "access?since=2026-11-25T08:00:01Z&until=2026-11-25T08:00:02Z", 200, "two"},
		{"viewer", "access?since=1s", 200, ""},
		{"viewer", "access?grep=" + url.QueryEscape(`"t(wo|hree)"`), 200, "three two"},
		{"viewer", "access?scope=cluster&tenant=acme&limit=1", 200, "three"},
		{"viewer", "access?scope=galaxy", 422, `"parameter":"scope"`},
		{"viewer", "access?scope=cluster&after=1:1", 422, `"parameter":"after"`},
		{"viewer", "payload?scope=cluster", 403, "operator"},
		{"viewer", "access?status=odd", 422, `"parameter":"status"`},
		{"viewer", "access?grep=(", 422, `"parameter":"grep"`},
		{"viewer", "access?after=x", 422, `"parameter":"after"`},
		{"viewer", "access?since=never&until=now&slower_than=x&limit=0", 422, `"parameter":"slower_than"`},
		{"viewer", "access?after=1:1", 410, "removed by age"},
		{"viewer", "moon", 404, "no log"},
		{"viewer", "security", 409, "logs.security.file"},
		{"viewer", "payload", 403, "operator"},
		{"operator", "payload", 200, "one"},
		{"viewer", "payload/follow", 403, "operator"},
		{"viewer", "security/follow", 409, "logs.security.file"},
	} {
		w := ask(t, s, http.MethodGet, "/api/v1/logs/"+c.query, "Bearer oidc-"+c.who)
		if w.Code != c.status {
			t.Errorf("%s: %d, want %d: %s", c.query, w.Code, c.status, w.Body)
			continue
		}
		if c.status != 200 {
			if !strings.Contains(w.Body.String(), c.want) {
				t.Errorf("%s: %s lacks %s", c.query, w.Body, c.want)
			}
			continue
		}
		if ids := strings.Join(idsOf(t, w.Body.Bytes()), " "); ids != c.want {
			t.Errorf("%s: found %q, want %q", c.query, ids, c.want)
		}
	}
}

func idsOf(t *testing.T, body []byte) (ids []string) {
	t.Helper()
	var page struct {
		Items []struct {
			ID string `json:"request_id"`
		}
	}
	if err := json.Unmarshal(body, &page); err != nil {
		t.Fatal(err)
	}
	for _, l := range page.Items {
		ids = append(ids, l.ID)
	}
	return ids
}

func TestPagesOfALogHaveEveryLineOnce(t *testing.T) {
	s, _ := newServer(t, new(bool))
	var ids []string
	for after := ""; ; {
		w := ask(t, s, http.MethodGet, "/api/v1/logs/access?limit=2&after="+after, "Bearer oidc-viewer")
		var page struct{ Next string }
		if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, idsOf(t, w.Body.Bytes())...)
		if after = page.Next; after == "" {
			break
		}
	}
	if !slices.Equal(ids, []string{"three", "two", "one"}) {
		t.Errorf("the pages have %q", ids)
	}
}

// TestALogIsFollowedUntilTheServerStops reads existing and new lines, and checks that the server ends the
// stream, not the client.
func TestALogIsFollowedUntilTheServerStops(t *testing.T) {
	s, _ := newServer(t, new(bool))
	dir := t.TempDir()
	s.logs.File = func(string) string { return filepath.Join(dir, "access.log") }
	add := func(line string) {
		f, err := os.OpenFile(filepath.Join(dir, "access.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteString(line + "\n"); err != nil {
			t.Fatal(err)
		}
	}
	add(`{"request_id":"old","tenant":"acme"}`)
	web := httptest.NewServer(s)
	defer web.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, web.URL+"/api/v1/logs/access/follow?limit=1&tenant=acme", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer oidc-viewer")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	contract.Lock()
	err = contract.Check(http.MethodGet, "/api/v1/logs/access/follow", resp.StatusCode, resp.Header.Get("Content-Type"), nil)
	contract.Unlock()
	if err != nil {
		t.Error(err)
	}
	lines := bufio.NewScanner(resp.Body)
	next := func(want string) {
		t.Helper()
		for lines.Scan() {
			if lines.Text() == "" {
				continue // a heartbeat
			}
			if !strings.Contains(lines.Text(), want) {
				t.Errorf("%s, want %s", lines.Text(), want)
			}
			return
		}
		t.Fatalf("the stream ended before %s: %v", want, lines.Err())
	}
	next("old")
	add(`{"request_id":"other","tenant":"globex"}`)
	add(`{"request_id":"new","tenant":"acme"}`)
	next("new")
	s.EndStreams()
	for lines.Scan() {
	}
	if err := lines.Err(); err != nil {
		t.Errorf("the stream was broken off rather than ended: %v", err)
	}
}

// leavingOperators is an identity provider whose tokens all expire at once.
type leavingOperators struct {
	fakeOperators
	gone atomic.Bool
}

func (l *leavingOperators) Operator(ctx context.Context, token string) (api.Operator, error) {
	if l.gone.Load() {
		return l.fakeOperators.Operator(ctx, "stale")
	}
	return l.fakeOperators.Operator(ctx, token)
}

func TestALogIsFollowedAsLongAsItsOperatorMayLogIn(t *testing.T) {
	long.Test(t)
	s, _ := newServer(t, new(bool))
	provider := new(leavingOperators)
	s.deps.Operators = provider
	web := httptest.NewServer(s)
	defer web.Close()
	follow := func(token string) *http.Response {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, web.URL+"/api/v1/logs/access/follow", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", token, resp.Status)
		}
		return resp
	}
	expires, stays := follow("oidc-viewer"), follow(token)
	defer expires.Body.Close()
	defer stays.Body.Close()
	provider.gone.Store(true)
	if _, err := io.Copy(io.Discard, expires.Body); err != nil {
		t.Errorf("the stream was broken off rather than ended: %v", err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		io.Copy(io.Discard, stays.Body)
	}()
	select {
	case <-ended:
		t.Error("the stream of an operator who may still log in has ended, too")
	default:
	}
	s.EndStreams()
	<-ended
}
