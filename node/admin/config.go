package admin

import (
	"net/http"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
)

// Reloaded is the outcome of applying the configuration on disk.
type Reloaded struct {
	Hash     string        `json:"hash"`     // of the current configuration
	Changed  bool          `json:"changed"`  // false: the file is the same as the current configuration
	Problems conf.Problems `json:"problems"` // warnings when it was applied, also errors when it was refused
	// NeedsUpgrade has the settings whose values in the configuration are not those that the process started with,
	// and that it cannot change while it runs.
	NeedsUpgrade []string `json:"needs_upgrade,omitempty"`
	// Replaced means that an upgrade has replaced this process, and nothing was checked.
	Replaced bool `json:"-"`
}

// config responds with the configuration in the form of a file, or as JSON.
func (s *Server) config(c *call) error {
	text := s.deps.Config()
	if part := c.query("part"); part != "" {
		var err error
		if text, err = configPart(text, part); err != nil {
			return err
		}
	}
	switch c.query("format") {
	case "", "yaml":
		return c.text("application/yaml", text)
	case "json":
		var tree map[string]any
		if err := yaml.Unmarshal(text, &tree); err != nil {
			return err
		}
		return c.ok(tree)
	}
	return badParameter("format", "is not yaml or json")
}

func (s *Server) reload(c *call) error {
	outcome, ok := s.deps.Reload(c.r.Context())
	if outcome.Replaced {
		return unavailable("An upgrade has replaced this process. Try again: the new process responds.")
	}
	c.recordChange("config", outcome.Hash, nil, outcome)
	if !ok {
		return c.respond(http.StatusUnprocessableEntity, outcome)
	}
	return c.ok(outcome)
}
