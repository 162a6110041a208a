package node

import (
	"errors"
	"log/slog"
	"slices"

	"sluice/conf"
	"sluice/telemetry"
)

// rootWatch reports routes that expose the handlers below a root path. No check of the file can find them, because only
// the running service names its root.
type rootWatch struct{ logged conf.Problems }

// update logs the warnings that are new, and returns all of them as a problem of the node.
func (w *rootWatch) update(warnings conf.Problems, log *slog.Logger) error {
	var list []error
	for _, p := range warnings {
		if !slices.Contains(w.logged, p) {
			log.Warn("configuration warning", telemetry.KeyPath, p.Path, "warning", p.Error())
		}
		list = append(list, errors.New(p.Path+": "+p.Message+p.Advice()))
	}
	w.logged = warnings
	return telemetry.Troubles(list...)
}
