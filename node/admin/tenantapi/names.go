package tenantapi

import (
	"strings"

	"sluice/node/admin/api"
)

// Names has the names of tenants by their ids.
type Names struct {
	Names map[string]string `json:"names"`
}

// getNames reads only the memory of this node, so it also works while the database is down.
func (g *Group) getNames(c *api.Call) error {
	names := map[string]string{}
	for id := range strings.FieldsSeq(c.Query("ids")) {
		if name := g.NameOf(id); name != "" {
			names[id] = name
		}
	}
	return c.OK(Names{names})
}
