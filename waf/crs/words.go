package crs

import (
	"slices"
	"strings"
)

// words is a small set. Each argument is looked up in many, so it tells words apart by their ends and their length,
// and computes no hash.
type words [128][]string

// set returns the words of a text.
func set(text string) *words {
	w := new(words)
	for word := range strings.FieldsSeq(text) {
		w[placeOf(word)] = append(w[placeOf(word)], word)
	}
	return w
}

func placeOf(word string) int {
	return (7*int(word[0]|0x20) + int(word[len(word)-1]|0x20) + 29*len(word)) % len(words{})
}

func (w *words) has(word string) bool { return word != "" && slices.Contains(w[placeOf(word)], word) }

// hasAnyCase is has for a set in ASCII, whatever the case of the word.
func (w *words) hasAnyCase(word string) bool {
	same := func(other string) bool { return len(other) == len(word) && strings.EqualFold(other, word) }
	return word != "" && slices.ContainsFunc(w[placeOf(word)], same)
}
