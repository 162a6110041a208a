package configapi

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/node/admin/api"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Status  func() any                             // sent as JSON; must not block
	Config  func() []byte                          // the effective configuration, redacted
	Reload  func(context.Context) (Reloaded, bool) // false: it was rejected, and the old one still applies
	Routing Routing
	Drains  api.Temporary[Drain]
	// EndGeneration tells an old process, which an upgrade has replaced and which is draining, to end its streams now.
	// Each upgrade increments the generation number. It returns false if no process of that generation is draining.
	EndGeneration func(generation int) (Drained, bool, error)
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/status", func(c *api.Call) error { return c.OK(g.Status()) })
	r.Viewer("GET /api/v1/config", g.config)
	r.Operator("POST /api/v1/config:reload", g.reload)
	r.Operator("POST /api/v1/generations/{generation}/drain", g.drainGeneration)
	r.Viewer("GET /api/v1/routes", func(c *api.Call) error { return c.OK(api.List[Route]{Items: g.Routing.Routes()}) })
	r.Viewer("GET /api/v1/routes/match", g.matchRoute)
	r.Viewer("GET /api/v1/services", g.listServices)
	r.Viewer("GET /api/v1/drains", g.listDrains)
	r.Operator("POST /api/v1/drains", api.WithBody(g.startDrain))
	r.Operator("DELETE /api/v1/drains/{id}", g.endDrain)
}

// Reloaded is the outcome of applying the configuration on disk.
type Reloaded struct {
	Hash     string        `json:"hash"`     // of the current configuration
	Changed  bool          `json:"changed"`  // false: the file is the same as the current configuration
	Problems conf.Problems `json:"problems"` // warnings when it was applied, also errors when it was refused
	// NeedsUpgrade lists the settings that have changed since the process started, and that a reload cannot apply. They
	// take effect when a new process starts.
	NeedsUpgrade []string `json:"needs_upgrade,omitempty"`
	// Applied is the change that this reload has made. Without one, it is the last change that the node has applied by
	// itself when the file was saved, unless an earlier reload has reported that. nil: there is neither.
	Applied *Applied `json:"applied,omitempty"`
	// Replaced means that an upgrade has replaced this process, and nothing was checked.
	Replaced bool `json:"-"`
}

// Applied is a change of the configuration.
type Applied struct {
	Time    time.Time     `json:"time"`
	Changes []conf.Change `json:"changes"`
	More    int           `json:"more,omitempty"` // the number of changes that are not listed
}

// config responds with the configuration in the form of a file, or as JSON.
func (g *Group) config(c *api.Call) error {
	text := g.Config()
	if part := c.Query("part"); part != "" {
		var err error
		if text, err = configPart(text, part); err != nil {
			return err
		}
	}
	switch c.Query("format") {
	case "", "yaml":
		return c.Text("application/yaml", text)
	case "json":
		var tree map[string]any
		err := yaml.Unmarshal(text, &tree)
		return c.Result(tree, err)
	}
	return api.BadParameter("format", "is not yaml or json")
}

func (g *Group) reload(c *api.Call) error {
	outcome, ok := g.Reload(c.R.Context())
	if outcome.Replaced {
		return api.Unavailable("An upgrade has replaced this process. Try again: the new process responds.")
	}
	recorded := outcome
	recorded.Applied = nil // the entry of the file has it
	c.RecordChange("config", outcome.Hash, nil, recorded)
	if !ok {
		return c.Respond(http.StatusUnprocessableEntity, outcome)
	}
	return c.OK(outcome)
}

// Drained is a process that was replaced and told to end its streams.
type Drained struct {
	Generation int            `json:"generation"`
	PID        int            `json:"pid"`
	Streams    map[string]int `json:"streams"` // the number that it had, by kind
}

func (g *Group) drainGeneration(c *api.Call) error {
	text := c.Path("generation")
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return api.NotFound("generation", text)
	}
	c.SetSubject("generation", text)
	switch drained, there, err := g.EndGeneration(n); {
	case err != nil:
		return api.Unavailable(err.Error())
	case !there:
		return api.Conflict("No process of generation " + text + " drains: it has ended, or is the one that serves.")
	default:
		c.RecordChange("generation", text, nil, drained)
		return c.Respond(http.StatusAccepted, drained)
	}
}

// IsolatingSecret is the message of the warning about gossip keys with which the node must not be upgraded.
const IsolatingSecret = "with these keys, an upgrade or a restart cuts this node off from the running cluster"
