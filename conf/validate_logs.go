package conf

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

var statusFilter = regexp.MustCompile(`^([1-5][0-9][0-9]|[1-5]xx|[<>]=?[1-5][0-9][0-9])$`)

// MaxCapture is how far ahead the end of a capture may be, so that a capture that logs bodies is never
// forgotten.
const MaxCapture = 7 * 24 * time.Hour

// logs checks captures, redaction and the destinations of logs.
func (v *validator) logs() {
	l := &v.doc.Logs
	p := &l.Payload
	if p.Sample > 0 && p.Until.IsZero() && !v.broken("logs.payload.until") {
		v.errorf("logs.payload.sample", "add until: a time at most 7d ahead", "bodies would be logged for ever")
	}
	v.until("logs.payload.until", p.Until)
	for _, name := range sortedKeys(p.Capture) {
		c, at := p.Capture[name], keyPath("logs.payload.capture", name)
		v.until(at+".until", c.Until)
		if c.Status != "" && !statusFilter.MatchString(c.Status) && !v.broken(at+".status") {
			v.errorf(at+".status", "write a status such as 503, a class such as 5xx, or a bound such as >=400", "%s is not a status", v.quote(at+".status", c.Status))
		}
		v.routeReference(at+".route", c.Route)
	}
	for _, name := range sortedKeys(l.Redact.Patterns) {
		at := keyPath("logs.redact.patterns", name)
		re, err := regexp.Compile(l.Redact.Patterns[name])
		switch {
		case v.broken(at):
		case err != nil:
			v.errorf(at, "write a regular expression in RE2 syntax", "%s does not compile", v.quote(at, l.Redact.Patterns[name]))
		case re.MatchString(""):
			v.errorf(at, "write one that matches at least one character", "%s matches the empty text, and so everything", v.quote(at, l.Redact.Patterns[name]))
		}
	}
	for _, name := range sortedKeys(l.Outputs) {
		v.output(keyPath("logs.outputs", name), l.Outputs[name])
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

// outputSchemes are the URL schemes of each type of output.
var outputSchemes = map[string][]string{
	"syslog":        {"udp", "tcp", "tls", "unix"},
	"json":          {"http", "https"},
	"loki":          {"http", "https"},
	"elasticsearch": {"http", "https"},
	"otlp":          {"http", "https"},
	"webhook":       {"http", "https"},
}

// protocolTypes has the type of output that each protocol belongs to.
var protocolTypes = map[string]string{"rfc5424": "syslog", "rfc3164": "syslog", "http/protobuf": "otlp", "grpc": "otlp"}

func (v *validator) output(path string, o LogOutput) {
	if o.Format == "cef" && !v.broken(path+".format") {
		switch {
		case o.Type != "syslog":
			v.errorf(path+".format", "write type: syslog, or remove format", "CEF goes by syslog")
		case len(o.Streams) != 1 || o.Streams[0] != "security":
			v.errorf(path+".format", "write streams: [security]", "CEF is a format of security events")
		}
	}
	if _, err := SigningKey(o.Secret); !v.broken(path + ".secret") {
		switch {
		case err != nil:
			v.errorf(path+".secret", "write at least 16 characters, or whsec_ and base64 of 16 bytes or more", "is not a signing key: %v", err)
		case o.Secret != "" && o.Type != "webhook":
			v.errorf(path+".secret", "write type: webhook, or remove secret", "only webhooks are signed")
		}
	}
	if of := protocolTypes[o.Protocol]; of != "" && of != o.Type && !v.broken(path+".type") {
		v.errorf(path+".protocol", "write type: "+of+", or remove protocol", "%s is a protocol of %s", o.Protocol, of)
	}
	v.outputNames(path, o)
	at := path + ".url"
	schemes, known := outputSchemes[o.Type]
	switch {
	case !known || v.broken(at):
	case o.URL == "":
		v.errorf(path, "add url", "an output of this type needs a url")
	case o.Type == "syslog":
		// The address may be secret, so no message quotes it.
		u, err := url.Parse(o.URL.Reveal())
		if err != nil || !slices.Contains(schemes, u.Scheme) || u.Scheme != "unix" && u.Port() == "" || u.Scheme == "unix" && u.Path == "" {
			v.errorf(at, "write udp://host:514, tcp://host:601, tls://host:6514 or unix:///dev/log", "is not the address of a syslog receiver")
		}
	default:
		u, err := webURL(o.URL.Reveal(), schemes...)
		if err != nil {
			v.errorf(at, err.Hint, "the address %s", err.Message)
		} else if u.User != nil {
			v.errorf(at, "give them as username and password", "the URL holds a user or a password")
		}
	}
}

// lokiLabel matches the name of a label in Loki and Prometheus.
var lokiLabel = regexp.MustCompile(`^[a-zA-Z_][a-zA-Z0-9_]*$`)

// maxIndex is the longest name of an index in Elasticsearch, in bytes.
const maxIndex = 255

// outputNames refuses names with which the receiver would refuse every line.
func (v *validator) outputNames(path string, o LogOutput) {
	for _, name := range sortedKeys(o.Headers) {
		v.headerName(keyPath(path+".headers", name), name)
	}
	for _, name := range sortedKeys(o.Labels) {
		if at := keyPath(path+".labels", name); o.Type == "loki" && !lokiLabel.MatchString(name) && !v.broken(at) {
			hint := "write letters, digits and _, such as " + lokiName(name)
			v.keyErrorf(at, hint, "%q is not a Loki label name", name)
		}
	}
	if o.Type != "elasticsearch" || v.broken(path+".index") {
		return
	}
	if fault, hint := indexName(o.Index); fault != "" {
		v.errorf(path+".index", hint, "%s is not an index name: %s", v.quote(path+".index", o.Index), fault)
	}
}

// lokiName turns the name of a label into one that Loki accepts.
func lokiName(name string) string {
	name = strings.Map(func(c rune) rune {
		if c < 0x80 && lokiLabel.MatchString("_"+string(c)) {
			return c
		}
		return '_'
	}, name)
	if !lokiLabel.MatchString(name) {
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
