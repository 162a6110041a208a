package crs

import (
	"slices"
	"strings"

	"sluice/waf/seclang"
)

// Rules that match harmless values of some kind. TestHarmlessTextsPass and the requests of package benign tell which.
var (
	// Many addresses contain a word that is also in a list of file names: userinfo.profile. Pages end in
	// .xhtml. Many titles begin with a word of SQL.
	forAddresses = []int{930120, 931120, 941130, 942360}
	// Only browsers follow these addresses, and local programs receive the response there (RFC 8252).
	forRedirects = []int{770700, 931100, 931110, 932130, 934110, 934190}
	// These match single commands without an argument: base64, find. One matches Val-d'Or, which cannot end a
	// statement.
	forWords = []int{932250, 932260, 932340, 942100}
	// These match English words that are also commands: for, if, find, time, case, when, select; and lines that
	// begin with "Location:" or "JavaScript:".
	forPhrases = []int{921120, 921160, 932230, 932235, 932250, 932260, 932340, 932370, 932380, 941170, 941210, 942190, 942230, 942270}
	// These match file names, commands, functions, placeholders and the elements of pages anywhere. Other rules, or
	// those of api.conf, match them where they have an effect.
	forValues = slices.Concat(forAddresses, []int{
		770720, 921110, 921130, 930110, 932125, 932130, 932160, 932230, 932235, 932250, 932260, 932280, 932340, 932370,
		932380, 933135, 933150, 934110, 934170, 941100, 941160, 941170, 941180, 941250, 941260, 941270, 941310, 942151, 942190, 942350,
	})
	// These match remarks and quotations: "the file (see above)", "if not exist", "add '[*]'", "$O(n)$".
	forRemarks = []int{932120, 932140, 933160, 933180, 942550}
	// These match what a text mentions, words at any distance, and the beginning of any line.
	forTexts = []int{
		770110, 770120, 770400, 770410, 770850, 770852, 770855, 770858, 921150, 930100, 933120, 933210, 934100, 941370, 941390, 941400,
		942100, 942140, 942320, 942540, 944100, 944110, 944130,
	}
	// These are our rules for SQL, beside those of the rule set (942…).
	forStatements = []int{770730, 770854, 770860, 770866, 770867, 770868}
	// These are our rules for scripts, beside those of the rule set (941…).
	forScripts = []int{770853, 770862, 770869}
	// These match from one string of a JSON document into another. The second opinion inspects each by itself.
	forDocuments = []int{770869, 942160}
	// A condition or a statement is expected here. Other rules match one that breaks out of its string.
	forQueries = []int{942100, 942140, 942320, 942540, 942550}
)

// skippedRules has the rules that do not apply to an argument, for the contexts in which most do.
var skippedRules = func() (out [numContexts]map[int]bool) {
	for place, lists := range map[int][][]int{
		inAddress:  {forAddresses},
		inRedirect: {forAddresses, forRedirects},
		inToken:    {forWords, {932160, 941210, 942190}},
		inWord:     {forWords},
		inPhrase:   {forAddresses, forPhrases, {921130, 933160, 933180, 941180}},
		inQuery:    {forValues, forPhrases, forRemarks, forQueries},
		inValue:    {forValues},
		inTitle:    {forValues, forPhrases, forRemarks},
		inLabel:    {forValues, forPhrases, forRemarks, {941390, 942160}},
		inReturn:   {forValues, forRedirects},
		inText:     {forValues, forPhrases, forRemarks, forTexts},
		inName:     {forValues, {930100, 943110, 943120}},
		inFilter:   {forValues, {770855}},
		inFilters:  {forValues, {770100, 770855, 770858}},
		inSelector: {{930120}},         // labels of logs contain file names
		inTemplate: {{932130, 933135}}, // shells and PHP use the same placeholders
		inMarkup:   {{941100, 941160}}, // browsers do not know the elements; addresses in attributes are still checked

		inAttribute:      {{942100, 942160}},         // XPath has conditions, and tests have names like testSleep(int)
		inSchemaLocation: {{942100, 942160, 770864}}, // a schema may be many directories up
	} {
		out[place] = make(map[int]bool)
		for _, id := range slices.Concat(lists...) {
			out[place][id] = true
		}
	}
	return out
}()

// log4j is the rule for a library that evaluates whatever is logged. It applies everywhere.
const log4j = 944150

// libinjectionSQL is the rule that asks libinjection for SQL injections.
const libinjectionSQL = 942100

