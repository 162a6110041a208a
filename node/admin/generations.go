package admin

import (
	"net/http"
	"strconv"
)

// Drained is a process that was replaced and told to end its streams.
type Drained struct {
	Generation int            `json:"generation"`
	PID        int            `json:"pid"`
	Streams    map[string]int `json:"streams"` // the number that it had, by kind
}

func (s *Server) drainGeneration(c *call) error {
	text := c.path("generation")
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return notFound("generation", text)
	}
	c.setSubject("generation", text)
	switch drained, there, err := s.deps.EndGeneration(n); {
	case err != nil:
		return unavailable(err.Error())
	case !there:
		return conflict("No process of generation " + text + " drains: it has ended, or is the one that serves.")
	default:
		c.recordChange("generation", text, nil, drained)
		return c.respond(http.StatusAccepted, drained)
	}
}
