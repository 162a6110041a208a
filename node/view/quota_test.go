package view

import (
	"slices"
	"testing"

	"sluice/node/admin/usageapi"
)

func TestARestartedNodeHasOneEntry(t *testing.T) {
	got := byNode([]usageapi.NodeUsage{{Node: "gw-2", Used: 5}, {Node: "gw-1", Used: 1000}, {Node: "gw-1", Held: 3}, {Node: "gw-1", Used: 2, Held: 1}})
	if want := []usageapi.NodeUsage{{Node: "gw-1", Used: 1002, Held: 4}, {Node: "gw-2", Used: 5}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if none := byNode([]usageapi.NodeUsage{}); none == nil {
		t.Error("no entries become null in JSON")
	}
}
