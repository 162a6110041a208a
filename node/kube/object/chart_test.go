package object

import (
	"os"
	"regexp"
	"testing"
)

// A kind that the chart's ClusterRole does not name could not be listed, and its status could not be written.
func TestTheChartGrantsAccessToEveryKind(t *testing.T) {
	rules, err := os.ReadFile("../../../deploy/helm/sluice/templates/gatewayapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range Kinds {
		resources := []string{k.resource}
		if _, isPolicy := k.New().(Policy); isPolicy {
			resources = append(resources, k.resource+"/status")
		}
		for _, resource := range resources {
			if !regexp.MustCompile(`[\[ ]` + resource + `[\],\n]`).Match(rules) {
				t.Errorf("the ClusterRole has no rule for %s", resource)
			}
		}
	}
}
