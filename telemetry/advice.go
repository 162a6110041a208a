package telemetry

import "strings"

// unknownCA is how crypto/x509 says that no trusted CA has issued a certificate. Libraries pass it on as
// text, and so do other nodes.
const unknownCA = "certificate signed by unknown authority"

const caAdvice = " (it is not among the certificates of the system: if it is your own, name its file in " +
	"trusted_ca, or in the ca of this connection if that has one)"

// WithAdvice adds the setting that helps to the text of an error that any outgoing connection may have.
func WithAdvice(text string) string {
	if !strings.Contains(text, unknownCA) || strings.Contains(text, caAdvice) {
		return text
	}
	return strings.Replace(text, unknownCA, unknownCA+caAdvice, 1)
}
