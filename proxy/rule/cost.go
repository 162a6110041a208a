package rule

import (
	"fmt"
	"regexp"

	"cel.dev/cel-go/common/cost"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"

	"sluice/internal/must"
	"sluice/internal/regex"
)

// Limits of a rule.
const (
	// maxCost bounds one evaluation, in the units of CEL: one for an operation, and for ten bytes that it reads. It is
	// the limit of Kubernetes.
	maxCost      = 1_000_000
	bytesPerUnit = 10
	// maxComputedPattern is the size of a regular expression that is not a constant, and so is compiled for each match.
	maxComputedPattern = 1000

	maxRuleBytes = 32 << 10
	// MaxTotalBytes is the length of the different rules of a configuration together.
	MaxTotalBytes = 1 << 20
)

// ErrTooCostly is the result of a rule that needs too much work for a request.
var ErrTooCostly = fmt.Errorf("its evaluation costs more than the limit of %d", maxCost)

// estimator knows the costs that CEL's own model leaves out. It has the sizes of a rule's constant regular expressions,
// by their texts.
type estimator map[string]int

// CallCost implements [cost.ActualCostEstimator].
func (e estimator) CallCost(function, _ string, args []ref.Val, result ref.Val) *uint64 {
	switch function {
	case "split":
		return new(1 + length(args[0])/bytesPerUnit + length(result))
	case "lowerAscii", overloads.Size, overloads.TypeConvertInt, overloads.TypeConvertUint, overloads.TypeConvertDouble,
		overloads.TypeConvertDuration, overloads.TypeConvertTimestamp:
		if text, ok := args[0].(types.String); ok && len(text) >= bytesPerUnit {
			return new(1 + length(text)/bytesPerUnit)
		}
	case operators.Add:
		if list, ok := args[1].(traits.Lister); ok { // lists that are doubled again and again take no memory
			return new(1 + length(list))
		}
	case overloads.Matches:
		pattern, _ := args[1].(types.String)
		if size, constant := e[string(pattern)]; constant {
			return new(matchCost(size, length(args[0])))
		}
		return new(maxComputedPattern + length(pattern) + matchCost(maxComputedPattern/10, length(args[0])))
	}
	return nil
}

// length returns the bytes of a text or the items of a list.
func length(v ref.Val) uint64 {
	switch v := v.(type) {
	case types.String:
		return uint64(len(v))
	case traits.Lister:
		size, _ := v.Size().(types.Int)
		return uint64(size)
	}
	return 0
}

// matchCost is that of the worst case, in which each byte is compared in every state.
func matchCost(states int, bytes uint64) uint64 { return 1 + uint64(states)*bytes/bytesPerUnit }

// match is the function matches. CEL counts a cost after the work, so this checks it before.
func match(expression *regexp.Regexp, states int, text ref.Val) ref.Val {
	s, ok := text.(types.String)
	if !ok {
		return types.NoSuchOverloadErr()
	}
	if matchCost(states, length(s)) > maxCost {
		return types.WrapErr(ErrTooCostly)
	}
	return types.Bool(expression.MatchString(string(s)))
}

// matchComputed is match with a regular expression that comes from the request.
func matchComputed(text, pattern ref.Val) ref.Val {
	source, ok := pattern.(types.String)
	if !ok {
		return types.NoSuchOverloadErr()
	}
	budget := regex.Budget{Limit: maxComputedPattern}
	states, err := budget.Take(string(source))
	if err != nil {
		return types.WrapErr(err)
	}
	expression, err := regexp.Compile(string(source))
	if err != nil {
		return types.WrapErr(err)
	}
	return match(expression, states, text)
}

// constantPatterns returns the option that compiles a rule's constant regular expressions within a budget.
func (e estimator) constantPatterns(budget *regex.Budget) interpreter.PlannerOption {
	compile := func(call interpreter.InterpretableCall, pattern string) (interpreter.InterpretableCall, error) {
		states, err := budget.Take(pattern)
		if err != nil {
			return nil, err
		}
		expression, err := regexp.Compile(pattern)
		if err != nil {
			return nil, err
		}
		e[pattern] = states
		matches := func(args ...ref.Val) ref.Val { return match(expression, states, args[0]) }
		return interpreter.NewCall(call.ID(), call.Function(), call.OverloadID(), call.Args(), matches), nil
	}
	return interpreter.CompileRegexConstants(
		&interpreter.RegexOptimization{Function: overloads.Matches, RegexIndex: 1, Factory: compile})
}

// costLimit returns the option that ends an evaluation at maxCost, with a panic for [recoverCost].
func (e estimator) costLimit() interpreter.PlannerOption {
	tracker := must.Get(cost.NewTracker(e, cost.TrackerLimit(maxCost)))
	return interpreter.CostObserver(interpreter.CostTrackerFactory(tracker.Clone))
}

// recoverCost turns the panic of an evaluation that is too costly into its error. It must be deferred.
func recoverCost(err *error) {
	switch cause := recover().(type) {
	case nil:
	case cost.LimitExceededError:
		*err = ErrTooCostly
	default:
		panic(cause)
	}
}
