package rule

import (
	"slices"
	"strings"
	"sync"

	"cel.dev/cel-go/checker"
	"cel.dev/cel-go/common/containers"
	"cel.dev/cel-go/common/decls"
	celfunctions "cel.dev/cel-go/common/functions"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/stdlib"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"
	"cel.dev/cel-go/parser"

	"sluice/internal/must"
)

// language is standard CEL with the variables of an [Input], and split and lowerAscii of the extension for strings.
type language struct {
	parser       *parser.Parser
	declarations *checker.Env
	interpreter  interpreter.Interpreter
}

var theLanguage = sync.OnceValue(func() *language {
	registry := must.Get(types.NewRegistry())
	names := containers.DefaultContainer
	functions := slices.Concat(stdlib.Functions(), stringFunctions())

	declarations := must.Get(checker.NewEnv(names, registry, checker.CrossTypeNumericComparisons(true)))
	must.Do(declarations.AddIdents(stdlib.Types()...))
	must.Do(declarations.AddFunctions(functions...))
	for _, v := range variables {
		must.Do(declarations.AddIdents(decls.NewVariable(v.name, v.typ)))
	}

	dispatcher := interpreter.NewDispatcher()
	for _, f := range functions {
		bindings := must.Get(f.Bindings())
		if f.Name() == overloads.Matches {
			bindings = []*celfunctions.Overload{{Operator: overloads.Matches, Binary: matchComputed}}
		}
		must.Do(dispatcher.Add(bindings...))
	}
	attributes := interpreter.NewAttributeFactory(names, registry, registry)
	return &language{
		parser:       must.Get(parser.NewParser(parser.Macros(parser.AllMacros...))),
		declarations: declarations,
		interpreter:  interpreter.NewInterpreter(dispatcher, names, registry, registry, attributes),
	}
})

func stringFunctions() []*decls.FunctionDecl {
	text := types.StringType
	splitOverload := decls.MemberOverload("string_split_string", []*types.Type{text, text}, types.NewListType(text),
		decls.BinaryBinding(split))
	lowerOverload := decls.MemberOverload("string_lower_ascii", []*types.Type{text}, text,
		decls.UnaryBinding(lowerASCII))
	return []*decls.FunctionDecl{
		must.Get(decls.NewFunction("split", splitOverload)),
		must.Get(decls.NewFunction("lowerAscii", lowerOverload)),
	}
}

func split(s, separator ref.Val) ref.Val {
	parts := strings.Split(string(s.(types.String)), string(separator.(types.String)))
	return types.NewStringList(types.DefaultTypeAdapter, parts)
}

func lowerASCII(s ref.Val) ref.Val {
	lower := []byte(s.(types.String))
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] = c | 0x20
		}
	}
	return types.String(lower)
}
