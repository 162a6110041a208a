package admin

import (
	_ "embed"
	"maps"
	"slices"
	"sync"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
)

//go:embed self_service.yaml
var selfServiceYAML []byte

// sharedSchemas are the schemas of the admin API that self-service has, too.
var sharedSchemas = []string{"Next", "UsageSums", "Balance"}

// selfServiceAPI returns the OpenAPI document of self-service, which is built at the first call.
var selfServiceAPI = sync.OnceValue(func() *document {
	var tree map[string]any
	must.Do(yaml.Unmarshal(selfServiceYAML, &tree))
	d := &document{tree: tree}
	for _, name := range sharedSchemas {
		d.tree.object("components", "schemas")[name] = openAPI().tree.object("components", "schemas")[name]
	}
	for o := range d.operations {
		o.tree.object("responses")["default"] = map[string]any{"$ref": "#/components/responses/Problem"}
	}
	d.finish()
	return d
})

// SelfServiceDocument returns the OpenAPI 3.1 document of self-service, as JSON.
func SelfServiceDocument() []byte { return slices.Clone(selfServiceAPI().json) }

// serveCustomersDocument responds with the document, whose server is the configured path.
func serveCustomersDocument(c *call) error {
	tree := maps.Clone(selfServiceAPI().tree)
	tree["servers"] = []any{map[string]any{"url": c.customer.Settings.Path}}
	return c.text("application/json", must.JSON(tree))
}
