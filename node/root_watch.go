package node

import (
	"errors"
	"log/slog"
	"slices"

	"sluice/conf"
	"sluice/telemetry"
)

// rootWatch reports warnings about root paths. No check of the file can find them, because they need the document of
// the running service.
type rootWatch struct{ logged conf.Problems }

// update logs the warnings that are new, and returns all of them as a problem of the node.
func (w *rootWatch) update(warnings conf.Problems, log *slog.Logger) error {
	w.logNew(warnings, log)
	var list []error
	for _, p := range warnings {
		list = append(list, errors.New(p.Path+": "+p.Message+p.Advice()))
	}
	return telemetry.Troubles(list...)
}

// logNew logs the warnings that the last call did not have.
func (w *rootWatch) logNew(warnings conf.Problems, log *slog.Logger) {
	for _, p := range warnings {
		if !slices.Contains(w.logged, p) {
			log.Warn("configuration warning", telemetry.KeyPath, p.Path, "warning", p.Error())
		}
	}
	w.logged = warnings
}
