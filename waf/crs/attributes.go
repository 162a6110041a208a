package crs

import (
	"fmt"
	"slices"
	"strings"

	"sluice/waf/seclang"
)

// The keys with which rules select the texts and the attributes of XML.
const xmlTexts, xmlAttributes = "/*", "//@*"

// forAttributes are the rules for XML texts that also read attributes in the profile for APIs. Ordinary attributes have
// URLs, paths, styles and XPath, so these are only rules that ask for a whole attack.
var forAttributes = []int{
	770730, 770854, 770860, 770866, 770867, 770868, 942100, 942160, // SQL
	770853, 770862, 941110, // scripts
	770510, 770861, 770863, 770864, // templates, shell commands, code and system files
}

// extendToAttributes adds attributes to the targets of forAttributes, and returns the directives that do so for the
// engine. It leaves a rule alone if the operator's files exclude XML:/* from it, by which they mean the whole document.
func extendToAttributes(rules []*seclang.Rule) string {
	var out strings.Builder
	removals := removalsOfXML(rules)
	excludesXML := func(t seclang.Target) bool { return t.Exclude && t.Name == "XML" }
	for _, r := range rules {
		if !slices.Contains(forAttributes, r.ID) || slices.ContainsFunc(r.Targets, excludesXML) {
			continue
		}
		if slices.ContainsFunc(removals, func(a amendment) bool { return a.names(r) }) {
			continue
		}
		r.Targets = append(r.Targets, seclang.Target{Name: "XML", Key: xmlAttributes})
		fmt.Fprintf(&out, "SecRuleUpdateTargetById %d \"XML:%s\"\n", r.ID, xmlAttributes)
	}
	return out.String()
}

var removalOfXML = expression(`(?i)^ruleRemoveTarget(ById|ByTag|ByMsg)=([^;]+);\s*XML:/\*`)

// removalsOfXML returns an amendment that names the same rules for each action ctl that removes the target XML:/*.
func removalsOfXML(rules []*seclang.Rule) (removals []amendment) {
	var actions []string
	for _, r := range rules {
		for _, link := range r.Links() {
			actions = append(actions, link.Values("ctl")...)
		}
	}
	for _, action := range actions {
		m := removalOfXML().FindStringSubmatch(action)
		if m == nil {
			continue
		}
		a, err := parseAmendment(seclang.Directive{Name: "secruleremove" + strings.ToLower(m[1]), Args: m[2]})
		if err == nil { // otherwise the engine reports it
			removals = append(removals, a)
		}
	}
	return removals
}

// contextOfAttribute returns the context of an attribute for the rules of forAttributes, by its index.
func (in *inspection) contextOfAttribute(i int) int {
	doc := &in.parsed.xml
	name := strings.ToLower(doc.attributeNames[i])
	switch in.setting.meaningOf(name, doc.attributes[i]) {
	case meansSecret:
		if name != "key" && name != "value" { // any element may have these two, also on the path of a login
			return inSecret
		}
	case meansQuery:
		return inStatement
	}
	owner := strings.ToLower(doc.attributeOwners[i])
	if partsOfSecrets.has(name) && in.setting.meaningOf(owner, doc.attributes[i]) == meansSecret {
		return inSecret // <password value="…"/>
	}
	if name == "schemalocation" {
		return inSchemaLocation
	}
	return widestContextOfAttribute(doc.attributes[i])
}

// widestContextOfAttribute returns the context of a value under any name. All rules apply if SQL may follow its first
// quote or its leading number.
func widestContextOfAttribute(value string) int {
	rest := strings.TrimLeft(value, "-0123456789")
	callsAfterNumber := rest != value && followsValue.hasAnyCase(firstToken(rest)) && strings.Contains(rest, "(")
	if callsAfterNumber || withBreakout(inText, value) == inBreakout {
		return inFull
	}
	return inAttribute
}
