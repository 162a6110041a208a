package crs

import (
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"

	"sluice/internal/must"
	"sluice/waf/dfa"
)

// meaning is what an argument is known to be by its place, whatever its value.
type meaning uint8

const (
	meansAnything meaning = iota
	meansSecret           // a password: services hash or compare it, and any text may be one
	meansSeries           // a query of Prometheus or Loki
	meansQuery            // a statement of SQL or InfluxQL, which the service runs on purpose
)

// Formats has what a service says about the arguments of an operation: "password" or a query language, by the last
// part of the argument's name in lower case.
type Formats map[string]string

// setting is what a request says about all of its arguments.
type setting struct {
	logIn    bool // the path is one for logging in or signing up
	queries  bool // the path is one to which queries are sent
	expected bool // the route expects a query language
	sql      bool // which is SQL or like it
	file     bool // the body is a file to store, as in WebDAV and S3
	formats  Formats
}

func settingOf(r *Request, set *Settings, p *parsed) setting {
	s := setting{expected: set.Expects != "", file: storesFile(r, p), formats: r.Formats}
	s.sql = set.Expects == "sql" || set.Expects == "influxql"
	path := strings.TrimSuffix(p.filename, "/")
	for range 2 { // /login, /password/reset
		i := strings.LastIndexByte(path, '/')
		if last := path[i+1:]; len(last) <= longestPathWord {
			last = strings.ToLower(last)
			s.logIn = s.logIn || logInPaths.has(last)
			s.queries = s.queries || queryPaths.has(last)
		}
		path = path[:max(i, 0)]
	}
	return s
}

// storesFile reports whether a request puts a text of several lines under the name of a file. The text becomes the
// argument body, so there must be no other of that name.
func storesFile(r *Request, p *parsed) bool {
	return r.Method == http.MethodPut && p.kind == KindText && isProgram(text(r.Body)) &&
		strings.Contains(p.basename, ".") && !runsOnServer().MatchString(p.filename) &&
		!slices.ContainsFunc(p.get, func(a pair) bool { return a.name == "body" })
}

// runsOnServer matches the names of files that a web server runs, so that their body is input, or a new program.
var runsOnServer = expression(`(?i)\.(?:ph\w+|jsp\w?|as[phm]x?|cfm|cgi|do|action)\b`)

// declared returns what the service says that an argument is.
func (s *setting) declared(name string) meaning {
	switch s.formats[name] {
	case "":
		return meansAnything
	case "password":
		return meansSecret
	case "promql", "logql":
		return meansSeries
	}
	return meansQuery
}

// longestSecret bounds the values that are taken for passwords. Services take up to 128 or 256 characters.
const longestSecret = 512

// meaningOf returns what an argument is, by the last part of its name.
func (s *setting) meaningOf(name, value string) meaning {
	switch declared := s.declared(name); {
	case declared == meansQuery, declared == meansSeries:
		return declared
	case declared == meansSecret, isSecretName(name), s.logIn && secretsOfLogIn.has(name):
		if len(value) <= longestSecret {
			return meansSecret
		}
	case s.sql && (carriesQuery(name) || isScript(value)):
		return meansQuery
	case sqlNames.has(name) && isScript(value):
		return meansQuery
	case s.queries && carriesQuery(name) && isScript(value) && !endsString(value, "'") && !endsString(value, `"`):
		return meansQuery // such a path may also be that of an ordinary search, which puts the value into a string
	case s.expected && carriesQuery(name) && !strings.Contains(value, "'"),
		(s.expected || carriesQuery(name)) && isSeriesQuery(value):
		return meansSeries
	}
	return meansAnything
}

// isSecretName reports whether a name is that of a password: new_password, passwordConfirmation, client_secret. The
// name of something else about one is not: password_hint, secret_name.
var isSecretName = linearExpression(secretPattern)

// linearExpression returns a function that matches a pattern in one step for each byte.
func linearExpression(pattern string) func(string) bool {
	machine := sync.OnceValue(func() *dfa.Machine { return dfa.New(must.Get(dfa.NewTable(pattern))) })
	return func(s string) bool {
		matched, _ := machine().Match(s, math.MaxInt)
		return matched
	}
}

// passwordWords are those of other languages.
const passwordWords = "kennwort|wachtwoord|senha|contrasena|contraseña|haslo|hasło|heslo|parola|lösenord|" +
	"losenord|salasana|sifre|şifre|adgangskode|mdp|пароль|密码|パスワード"

const secretPattern = `^(?:[\w.$:-]*(?:pass(?:words?|wd|phrase|code|w?ort|ord)|mot_?de_?passe|secret|pwd|psk|` +
	passwordWords + `)|(?:[\w.$:-]*[_.$:-]|new|old|user|confirm|login|admin|txt)?(?:pass|pw))[_.-]?` +
	`(?:\d|confirm(?:ation|ed)?|conf|repeat(?:ed)?|re(?:type|enter)|again|new|old|current|check|` +
	`verif(?:y|ication)|(?:access_?)?key)?(?:\[\])?$`

// hasSecretParent reports whether an argument is a part of a password: password[first], credentials.0.value.
func hasSecretParent(name string) bool {
	separates := func(c rune) bool { return strings.ContainsRune(".[]0123456789", c) }
	parts := strings.FieldsFunc(strings.ToLower(name), separates)
	return len(parts) > 1 && (isSecretName(parts[len(parts)-2]) || parts[len(parts)-2] == "credentials")
}

// carriesQuery reports whether services that speak a query language take it in an argument of this name. "body" is a
// body that is one text.
func carriesQuery(name string) bool { return sqlNames.has(name) || queryCarriers.has(name) }

// longestPathWord bounds the words of logInPaths and queryPaths.
const longestPathWord = 16

// repetitions are the names of the field in which a user types a password a second time.
const repetitions = "confirm confirmation repeat retype reenter"

var (
	logInPaths = set("login log-in log_in logon signin sign-in sign_in signup sign-up sign_up register registration auth " +
		"authenticate session sessions token password passwords change-password reset-password j_security_check")
	// secretsOfLogIn are names that mean a password only on such a path.
	secretsOfLogIn = set("p key pin credential credentials new old current value " + repetitions)
	partsOfSecrets = set("first second value new old current again " + repetitions)
	queryPaths     = set("query queries query_range sql _sql statement statements")
	sqlNames       = set("sql rawsql raw_sql sql_query sqlquery influxql")
	queryCarriers  = set("q query queries expr expression statement statements stmt match match[] promql logql body")
)
