package crs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"

	"sluice/internal/must"
	"sluice/waf/seclang"
)

// The files of the Core Rule Set that [Profile.adapt] changes.
const (
	initializationFile = coreDir + "REQUEST-901-INITIALIZATION.conf"
	commandsFile       = coreDir + "REQUEST-932-APPLICATION-ATTACK-RCE.conf"
	sqlFile            = coreDir + "REQUEST-942-APPLICATION-ATTACK-SQLI.conf"
	javaFile           = coreDir + "REQUEST-944-APPLICATION-ATTACK-JAVA.conf"
)

// adapt changes the rules for requests that do not suit the prefilter, exclusions or ordinary paths in any profile.
func (p Profile) adapt(f rootFS) {
	// These choose the parser of a body, which [KindOf] does. They also extend the list of media types for each
	// request, so the engine would have to check every Content-Type.
	f.replaceRule(initializationFile, 901360, "")
	f.replaceRule(initializationFile, 901370, "")
	p.selectAttributes(f)
	p.spareOrdinaryPaths(f)
	f.compareOperands(942130, 942133, sameOperands)
	f.compareOperands(942131, 942134, otherOperands)
	f.replaceRule(sqlFile, 942132, "") // it only prepares the variables of these four
}

// selectAttributes lets only the rules for Java read XML attributes, as the rule set does by default, unless the
// operator's rules ask for more. Rule 901181 would do that anew in each request, unknown to the prefilter, and would
// also undo [extendToAttributes].
func (p Profile) selectAttributes(f rootFS) {
	f.replaceRule(initializationFile, 901181, "")
	if slices.ContainsFunc(p.Rules, f.asksForAttributes) {
		return
	}
	for _, name := range coreFiles("REQUEST-*") {
		if name != javaFile {
			f[name] = strings.ReplaceAll(string(must.Get(f.ReadFile(name))), "|XML:"+xmlAttributes, "")
		}
	}
}

// asksForAttributes reports whether an operator's file turns on the rule set's inspection of XML attributes.
func (f rootFS) asksForAttributes(name string) bool {
	text, _ := f.ReadFile(name) // [loaded.read] reports both errors
	directives, _ := seclang.Split(name, string(text))
	return slices.ContainsFunc(directives, func(d seclang.Directive) bool {
		return strings.Contains(strings.ToLower(d.Raw), "tx.crs_xml_attr_inspect=1")
	})
}

// spareOrdinaryPaths keeps rules for shell commands from reading the path as a whole. Rule 932130 takes brackets for a
// pattern of file names, as in /(shop)/[id]/page.js. Others take words for commands, as in "/Tom & more stuff.txt".
// The second opinion gives the same rules each segment, in its context.
func (p Profile) spareOrdinaryPaths(f rootFS) {
	const withPath, without = "SecRule REQUEST_FILENAME|", "SecRule "
	if p.Second && p.views() != nil {
		f.replace(commandsFile, withPath, without)
		return
	}
	f.replaceRule(commandsFile, 932130, without+strings.TrimPrefix(f.rule(commandsFile, 932130), withPath))
}

// The names of the operators that compare the two groups of an expression.
const sameOperands, otherOperands = "sameOperands", "otherOperands"

// compareOperands makes one chain of a rule that collects the comparisons in all values, such as 1=1, and the rule that
// judges them afterwards. The second one matches a variable of the transaction. So its findings would name no argument
// that an operator could exclude, a password would count like any other value, and the engine would run for every
// request. The chain has the id of the first rule, and judges each value by itself.
func (f rootFS) compareOperands(collector, judge int, operator string) {
	condition, _, _ := strings.Cut(f.rule(sqlFile, collector), `" \`+"\n")
	_, pattern, _ := strings.Cut(condition, `"@rx `)
	_, description, _ := strings.Cut(f.rule(sqlFile, judge), "tag:")
	description, _, _ = strings.Cut(description, "severity:")
	f.replaceRule(sqlFile, judge, "")
	multiMatch := ""
	if strings.Contains(f.rule(sqlFile, collector), "multiMatch,") {
		multiMatch = "multiMatch,"
	}
	f.replaceRule(sqlFile, collector, fmt.Sprintf(`%s" \
    "id:%d,phase:2,block,capture,t:none,t:urlDecodeUni,t:replaceComments,%s\
    msg:'SQL Injection Attack: SQL Boolean-based attack detected',\
    logdata:'Matched Data: %%{TX.0} found within %%{MATCHED_VAR_NAME}: %%{MATCHED_VAR}',\
    tag:%sseverity:'CRITICAL',chain"
    SecRule MATCHED_VARS "@%s %s" \
        "t:none,setvar:'tx.sql_injection_score=+%%{tx.critical_anomaly_score}',\
        setvar:'tx.inbound_anomaly_score_pl2=+%%{tx.critical_anomaly_score}'"
`, condition, collector, multiMatch, description, operator, pattern))
}

// operands is the operator for sameOperands and otherOperands.
type operands struct {
	comparison func() *regexp.Regexp
	same       bool
}

func newOperands(same bool) plugintypes.OperatorFactory {
	return func(o plugintypes.OperatorOptions) (plugintypes.Operator, error) {
		compile := func() *regexp.Regexp { return regexp.MustCompile(o.Arguments) }
		return operands{sync.OnceValue(compile), same}, nil
	}
}

// Evaluate implements [plugintypes.Operator].
func (o operands) Evaluate(_ plugintypes.TransactionState, value string) bool {
	groups := o.comparison().FindStringSubmatch(value)
	return groups != nil && strings.EqualFold(groups[1], groups[2]) == o.same
}
