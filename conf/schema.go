package conf

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"sluice/internal/must"
)

// schemaID identifies the schema; nothing is loaded from there.
const schemaID = "https://docs.sluice.example/configuration.schema.json"

// Schema returns the JSON Schema (2020-12) of the configuration for editors, generated from the declaration of
// [Document]. It describes single values. What depends on other values is checked only by [Load].
func Schema() []byte {
	s := schemaWriter{defs: object{}}
	s.defs["Variable"] = object{
		"type": "string", "pattern": `\$\{`,
		"description": "A value with ${VARIABLE}, ${VARIABLE:-default} or ${file:PATH}, which sluice replaces.",
	}
	root := s.section(reflect.TypeFor[Document]())
	root["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	root["$id"] = schemaID
	root["title"] = "sluice configuration"
	root["patternProperties"] = object{"^x-": object{"description": "A place for anchors; not read."}}
	root["$defs"] = s.defs
	return append(must.Get(json.MarshalIndent(root, "", "  ")), '\n')
}

type object = map[string]any

type schemaWriter struct{ defs object }

// section returns the schema of a struct that is written as a mapping.
func (s *schemaWriter) section(t reflect.Type) object {
	properties, retired := object{}, object{}
	var required []string
	for _, f := range fieldsOf(t) {
		p := s.value(f.typ, f)
		if f.takesNone() {
			p = anyOf(object{"enum": []string{noValue}}, refTo("Variable"), p)
		}
		if f.takesAll() {
			p = anyOf(object{"enum": []string{allValue}}, p)
		}
		p["description"], _ = f.comment()
		if f.retired { // editors suggest only the keys in properties
			retired["^"+f.key+"$"] = p
			continue
		}
		if f.preset != nil {
			var value any
			must.Do(f.preset.Decode(&value))
			p["default"] = value
		}
		properties[f.key] = p
		replaceable := slices.ContainsFunc(f.or, func(key string) bool { return slices.Contains(keysOf(t), key) })
		if f.need && !replaceable {
			required = append(required, f.key)
		}
	}
	o := object{"type": "object", "properties": properties, "additionalProperties": false}
	if len(required) > 0 {
		o["required"] = required
	}
	if len(retired) > 0 {
		o["patternProperties"] = retired
	}
	return o
}

// value returns the schema of a value of type t in the field f.
func (s *schemaWriter) value(t reflect.Type, f field) object {
	switch {
	case t.Kind() == reflect.Pointer:
		return s.value(t.Elem(), f)
	case isSection(t):
		if short, ok := shortField(t); ok {
			return s.define(t, anyOf(s.value(short.typ, short), s.section(t)))
		}
		return s.define(t, s.section(t))
	case oneOrMore(t):
		one := s.value(t.Elem(), f)
		return anyOf(one, object{"type": "array", "items": one})
	case t.Kind() == reflect.Slice:
		list := object{"type": "array", "items": s.value(t.Elem(), f)}
		if !holdsTexts(t) {
			return list
		}
		return anyOf(list, refTo("Variable"))
	case t.Kind() == reflect.Map:
		return object{"type": "object", "propertyNames": object{"minLength": 1},
			"additionalProperties": s.value(t.Elem(), f)}
	case t.Kind() == reflect.Interface, t == errorBodyType:
		return object{}
	case isUnit(t):
		return s.define(t, unitSchema(t))
	}
	return anyOf(scalarSchema(t, f), refTo("Variable"))
}

// define gives the schema of a type the name of the type, and returns a reference to it.
func (s *schemaWriter) define(t reflect.Type, schema object) object {
	s.defs[t.Name()] = schema
	return refTo(t.Name())
}

func refTo(name string) object { return object{"$ref": "#/$defs/" + name} }

func anyOf(schemas ...object) object { return object{"anyOf": schemas} }

func unitSchema(t reflect.Type) object {
	form := unitForms[t]
	forms := []object{{"type": "string", "pattern": form.pattern}}
	switch t {
	case reflect.TypeFor[Duration](), reflect.TypeFor[Size]():
		forms = append(forms, object{"const": 0})
	case reflect.TypeFor[Amount]():
		forms = append(forms, object{"type": "number", "minimum": 0})
	case reflect.TypeFor[Percent]():
		forms = append(forms, object{"type": "number", "minimum": 0, "maximum": 1})
	}
	return object{
		"description": strings.ToUpper(form.noun[:1]) + form.noun[1:] + ", such as " + form.example + ".",
		"anyOf":       append(forms, refTo("Variable")),
	}
}

func scalarSchema(t reflect.Type, f field) object {
	switch t.Kind() {
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.String:
		if f.enum != nil {
			return enumSchema(f.enum)
		}
		// YAML reads 1042 as a number, but it is also a valid name.
		return object{"type": []string{"string", "number", "boolean"}}
	}
	o := object{"type": "integer"}
	if n, err := strconv.ParseInt(f.min, 10, 64); err == nil {
		o["minimum"] = n
	}
	if n, err := strconv.ParseInt(f.max, 10, 64); err == nil {
		o["maximum"] = n
	}
	return o
}

func enumSchema(words []string) object {
	plain := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return strings.HasSuffix(word, anyName) })
	if len(plain) == len(words) {
		return object{"enum": enumValues(words)}
	}
	// Editors suggest the words. The pattern has them too, because Kubernetes gets only that.
	pattern := "^(" + strings.ReplaceAll(strings.Join(words, "|"), anyName, ":.+") + ")$"
	return object{"anyOf": []any{object{"enum": enumValues(plain)}, object{"type": "string", "pattern": pattern}}}
}

// enumValues returns words. Those that a version of YAML reads as numbers, true or false are also returned as such.
func enumValues(words []string) []any {
	var values []any
	for _, w := range words {
		values = append(values, w)
	}
	for _, w := range words {
		if n, err := strconv.ParseFloat(w, 64); err == nil {
			values = append(values, n)
		}
		if w == "on" || w == "off" {
			values = append(values, w == "on")
		}
	}
	return values
}
