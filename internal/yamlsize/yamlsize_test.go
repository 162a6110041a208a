package yamlsize

import (
	"math/rand/v2"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/testkit/race"
)

func count(n *yaml.Node) int {
	sum := 1
	for _, child := range n.Content {
		sum += count(child)
	}
	return sum
}

func TestNoTreeIsLargerThanTheEstimate(t *testing.T) {
	race.Skip(t)
	pieces := []string{"a", "a", `"a"`, ":", ": ", ",", "- ", "-", "? ", "?", "[", "]", "{", "}", "\n", " ", "&x ", "*x", "\u0085"}
	random := rand.New(rand.NewPCG(1, 2))
	parsed := 0
	for range 20_000 {
		var unit strings.Builder
		for range 1 + random.IntN(5) {
			unit.WriteString(pieces[random.IntN(len(pieces))])
		}
		around := [][2]string{{}, {"[&x a,", "]"}, {"{", "}"}}[random.IntN(3)]
		text := []byte(around[0] + strings.Repeat(unit.String(), 10) + around[1])
		var document yaml.Node
		if yaml.Unmarshal(text, &document) != nil {
			continue
		}
		parsed++
		if got, real := Nodes(text), count(&document)-2; got < real {
			t.Fatalf("%q has %d nodes below its root, and the estimate is %d", text, real, got)
		}
	}
	if parsed < 2000 {
		t.Errorf("only %d texts are YAML", parsed)
	}
}
