package crs

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"sluice/internal/regex"
	"sluice/internal/resources"
	"sluice/waf/seclang"
)

// Limits of the operator's rules of one profile. The engine and the prefilter each compile them.
const (
	maxOwnFile       = 4 << 20 // bytes of a file with rules, phrases or addresses
	maxOwnDirectives = 20_000
	maxOwnStates     = 500_000 // of regular expressions

	// The engine makes a table of phrases, which takes some hundred times their bytes.
	maxPhraseBytes, phraseMemoryParts = 4 << 20, 2048
)

// ownBudget counts what the operator's rules will take when they are compiled.
type ownBudget struct {
	directives, phraseBytes int
	patterns                regex.Budget
}

// takeDirectives counts the directives of a file.
func (b *ownBudget) takeDirectives(file string, count int) error {
	b.directives += count
	if b.directives > maxOwnDirectives {
		return fmt.Errorf("%s: the files have more than %d directives", file, maxOwnDirectives)
	}
	return nil
}

// takeRule counts the regular expressions and phrases of a rule. Other faults are left to the engine.
func (b *ownBudget) takeRule(r *seclang.Rule, root rootFS) error {
	b.patterns.Limit = maxOwnStates
	for _, link := range r.Links() {
		var patterns []string
		for _, t := range link.Targets {
			if t.Regex {
				patterns = append(patterns, t.Key)
			}
		}
		phrases := 0
		switch strings.ToLower(link.Op.Name) {
		case "rx":
			patterns = append(patterns, link.Op.Arg)
		case "pm":
			phrases = len(link.Op.Arg)
		case "pmfromfile", "pmf":
			name := link.Op.Arg
			if !path.IsAbs(name) {
				name = path.Join(path.Dir(r.File), name)
			}
			text, _ := root.ReadFile(name)
			phrases = len(text)
		}
		if err := b.take(patterns, phrases); err != nil {
			return fmt.Errorf("%s:%d: rule %d: %w", r.File, r.Line, r.ID, err)
		}
	}
	return nil
}

func (b *ownBudget) take(patterns []string, phraseBytes int) error {
	for _, pattern := range patterns {
		if _, err := b.patterns.Take(pattern); errors.Is(err, regex.ErrTooLarge) {
			return err
		}
	}
	if phraseBytes == 0 {
		return nil
	}
	b.phraseBytes += phraseBytes
	if most := resources.Share(phraseMemoryParts, maxPhraseBytes); int64(b.phraseBytes) > most {
		return fmt.Errorf("the phrases of the rules have more than %d KiB together", most>>10)
	}
	return nil
}
