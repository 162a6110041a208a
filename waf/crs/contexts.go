package crs

import (
	"strings"
)

// The Core Rule Set was made for web sites, whose parameters become pages, paths and statements. Services of an API
// receive data: names of files, prose, source code, HTML. So a profile without Web selects the rules for each
// argument by its context. skipped.go tells which rules are left out and why.
//
// The sender chooses the shape of a value. So a shape alone never leads to fewer rules than those of inText, unless it
// cannot hold an attack. Only a field's name, the OpenAPI document or the operator may relax more.

const (
	inFull           = iota // all rules apply
	inAddress               // an address of a page or a service, in a query or a form
	inRedirect              // an address to which a browser is redirected
	inToken                 // a long random text, such as a session
	inWord                  // a single word, in a query or a form
	inPhrase                // a few words, in a query or a form
	inQuery                 // a condition in a query language, such as OData's $filter
	inValue                 // a string of JSON
	inTitle                 // a string of JSON with a few words
	inLabel                 // a name with a remark: Sleep (hours)
	inReturn                // a string of JSON with an address to which a browser is redirected
	inText                  // a text of many words
	inBreakout              // such a text in which SQL may follow a quote
	inCode                  // a program or a file, under a name that says so
	inSearch                // the same, under a name that ordinary search fields have too, or as a name
	inStatement             // a text in a query language, for a service that runs it
	inSecret                // a password
	inDocument              // JSON in a query or a form; its strings are checked separately, too
	inName                  // the name of a JSON member
	inFilter                // a name with an operator of a filter: filters[price][$lt]
	inFilters               // such a name below a member that only query languages have
	inSelector              // a selector of logs or time series by labels: {job="web"}; a git repository
	inTemplate              // a text with placeholders: uploads/${filename}
	inMarkup                // an XML document in a query or a form
	inFilterDocument        // JSON with operators of a filter, in a query or a form
	inAttribute             // an attribute of XML, see forAttributes
	inSchemaLocation        // an attribute with a list of namespaces and paths
	numContexts      = iota
)

// contextOf returns the context of an argument's value. data: it is from JSON. A name only permits a context; the
// value must have its form, too.
func (s *setting) contextOf(a *pair, data bool) int {
	return withBreakout(s.contextOfShape(a, data), a.value)
}

func (s *setting) contextOfShape(a *pair, data bool) int {
	name := lastName(a.name)
	if partsOfSecrets.has(name) && hasSecretParent(a.name) {
		name = "password"
	}
	switch meaning := s.meaningOf(name, a.value); {
	case meaning == meansSecret:
		return inSecret
	case meaning == meansQuery:
		return inStatement
	case data && isOfPackage(a.name):
		return contextInPackage(a.name)
	case s.file && a.name == "body":
		return inCode
	case isPicture(a.value):
		return inText
	case meaning == meansSeries:
		return inQuery
	case isIdentifier(a, name):
	case data:
		return contextOfMember(name, a.value)
	case isArithmetic(a.value), isFormula(a.value):
		return inQuery
	case isMarkdown(a.value), isSentence(a.value):
		return inText
	case name == "from" && isImageName(a.value):
		return inWord
	}
	return contextOfParameter(name, a, data)
}

// widestContext returns a context with all rules of the one that contextOf returns, at a fraction of its cost.
func widestContext(a *pair, data bool) int {
	if !data || isIdentifier(a, lastName(a.name)) || isToken(a.value) {
		return inFull
	}
	return inValue
}

// contextOfMember returns the context of a string of JSON.
func contextOfMember(name, value string) int {
	switch {
	case codeNames.has(name) && isProgram(value):
		return inCode
	case searchNames.has(name) && isProgram(value), name == "query" && isGraphQL(value):
		return inSearch
	case reads(value, manyWords), isPassage(value), isMarkdown(value), isSentence(value),
		isStatement(value) && !isNameName(name):
		return inText
	case isRedirect(name):
		return inReturn
	case isToken(value):
		return inToken
	case isName(value), isFormula(value), isArithmetic(value),
		(queryNames.has(name) || searchNames.has(name) || codeNames.has(name)) && isFilterExpression(value):
		return inQuery
	case isLabel(value):
		return inLabel
	case reads(value, someWords), isNumbered(value):
		return inTitle
	}
	return inValue
}

