package conf

import (
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"sluice/internal/regex"
)

var statusFilter = regexp.MustCompile(`^([1-5][0-9][0-9]|[1-5]xx|[<>]=?[1-5][0-9][0-9])$`)

// MaxCapture is how far ahead the end of a capture may be, so that a capture that logs bodies is never
// forgotten.
const MaxCapture = 7 * 24 * time.Hour

// logs checks captures, redaction and the destinations of logs and traces.
func (v *validator) logs() {
	l := &v.doc.Logs
	p := &l.Payload
	if p.Sample > 0 && p.Until.IsZero() && !v.broken("logs.payload.until") {
		v.errorf("logs.payload.sample", "add until: a time at most 7d ahead", "bodies would be logged for ever")
	}
	v.until("logs.payload.until", p.Until)
	for at, name := range members("logs.payload.capture", p.Capture) {
		c := p.Capture[name]
		v.until(at+".until", c.Until)
		if c.Status != "" && !statusFilter.MatchString(c.Status) {
			v.invalid(at+".status", c.Status, "is not a status",
				"write a status such as 503, a class such as 5xx, or a bound such as >=400")
		}
		v.routeReference(at+".route", c.Route)
	}
	for at, name := range members("logs.redact.patterns", l.Redact.Patterns) {
		re, err := v.patterns.Compile(l.Redact.Patterns[name])
		switch {
		case errors.Is(err, regex.ErrTooLarge):
			v.errorf(at, smallerPattern, "%v", err)
		case err != nil:
			v.invalid(at, l.Redact.Patterns[name], "does not compile", "write a regular expression in RE2 syntax")
		case re.MatchString(""):
			v.invalid(at, l.Redact.Patterns[name], "matches the empty text, and so everything",
				"write one that matches at least one character")
		}
	}
	for at, name := range members("logs.outputs", l.Outputs) {
		v.output(at, l.Outputs[name])
	}
	if t := v.doc.Traces; t != nil {
		v.withoutUser("traces.otlp", v.url("traces.otlp", t.OTLP, "http", "https"), "leave user and password out")
	}
}

// until warns of an end that has passed and refuses one that is too far ahead.
func (v *validator) until(path string, t Time) {
	switch left := time.Until(t.Time); {
	case t.IsZero() || v.broken(path):
	case left > MaxCapture:
		v.errorf(path, "write a time at most 7d ahead", "bodies would be logged for too long")
	case left < 0:
		v.warnf(path, "remove it", "has passed, so nothing is captured")
	}
}

// protocolTypes has the type of output that each protocol belongs to.
var protocolTypes = map[string]string{"rfc5424": "syslog", "rfc3164": "syslog", "http/protobuf": "otlp", "grpc": "otlp"}

func (v *validator) output(path string, o LogOutput) {
	switch {
	case o.Format != "cef":
	case o.Type != "syslog":
		v.errorf(path+".format", "write type: syslog, or remove format", "CEF goes by syslog")
	case !slices.Equal(o.Streams, []string{"security"}):
		v.errorf(path+".format", "write streams: [security]", "CEF is a format of security events")
	}
	v.signingKey(path+".secret", o.Secret)
	if o.Secret != "" && o.Type != "webhook" {
		v.errorf(path+".secret", "write type: webhook, or remove secret", "only webhooks are signed")
	}
	if of := protocolTypes[o.Protocol]; of != "" && of != o.Type && !v.broken(path+".type") {
		v.errorf(path+".protocol", "write type: "+of+", or remove protocol", "%s is a protocol of %s", o.Protocol, of)
	}
	v.outputNames(path, o)
	at := path + ".url"
	switch {
	case o.Type == "" || o.Type == "stdout" || v.broken(at):
	case o.URL == "":
		v.errorf(path, "add url", "an output of this type needs a url")
	case o.Type == "syslog":
		if !isSyslogAddress(o.URL.Reveal()) { // it may be secret, so no message quotes it
			v.errorf(at, "write udp://host:514, tcp://host:601, tls://host:6514 or unix:///dev/log",
				"is not the address of a syslog receiver")
		}
	default:
		v.withoutUser(at, v.secretURL(at, o.URL, "http", "https"), "give them as username and password")
	}
}

func isSyslogAddress(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	switch u.Scheme {
	case "udp", "tcp", "tls":
		return u.Port() != ""
	case "unix":
		return u.Path != ""
	}
	return false
}

// maxIndex is the longest name of an index in Elasticsearch, in bytes.
const maxIndex = 255

// outputNames refuses names with which the receiver would refuse every line.
func (v *validator) outputNames(path string, o LogOutput) {
	for at, name := range members(path+".headers", o.Headers) {
		v.headerName(at, name)
	}
	for at, name := range members(path+".labels", o.Labels) {
		if o.Type == "loki" && !variableName(name) {
			v.keyErrorf(at, "write letters, digits and _, such as "+lokiName(name), "%q is not a Loki label name", name)
		}
	}
	if fault, hint := indexName(o.Index); fault != "" && o.Type == "elasticsearch" {
		v.errorf(path+".index", hint, "%s is not an index name: %s", v.quote(path+".index", o.Index), fault)
	}
}

// lokiName turns the name of a label into one that Loki accepts.
func lokiName(name string) string {
	name = regexp.MustCompile(`\W`).ReplaceAllString(name, "_")
	if !variableName(name) {
		name = "_" + name
	}
	return name
}

// indexName says why Elasticsearch and OpenSearch refuse an index with this name, by the rules of their create
// index API.
func indexName(name string) (fault, hint string) {
	switch {
	case strings.ToLower(name) != name:
		return "it has capitals", "write " + strings.ToLower(name)
	case strings.ContainsAny(name, `\/*?"<>| ,#:`):
		return `it has one of \ / * ? " < > | , # : or a space`, "write small letters, digits, dots and dashes"
	case strings.HasPrefix(name, "-"), strings.HasPrefix(name, "_"), strings.HasPrefix(name, "+"):
		return "it begins with -, _ or +", "begin with a letter"
	case len(name)+len("-security") > maxIndex:
		return "with the name of the log behind it it is longer than 255 bytes", "write a shorter one"
	}
	return "", ""
}
