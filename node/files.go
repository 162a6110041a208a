package node

import (
	"context"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/telemetry"
)

// rereadTimeout bounds how long a reload waits for other OpenAPI documents that are being fetched.
const rereadTimeout = 5 * time.Second

// rereadFiles makes the components that poll their files read them now. It warns of files that they cannot use.
func (a *app) rereadFiles(doc *conf.Document) (warnings conf.Problems) {
	ctx, cancel := context.WithTimeout(context.Background(), rereadTimeout)
	defer cancel()
	var ofReceivers []error
	for _, files := range doc.ReceiversTLS() {
		_, err := callout.TLS(files).Config()
		ofReceivers = append(ofReceivers, err)
	}
	for _, err := range []error{
		a.certs.Reread(), a.geo.Reread(), a.apiDocuments.RereadFiles(ctx), telemetry.Troubles(ofReceivers...),
	} {
		if err != nil {
			warnings = append(warnings, warning(doc, "", err.Error(), "correct the file before the next start"))
		}
	}
	return warnings
}
