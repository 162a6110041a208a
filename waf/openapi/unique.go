package openapi

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
)

// unique checks uniqueItems. Documents also write that word for sets, whose services drop equal items. So equal
// items are not faults, but minItems counts only different ones.
func (v *validation) unique(rules *arrayRules, list []any) bool {
	if !v.exact && (rules.min < 2 || len(list) < rules.min) {
		return true
	}
	seen := make(map[string]bool, len(list))
	var text []byte
	for _, item := range list {
		text = v.spell(text[:0], item)
		v.stepsLeft -= 1 + len(text)/stepsPerByte
		if v.stepsLeft < 0 {
			return true
		}
		seen[string(text)] = true
		if !v.exact && len(seen) == rules.min {
			return true
		}
	}
	if v.exact {
		return len(seen) == len(list)
	}
	return len(seen) >= rules.min || v.report("minItems", "must have at least "+plural(rules.min, "different item"))
}

// spell appends a text that is the same for equal values. In JSON Schema, 1 and 1.0 are equal; a service that keeps
// texts distinguishes them.
func (v *validation) spell(b []byte, value any) []byte {
	switch value := value.(type) {
	case string:
		return strconv.AppendQuote(b, value)
	case json.Number:
		if n, err := value.Float64(); v.exact && err == nil {
			return strconv.AppendFloat(b, n, 'g', -1, 64)
		}
		return append(b, value...)
	case bool:
		return strconv.AppendBool(b, value)
	case texts:
		return strconv.AppendQuote(b, value[len(value)-1])
	case []any:
		b = append(b, '[')
		for _, item := range value {
			b = append(v.spell(b, item), ',')
		}
		return append(b, ']')
	case map[string]any:
		b = append(b, '{')
		for _, name := range slices.Sorted(maps.Keys(value)) {
			b = append(v.spell(append(strconv.AppendQuote(b, name), ':'), value[name]), ',')
		}
		return append(b, '}')
	}
	return append(b, "null"...)
}