// contextOfParameter returns the context of a value in a query or a form, or of a string of JSON that services use
// as they use these.
func contextOfParameter(name string, a *pair, data bool) int {
	switch {
	case isToken(a.value):
		return inToken
	case (queryNames.has(name) || strings.HasPrefix(name, "$")), isSelect(a.value),
		searchNames.has(name) && searchForWord().MatchString(a.value):
		return inQuery
	case isJSON(a.value) && !data: // alternativeParsings lists its content
		if isFilter.has(name) {
			return inFilterDocument
		}
		return inDocument
	case isSelector(a.value), isRepository(a.value):
		return inSelector
	case isTemplate(a.value), isRoute(a.value):
		return inTemplate
	case isXML(a.value):
		return inMarkup
	case strings.Contains(name, "html"), reads(a.value, manyWords), isPassage(a.value):
		return inText
	case isName(a.value) && strings.Contains(a.value, "@"): // john.history@ is no file
		return inQuery
	case isName(a.value):
		return inWord
	case isLabel(a.value):
		return inLabel
	case isLines(a.value), isNumbered(a.value):
		return inTitle
	case isRichText(a.value):
		return inValue
	case reads(a.value, someWords), isQuotation(a.value):
		return inPhrase
	case strings.Contains(a.value, " ") && !strings.ContainsAny(a.value, `/\`): // not a path
		return inAddress
	case !strings.Contains(a.value, "://") || strings.Contains(a.value, ".."):
		return inFull
	case isRedirect(name):
		return inRedirect
	}
	return inAddress
}

// contextOfName returns the context of an argument's name.
func contextOfName(a *pair, data bool) int {
	name := a.name
	isDocument := len(name) > 1 && (name[0] == '{' || name[0] == '[') // alternativeParsings lists its content
	if isDocument || (data && isOfPackage(name)) {
		return withBreakout(inSearch, name)
	}
	if len(name) > 2*manyWords && mayHaveWords(name) { // curl -d calls any text a form, such as the lines of InfluxDB
		linesOfWords := strings.Contains(name, "\n") && strings.Count(name, " ") > 1
		if linesOfWords || reads(name, manyWords) {
			return withBreakout(inText, name)
		}
	}
	if strings.IndexByte(name, '$') >= 0 {
		switch {
		case isFilter.has(rootOf(name)), name == "$where" && isCondition(a.value), narrows(name):
			return inFilters
		case rootOf(name) == "filter", isBound(name, a.value):
			return inFilter
		}
	}
	switch {
	case data, name == "session_id", name == "sessionId": // APIs have sessions of many kinds
		return inName
	case isName(name):
		return inWord
	}
	return inFull
}

// contextOfCookie returns the context of a cookie's value.
func contextOfCookie(value string) int {
	switch {
	case isToken(value):
		return inToken
	case isName(value):
		return inWord
	}
	return inFull
}

// narrows reports whether a name adds a condition to those of a query, such as $or[0][archived][$ne]. It can only
// reduce the result, unless it runs code.
func narrows(name string) bool {
	root := rootOf(name)
	return (root == "$or" || root == "$and") && !runsCode().MatchString(name)
}

var runsCode = expression(`(?i)\$(?:where|expr|function|accumulator|jsonSchema)`)

// rootOf returns the first part of a name such as filter[price][$lt] or json.filter.price.$lt.
func rootOf(name string) string {
	name = strings.TrimPrefix(strings.ToLower(name), "json.")
	if i := strings.IndexAny(name, ".["); i >= 0 {
		return name[:i]
	}
	return name
}

// isBound reports whether an argument is a numeric bound: price[$lt]=10.
func isBound(name, value string) bool {
	operator := strings.Trim(name[strings.LastIndexByte(name, '$'):], "]")
	return value != "" && '0' <= value[0] && value[0] <= '9' &&
		(operator == "$lt" || operator == "$lte" || operator == "$gt" || operator == "$gte")
}

// lastName returns the name of a member without its path, in lower case.
func lastName(name string) string {
	if strings.HasPrefix(name, "json.") {
		for {
			i := strings.LastIndexByte(name, '.')
			if i < 0 || strings.ContainsFunc(name[i+1:], func(r rune) bool { return r < '0' || r > '9' }) {
				name = name[i+1:]
				break
			}
			name = name[:i] // an element of an array
		}
	}
	if inner, nested := strings.CutSuffix(name, "]"); nested && !strings.HasSuffix(inner, "[") { // user[password]
		if last := inner[strings.LastIndexByte(inner, '[')+1:]; !strings.HasPrefix(last, "$") {
			name = last
		}
	}
	return strings.ToLower(name)
}

var (
	// queryNames are names of arguments with conditions and statements that a service runs.
	queryNames = set("jql cql cql_filter soql sosl nrql kql promql logql rsql fiql sql rawsql")
	// searchNames are names of members that contain programs or queries for some services, and a few words for others.
	searchNames = set("query filter where source")
	// codeNames are names of members that contain programs or queries.
	codeNames = set("predicate formula condition code source_code script expr expression statement " +
		"command cmd patch diff readme")
	isFilter = set("filters where selector")
	// isReturn are names of arguments with the next address of a browser, beside those that contain redirect or
	// return.
	isReturn = set("next continue relaystate origin dl urlref referrer referer documenturl document-uri blocked-uri openurl pageurl page_url success_url cancel_url successurl cancelurl callback_url callbackurl")
)

// isRedirect reports whether a parameter or member of this name has an address to which a browser is redirected.
func isRedirect(name string) bool {
	return isReturn.has(name) || strings.Contains(name, "redirect") || strings.Contains(name, "return")
}

// isIdentifier reports whether an argument with this last name identifies a record. Services put it into statements
// and paths, and it is never a text.
func isIdentifier(a *pair, name string) bool {
	return name == "id" || name == "ids" || name == "uuid" || strings.HasPrefix(a.name, "path.") ||
		strings.HasSuffix(name, "_id") || strings.HasSuffix(name, "_ids") || strings.HasSuffix(a.name, "Id")
}

// isNameName reports whether a member of this name has the name of a person or an account.
func isNameName(name string) bool {
	return name == "username" || name == "user" || name == "email" || name == "login"
}
