package crs

import (
	"regexp"

	"github.com/corazawaf/coraza/v3"
	"github.com/corazawaf/coraza/v3/collection"
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	"github.com/corazawaf/coraza/v3/types"
	"github.com/corazawaf/coraza/v3/types/variables"
)

// This file has all that the package needs of Coraza's internal types. Coraza's public interfaces cannot choose the
// rules of one transaction, or give it a body that is parsed already. Only actions of rules can do the first (ctl:…),
// and a rule for each rule that the prefilter excludes would cost what the prefilter saves. So three exported methods
// of internal types are called through type assertions:
//
//	Transaction.RemoveRuleByID        as ctl:ruleRemoveById: for the prefilter, and for exclusions of whole rules
//	Transaction.RemoveRuleTargetByID  as ctl:ruleRemoveTargetById: for exclusions of arguments
//	collections.Single.Set            sets the body processor, and bodies and their lengths
//
// Coraza does not promise them. The compiler cannot check the assertions, so after an upgrade of Coraza that changes
// one, TestEngineHasTheMethodsThatAreAsserted fails. The version in go.mod is part of the binary, so a released one
// cannot meet another.

// state is the engine's transaction. The two interfaces are public; the methods are not.
type state interface {
	types.Transaction
	plugintypes.TransactionState
	RemoveRuleByID(int)
	RemoveRuleTargetByID(id int, v variables.RuleVariable, key string, keyRx *regexp.Regexp)
}

// newTransaction begins a transaction of an engine.
func newTransaction(engine coraza.WAF) state { return engine.NewTransaction().(state) }

type setter interface{ Set(string) }

// setVariable sets a variable of a transaction that has one value.
func setVariable(v collection.Single, value string) { v.(setter).Set(value) }
