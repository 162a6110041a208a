package model

import (
	"net/http"
	"slices"
	"strings"
)

// Request is a request without its credential. Host and path are in their normal form.
type Request struct {
	Gateway   string `json:"gateway,omitempty"` // its namespace; absent: the listener of the file
	TLS       bool   `json:"tls,omitempty"`     // to the Gateway's port 443
	Plain     bool   `json:"plain,omitempty"`   // the load balancer in front got it without TLS
	Method    string `json:"method"`
	Host      string `json:"host"`
	Path      string `json:"path"`
	Beta      bool   `json:"beta,omitempty"`
	Address   string `json:"address"`
	Origin    string `json:"origin,omitempty"`    // of the page that sends it
	Spelling  string `json:"spelling,omitempty"`  // how it differs from the normal form
	Forgery   string `json:"forgery,omitempty"`   // headers that must change nothing
	Preflight bool   `json:"preflight,omitempty"` // the browser only announces it
}

// Spellings that services read in two ways.
const (
	Parameter    = "parameter"     // /admin;v=1/users
	EncodedSlash = "encoded slash" // /admin%2Fusers
	Override     = "override"      // a POST with X-HTTP-Method-Override
)

// Forged is the value of every header that a client forges.
const Forged = "forged"

// Literal returns a request as a service reads it that decodes nothing and knows no override.
func Literal(r Request) Request {
	first, rest, deep := strings.Cut(r.Path[1:], "/")
	switch {
	case r.Spelling == Override && !r.Preflight:
		r.Method = http.MethodPost
	case r.Spelling == EncodedSlash && deep:
		r.Path = "/" + first + "%2F" + rest
	case r.Spelling == Parameter && deep:
		r.Path = "/" + first + ";v=1/" + rest
	}
	return r
}

// The kinds of credentials.
const (
	None        = "none"
	Token       = "token"
	CookieToken = "token in a cookie"
	Key         = "key"
	Session     = "session"
	OwnSession  = "session of the service" // only the authorizer Naming knows it
)

// Caller is who sends a request.
type Caller struct {
	Name         string
	Credential   string
	Invalid      bool // the credential has expired or was revoked
	Tenant       string
	Subject      string
	Permissions  []string
	SecondFactor bool   // the claims say so
	Login        string // the application of a session
	OwnProvider  bool   // the token is from the provider of globex, which speaks for no other tenant
	Network      string // to which a key is restricted
	MadeBy       string // the kind of credential that made a key by self-service; "": an operator made it
}

// What operators have set for tenants, in every case.
var (
	Tiers     = map[string]string{"acme": "gold", "globex": "standard", "initech": "gold"}
	Suspended = "initech"
	Domains   = map[string]string{"api.acme.test": "acme", "globex.example.test": "globex"}
)

// Outcome is what a service saw of a request. It is empty if none did.
type Outcome struct {
	Service  string `json:"service,omitempty"`
	Tenant   string `json:"tenant,omitempty"`   // X-Tenant-ID, in any spelling
	Subject  string `json:"subject,omitempty"`  // X-Auth-Subject
	User     string `json:"user,omitempty"`     // X-User, which authorizers set
	Token    bool   `json:"token,omitempty"`    // a token that the gateway has added
	Secret   bool   `json:"secret,omitempty"`   // an API key or the cookie of a session
	Readable bool   `json:"readable,omitempty"` // the page that sent the request may read the response
}

// Verdict is an outcome that the manual allows.
type Verdict struct {
	Outcome
	Reason string `json:"rejected,omitempty"`
}

func reject(reason string) []Verdict { return []Verdict{{Reason: reason}} }

// Reaches reports whether one of the verdicts lets the request pass.
func Reaches(verdicts []Verdict) bool {
	return slices.ContainsFunc(verdicts, func(v Verdict) bool { return v.Service != "" })
}

const noRoute = "no route"

// Decide returns all that may happen to a request.
func Decide(w World, r Request, c Caller) []Verdict {
	decide := decideInFile
	if r.Gateway != "" {
		decide = decideAtGateway
	}
	verdicts := decide(w, r, c)
	if Literal(r) == r {
		return verdicts
	}
	// The stricter route applies. If neither is stricter, the request is rejected (reference/routing.md).
	literal := decide(w, Literal(r), c)
	for _, reading := range [][]Verdict{verdicts, literal} {
		unrouted := slices.Contains(reading, Verdict{Reason: noRoute})
		if Reaches(reading) || unrouted {
			continue
		}
		if c.Credential == Session && (passesAnonymously(verdicts) || passesAnonymously(literal)) {
			// One route has another login, and ignores the session. Both then judge an anonymous caller.
			return slices.Concat(reading, Decide(w, r, Caller{Credential: None}))
		}
		return reading
	}
	return slices.Concat(verdicts, literal, reject("two readings"))
}

func passesAnonymously(verdicts []Verdict) bool {
	return slices.ContainsFunc(verdicts, func(v Verdict) bool { return v.Service != "" && v.Subject == "" })
}

// HostMatches reports whether a name is the pattern, or below its wildcard. An empty pattern matches all names.
func HostMatches(pattern, name string) bool {
	suffix, wild := strings.CutPrefix(pattern, "*")
	if wild {
		return strings.HasSuffix(name, suffix)
	}
	return pattern == "" || pattern == name
}

// hostRank is higher for a more specific pattern.
func hostRank(pattern string) int {
	if pattern == "" || pattern[0] == '*' {
		return len(pattern)
	}
	return 1000
}

// PathMatches reports whether a path matches a pattern such as /api/{name}/*.
func PathMatches(pattern, path string) bool {
	segments := strings.Split(path, "/")
	wanted := strings.Split(pattern, "/")
	for i, want := range wanted {
		if want == "*" {
			return true
		}
		if i == len(segments) {
			return false
		}
		variable := strings.HasPrefix(want, "{") && segments[i] != ""
		if want != segments[i] && !variable {
			return false
		}
	}
	return len(wanted) == len(segments)
}

// pathRank compares higher for a more specific pattern: segment by segment, a literal before {name} before *.
func pathRank(pattern string) []int {
	var rank []int
	for segment := range strings.SplitSeq(pattern, "/") {
		switch {
		case segment == "*":
			return append(rank, 0)
		case strings.HasPrefix(segment, "{"):
			rank = append(rank, 1)
		default:
			rank = append(rank, 2)
		}
	}
	return append(rank, 3)
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}
