// Package releases compares what two versions report.
package releases

import (
	"fmt"
	"slices"
	"testing"

	"sluice/internal/testkit"
)

// ReadCollections returns the admin API's answer to GET for each collection.
func ReadCollections(t *testing.T, g *testkit.Gateway, token string, collections ...string) map[string]any {
	t.Helper()
	client, itemsOf := testkit.NewClient(t, g.AdminURL), map[string]any{}
	for _, name := range collections {
		var answer any
		client.Get("/api/v1/"+name, testkit.Bearer(token), testkit.Header("Connection", "close")).Want(200).JSON(&answer)
		itemsOf[name] = answer
	}
	return itemsOf
}

// WantAll fails the test for each value of the earlier version that the later one lacks. Additional values are
// allowed.
func WantAll(t *testing.T, earlier, later map[string]any) {
	t.Helper()
	for name, want := range earlier {
		if lost := Lost(name, want, later[name]); lost != "" {
			t.Errorf("lost: %s", lost)
		}
	}
}

// Lost describes the first member or element of want that got lacks. It returns "" if there is none.
func Lost(at string, want, got any) string {
	switch want := want.(type) {
	case map[string]any:
		got, _ := got.(map[string]any)
		for name, v := range want {
			if name == "hits" || name == "last_used" {
				continue // they change
			}
			if lost := Lost(at+"."+name, v, got[name]); lost != "" {
				return lost
			}
		}
	case []any:
		got, _ := got.([]any)
		for i, v := range want {
			if !slices.ContainsFunc(got, func(g any) bool { return Lost(at, v, g) == "" }) {
				return fmt.Sprintf("%s[%d]: %v", at, i, v)
			}
		}
	default:
		if want != got {
			return fmt.Sprintf("%s: %v, now %v", at, want, got)
		}
	}
	return ""
}
