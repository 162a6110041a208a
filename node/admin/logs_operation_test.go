package admin

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/logapi"
)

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
			memoryNode{name: "gw-1", text: log.String()}.node(),
			memoryNode{name: "gw-2", text: log.String()}.node(),
		}
	}
	filter := "operation=" + url.QueryEscape("GET /items/{id}")
	page := get[logapi.Page](t, s, "/api/v1/logs/access?scope=cluster&memory=true&"+filter)
	if len(page.Items) != 4 {
		t.Errorf("lines %s, want two of each node", page.Items)
	}
	for query, want := range map[string]string{filter: "4 []", "by=operation": "8 []", "by=route": "8 []"} {
		counts := get[logapi.Summary](t, s, "/api/v1/requests:count?"+query)
		if got := fmt.Sprint(counts.Total.Requests, counts.Missing); got != want {
			t.Errorf("%s: the requests and the missing nodes are %s, want %s", query, got, want)
		}
	}
	var got []string
	for _, item := range get[logapi.Summary](t, s, "/api/v1/requests:count?by=operation").By["operation"] {
		got = append(got, fmt.Sprint(item.Value, " ", item.Requests))
	}
	if want := []string{"GET /items/{id} 4", "GET /items/{id}/parts 2"}; !slices.Equal(got, want) {
		t.Errorf("operations %q, want %q", got, want)
	}
}
