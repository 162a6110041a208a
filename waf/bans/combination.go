package bans

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sluice/internal/must"
)

// and stands between the conditions of a target of the kind All.
const and = " and "

// splitConditions splits text at each "and" that a target follows. Any other belongs to a value.
func splitConditions(text string) (parts []string) {
	for i, piece := range strings.Split(text, and) {
		word, _, named := strings.Cut(strings.TrimSpace(piece), "=")
		_, notNetwork := parseNetwork(word)
		// A misspelt kind must be an error, and not a part of a pattern that then matches nothing.
		looksLikeKind := named && !strings.ContainsAny(word, " /(")
		if i == 0 || notNetwork == nil || looksLikeKind {
			parts = append(parts, strings.TrimSpace(piece))
		} else {
			parts[len(parts)-1] += and + piece
		}
	}
	return parts
}

// combine returns the target that matches when all parts do. Its text has them in the order of their kinds.
func combine(parts []string) (Target, error) {
	targets := make([]Target, len(parts))
	for i, text := range parts {
		t, err := parseSingle(text)
		switch {
		case err != nil:
			return Target{}, err
		case t.Kind == All || len(parts) < 2:
			return Target{}, errors.New("write several conditions as path=/api/login and agent=curl")
		case slices.ContainsFunc(targets[:i], func(o Target) bool { return o.Kind == t.Kind }):
			return Target{}, fmt.Errorf("%s stands twice, but a request has only one; make a ban for each", t.Kind)
		}
		targets[i] = t
	}
	slices.SortFunc(targets, func(a, b Target) int { return cmp.Compare(a.Kind, b.Kind) })
	texts := make([]string, len(targets))
	for i, t := range targets {
		texts[i] = t.String()
	}
	value := strings.Join(texts, and)
	switch {
	case len(value) > maxValue:
		return Target{}, fmt.Errorf("the conditions are longer than %d bytes together", maxValue)
	case !slices.Equal(splitConditions(value), texts):
		return Target{}, errors.New("a value has the word and before what looks like a condition; write * in its place")
	}
	return Target{All, value}, nil
}

// Parts returns the conditions of a target, in the order of their kinds: the target itself, unless its kind is All.
func (t Target) Parts() (parts []Target) {
	if t.Kind != All {
		return []Target{t}
	}
	for _, text := range splitConditions(t.Value) {
		parts = append(parts, must.Get(parseSingle(text))) // a target is in its normal form
	}
	return parts
}
