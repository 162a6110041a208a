package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/logapi"
)

func logNodes() []logapi.Node { return []logapi.Node{loggedNode("gw-1", logFile("access"))} }

// loggedNode returns a node whose log is in a file. Without a file, the node does not respond.
func loggedNode(name, file string) logapi.Node {
	return logapi.Node{Name: name, Search: func(ctx context.Context, q logapi.Query) (*logapi.Slice, error) {
		if file == "" {
			return nil, errors.New("no answer")
		}
		return logapi.SearchSlice(ctx, logapi.Source{File: file, GeoIP: where}, q)
	}, Tail: func(context.Context, logapi.TailQuery) (*logapi.TailSlice, error) { return new(logapi.TailSlice), nil }}
}

func TestLogsOfAllNodesAreMergedByTimeInPages(t *testing.T) {
	dir, start := t.TempDir(), time.Date(2026, 12, 20, 8, 0, 0, 0, time.UTC)
	const lines = 3000 // more than a node returns at once
	logs := make([]strings.Builder, 3)
	var want []string
	for i := range lines {
		of := i * i % 7 % 3 // unevenly distributed
		at := start.Add(time.Duration(i) * time.Second).Format("2006-01-02T15:04:05.000Z")
		fmt.Fprintf(&logs[of], `{"time":"%s","request_id":"r-%d","path":"%s"}`+"\n", at, i, strings.Repeat("x", 300))
		want = append(want, fmt.Sprint("r-", i))
	}
	slices.Reverse(want)
	nodes := []logapi.Node{loggedNode("gone", "")}
	for i := range logs {
		file := filepath.Join(dir, fmt.Sprint("gw-", i))
		if err := os.WriteFile(file, []byte(logs[i].String()), 0o600); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, loggedNode(fmt.Sprint("gw-", i), file))
	}
	q := logapi.Query{Log: "access", Conditions: url.Values{"limit": {"700"}}}
	var got []string
	after := ""
	for pages := 0; ; pages++ {
		page, err := logapi.SearchNodes(t.Context(), nodes, q, 700, after)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(page.Missing, []string{"gone"}) || (pages == 0 && len(page.Nodes) != 3) {
			t.Errorf("nodes %v, missing %v", page.Nodes, page.Missing)
		}
		for _, item := range page.Items {
			var line struct {
				ID string `json:"request_id"`
			}
			if err := json.Unmarshal(item, &line); err != nil {
				t.Fatal(err)
			}
			got = append(got, line.ID)
		}
		if after = page.Next; after == "" {
			break
		}
		if pages > lines/700+1 {
			t.Fatal("the pages have no end")
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%d lines, want %d; or not in their order: %.200v", len(got), len(want), got)
	}
	if _, err := logapi.SearchNodes(t.Context(), nodes, q, 1, "1:2"); err == nil {
		t.Error("the cursor of a single node's page is accepted")
	}
}

// A ban is made, lifted and made again, and an exception is made for its target. Three nodes log each of these.
func TestABansEventsAreListedOnceForAllNodes(t *testing.T) {
	events := []string{`ban_made","action":"block`, `ban_over","action":"block`, `ban_made","action":"block`, `ban_made","action":"allow`}
	var nodes []logapi.Node
	for n := range 3 {
		var text string
		for i, e := range events {
			text += fmt.Sprintf(`{"time":"2026-12-20T08:00:0%d.00%dZ","kind":"%s","target":"192.0.2.1"}`+"\n", i, n, e)
		}
		file := filepath.Join(t.TempDir(), "security.log")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, loggedNode(fmt.Sprint("gw-", n), file))
	}
	s, _ := newServer(t, new(bool))
	s.logNodes = func() []logapi.Node { return nodes }
	for query, want := range map[string]int{"": 12, "&copies=false": 4, "&copies=false&limit=1": 4, "&copies=false&limit=3": 4} {
		path := "/api/v1/logs/security?scope=cluster" + query
		page := get[logapi.Page](t, s, path)
		got := len(page.Items)
		for page.Next != "" {
			page = get[logapi.Page](t, s, path+"&after="+page.Next)
			got += len(page.Items)
		}
		if got != want {
			t.Errorf("%s has %d lines, want %d", path, got, want)
		}
	}
}
