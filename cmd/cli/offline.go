package cli

import (
	"sluice/conf"
	"sluice/node/admin/configapi"
)

// Offline answers questions about a configuration that no gateway serves.
type Offline interface {
	Match(*configapi.RouteQuery) configapi.RouteMatch
	Write() string      // returns tests for the routes
	Untested() []string // returns the names of protected routes without a test
}

// openOffline compiles the file at path. It needs no secrets, and the file's tests may fail.
func (c Commands) openOffline(path string) (Offline, error) {
	doc, _, problems, complete := conf.LoadWithoutSecrets(FindConfig(path))
	if !complete {
		return nil, problems.Err()
	}
	return c.Offline(doc)
}