// appliesToCode reports whether a rule also applies to programs. Most of our own do, because they rarely match code.
func appliesToCode(id int) bool {
	switch id {
	case 770110, 770120, 770400, 770410, 770720, 770850, 770851, 770852, 770853, 770855, 770856, 770858, 770859,
		770860, 770861, 770862, 770863, 770864, 770866, 770867, 770868, 770869, 770870, 770872, 770873:
		return false
	}
	return id == log4j || isOwnRule(id)
}

func findsSQL(id int) bool { return id/1000 == 942 || slices.Contains(forStatements, id) }

func findsScripts(id int) bool { return id/1000 == 941 || slices.Contains(forScripts, id) }

// leavesOut reports whether a rule does not apply in a context. Higher paranoia levels are stricter: from level 2,
// texts and code are checked like other strings; from level 3, all rules apply everywhere.
func (p Profile) leavesOut(context, id int) bool {
	switch {
	case p.Web || p.Paranoia > 2 || !ofRuleSet(id):
		return false
	case context == inSecret:
		return id != log4j
	case context == inBreakout:
		return id != libinjectionSQL && p.leavesOut(inText, id)
	case context == inStatement:
		return findsSQL(id) || p.leavesOut(inText, id)
	case context == inDocument && (id == 770855 || id == 770858): // names that have an effect
		return false
	case context == inFilterDocument && id == 770858:
		return false
	case p.Paranoia == 2 && context == inText,
		p.Paranoia == 2 && context != inFull && skippedRules[context] == nil:
		return skippedRules[inValue][id]
	case context == inDocument, context == inFilterDocument:
		return skippedRules[inText][id] || (p.Second && slices.Contains(forDocuments, id))
	case context == inSearch && (findsSQL(id) || findsScripts(id)):
		return skippedRules[inText][id]
	case context == inCode, context == inSearch:
		return !appliesToCode(id)
	}
	return skippedRules[context][id]
}

// operatorsView has only the operator's rules. It follows the views of the contexts, if there are such rules.
const operatorsView = numContexts

// views returns the contexts for the prefilter.
func (p Profile) views() (out []func(id int) bool) {
	if p.Web || p.Responses || p.Paranoia > 2 {
		return nil
	}
	for context := 1; context < numContexts; context++ {
		out = append(out, func(id int) bool { return p.leavesOut(context, id) })
	}
	if len(p.Rules) > 0 {
		out = append(out, ofRuleSet)
	}
	return out
}

// ofRuleSet reports whether a rule is not one of the operator's.
func ofRuleSet(id int) bool { return (911_000 <= id && id < 950_000) || isOwnRule(id) }

// isOwnRule reports whether a rule is one of sluice's own.
func isOwnRule(id int) bool { return id/1000 == 770 }

// allowlistRules are rules that refuse what is not on a list, by the variable with the list. The default lists were
// made for web sites, so these rules only apply if the operator sets the list.
var allowlistRules = map[string][]int{
	"tx.allowed_request_content_type": {920420}, "tx.restricted_extensions": {920440}, "tx.allowed_methods": {911100},
}

// formOnly are rules about the form of a request that refuse common requests of API clients.
var formOnly = []int{
	920100, // methods with a hyphen, such as VERSION-CONTROL; the server has read the line already
	920120, // file names with an apostrophe, =, ; or %22
	920170, // GET with a body, as used by Elasticsearch
	920171,
	920180, // POST without a length, which the gateway adds
	920280, // no Host, as in probes of HTTP/1.0; the server refuses that in later versions
	920290,
	920340, // bodies without a type, which are inspected as text
	920350, // a numeric Host, as in health checks
	920470, // other parameters of media types than the six that it knows
	920540, // \u00e9 in JSON in a form or a query
	920600, // parameters of Accept
	920640,
	922120, // Content-Transfer-Encoding, which clients in Java send; api.conf has the codings that hide a text
	922130, // file names in UTF-8
	932180, // file names of web servers, which every project has; api.conf has those with an effect
	942290, // $first of GraphQL, $top of OData, and 150 more; api.conf has the operators of filters
}

// unsuitable returns the rules that are disabled for APIs, given the operator's own directives.
func (p Profile) unsuitable(own []seclang.Directive) []int {
	if p.Web || p.Responses {
		return nil
	}
	out := slices.Clone(formOnly)
	for name, rules := range allowlistRules {
		set := func(d seclang.Directive) bool {
			return strings.Contains(strings.ToLower(d.Raw), name+"=")
		}
		if !slices.ContainsFunc(own, set) {
			out = append(out, rules...)
		}
	}
	return out
}
