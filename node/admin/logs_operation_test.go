package admin

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/logapi"
)

// withoutOperations returns a node that ignores operations in a query, as 0.8.0 does.
func withoutOperations(n logapi.Node) logapi.Node {
	return logapi.Node{Name: n.Name, Search: func(ctx context.Context, q logapi.Query) (*logapi.Slice, error) {
		q.Conditions = maps.Clone(q.Conditions)
		q.Conditions.Del("operation")
		slice, err := n.Search(ctx, q)
		if err == nil && slice.Counts != nil {
			slice.Counts.KnowsOperations = false
			delete(slice.Counts.By, "operation")
		}
		return slice, err
	}}
}

func TestRequestsAreSelectedAndCountedByOperation(t *testing.T) {
	var log strings.Builder
	for _, fields := range []string{
		`,"operation":"GET /items/{id}"`, `,"operation":"GET /items/{id}"`, `,"operation":"GET /items/{id}/parts"`,
		`,"user_agent":"\"operation\":\"GET /items/{id}"`,
	} {
		log.WriteString(accessLine(time.Minute, "192.0.2.1", 200, fields))
	}
	s, _ := newServer(t, new(bool))
	s.logNodes = func() []logapi.Node {
		return []logapi.Node{
			memoryNode{name: "new", text: log.String()}.node(),
			withoutOperations(memoryNode{name: "old", text: log.String()}.node()),
		}
	}
	filter := "operation=" + url.QueryEscape("GET /items/{id}")
	page := get[logapi.Page](t, s, "/api/v1/logs/access?scope=cluster&memory=true&"+filter)
	if len(page.Items) != 4 {
		t.Errorf("lines %s, want two of each node", page.Items)
	}
	for query, want := range map[string]string{filter: "2 [old]", "by=operation": "4 [old]", "by=route": "8 []"} {
		counts := get[logapi.Summary](t, s, "/api/v1/requests:count?"+query)
		if got := fmt.Sprint(counts.Total.Requests, counts.Missing); got != want {
			t.Errorf("%s: the requests and the missing nodes are %s, want %s", query, got, want)
		}
	}
	var got []string
	for _, item := range get[logapi.Summary](t, s, "/api/v1/requests:count?by=operation").By["operation"] {
		got = append(got, fmt.Sprint(item.Value, " ", item.Requests))
	}
	if want := []string{"GET /items/{id} 2", "GET /items/{id}/parts 1"}; !slices.Equal(got, want) {
		t.Errorf("operations %q, want %q", got, want)
	}
}
