package proxy

import (
	"maps"
	"testing"

	"sluice/conf"
)

func TestAServiceHasTheFirstPlainHostOfItsRoutes(t *testing.T) {
	got := routedHosts([]conf.Route{
		{Service: "a"},
		{Service: "a", Hosts: []string{"*.example", "first.example", "second.example"}},
		{Service: "a", Hosts: []string{"later.example"}},
		{Service: "b", Hosts: []string{"*.example"}},
	})
	if want := map[string]string{"a": "first.example"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
