package node

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"reflect"
	"slices"

	"sluice/conf"
	"sluice/telemetry/redact"
)

// redaction is the source of the redactor for everything that this process logs or shows. One goroutine at a time
// changes it.
type redaction struct {
	redact.Switch

	options   redact.Options // of the redactor in force
	randomKey string         // it outlasts reloads, so that equal values keep equal hashes

	// secretFields has those of all configurations so far, because requests in flight and clients still send them.
	secretFields []string
}

var redactModes = map[string]redact.Mode{"mask": redact.Mask, "hash": redact.Hash, "drop": redact.Drop}

func newRedaction(doc *conf.Document) (*redaction, error) {
	r := &redaction{randomKey: rand.Text()}
	commit, err := r.prepare(doc)
	if err != nil {
		return nil, fmt.Errorf("%s: logs.redact: %w", doc.Pos("logs.redact"), err)
	}
	commit()
	return r, nil
}

// prepare compiles the rules of doc, and returns a function that puts them in force. Unchanged rules keep their
// redactor, because a new one costs the captures in flight their bodies.
func (r *redaction) prepare(doc *conf.Document) (commit func(), err error) {
	c := &doc.Logs.Redact
	secret := slices.Concat(r.secretFields, doc.SecretFields())
	slices.Sort(secret)
	secret = slices.Compact(secret)
	fields := slices.Concat(secret, c.Fields)
	slices.Sort(fields)
	options := redact.Options{
		Mode: redactModes[c.Mode], HashKey: []byte(cmp.Or(c.Key.Reveal(), r.randomKey)),
		Fields: slices.Compact(fields), Safe: c.Safe, Patterns: c.Patterns, Off: c.Off,
	}
	if reflect.DeepEqual(options, r.options) {
		return func() { r.secretFields = secret }, nil
	}
	redactor, err := redact.New(options)
	if err != nil {
		return nil, err
	}
	return func() {
		r.secretFields = secret
		r.options = options
		r.Use(redactor)
	}, nil
}
