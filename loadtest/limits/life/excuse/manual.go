package excuse

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// CheckQuotes returns an error for each excuse that quotes nothing, or a sentence that its page in docs does not have.
func CheckQuotes(docs fs.FS, tallies ...*Tally) error {
	var all []error
	for _, t := range tallies {
		for _, e := range t.excuses {
			all = append(all, e.checkQuotes(docs))
		}
	}
	return errors.Join(all...)
}

func (e Excuse) checkQuotes(docs fs.FS) error {
	if len(e.Sentences) == 0 {
		return fmt.Errorf("the excuse %q quotes no sentence", e.Name)
	}
	page, err := fs.ReadFile(docs, e.Page)
	if err != nil {
		return fmt.Errorf("read the page of the excuse %q: %w", e.Name, err)
	}
	for _, sentence := range e.Sentences {
		if !strings.Contains(oneLine(string(page)), oneLine(sentence)) {
			return fmt.Errorf("the excuse %q quotes a sentence that docs/%s does not have: %s",
				e.Name, e.Page, sentence)
		}
	}
	return nil
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
