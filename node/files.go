package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
)

// rereadTimeout bounds how long a reload waits for other OpenAPI documents that are being fetched.
const rereadTimeout = 5 * time.Second

// rereadFiles makes the components that poll their files read them now. It warns of files that they cannot use.
func (a *app) rereadFiles(doc *conf.Document) (warnings conf.Problems) {
	ctx, cancel := context.WithTimeout(context.Background(), rereadTimeout)
	defer cancel()
	warn := func(setting string, err error) {
		w := warning(doc, setting, err.Error(), "correct the file before the next start")
		if !slices.Contains(warnings, w) {
			warnings = append(warnings, w)
		}
	}
	for section, files := range doc.ReceiversTLS() {
		if _, err := callout.TLS(files).Config(); err != nil {
			warn(settingOfFault(doc, section, err), err)
		}
	}
	for _, err := range slices.Concat(a.certs.Reread(), a.geo.Reread(), a.apiDocuments.RereadFiles(ctx)) {
		warn(settingOfFault(doc, "", err), err)
	}
	warnings.Sort()
	return warnings
}

// settingOfFault returns the setting in a section whose file the fault names, or else the section. The longest name
// wins, because it may contain another.
func settingOfFault(doc *conf.Document, section string, fault error) string {
	best := conf.NamedFile{Setting: section}
	for _, file := range doc.Sources().Named() {
		if file.OnlyStart || !strings.HasPrefix(file.Setting, section) {
			continue
		}
		if len(file.Name) > len(best.Name) && strings.Contains(fault.Error(), file.Name) {
			best = file
		}
	}
	return best.Setting
}
