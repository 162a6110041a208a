package conf

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// Position is a place in a configuration file. Line and Column count from 1, Column in characters. A Line of 0
// means the file as a whole.
type Position struct {
	File   string `json:"file"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`
}

// String returns file:line:column, which editors and terminals turn into a link.
func (p Position) String() string {
	if p.Line == 0 {
		return p.File
	}
	return p.File + ":" + strconv.Itoa(p.Line) + ":" + strconv.Itoa(p.Column)
}

// from returns the line of p for a message about the position other, with the file if that is another one.
func (p Position) from(other Position) string {
	if p.File == other.File {
		return "line " + strconv.Itoa(p.Line)
	}
	return p.File + ":" + strconv.Itoa(p.Line)
}

// Severity says whether a problem prevents the use of the document.
type Severity int

// An error refuses the document; a warning does not.
const (
	SeverityError Severity = iota
	SeverityWarning
)

// String returns "error" or "warning".
func (s Severity) String() string {
	if s == SeverityWarning {
		return "warning"
	}
	return "error"
}

// MarshalText is [Severity.String].
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText takes any word but "warning" for an error.
func (s *Severity) UnmarshalText(text []byte) error {
	*s = SeverityError
	if string(text) == SeverityWarning.String() {
		*s = SeverityWarning
	}
	return nil
}

// Problem is one error or warning about a document, with its position and with what would be right. It
// implements error. It never quotes a secret or a value from the environment.
type Problem struct {
	Position          // in JSON, its members stand beside the others
	Path     string   `json:"path,omitempty"` // such as services.items.balance; empty for the file as a whole
	Severity Severity `json:"severity"`
	Message  string   `json:"message"`        // what is wrong
	Hint     string   `json:"hint,omitempty"` // what would be right; may be empty
	Unsafe   bool     `json:"-"`              // a warning that [Problems.Strict] makes an error
	Advisory bool     `json:"-"`              // a warning that does not fail the check for production
	Absent   bool     `json:"-"`              // a variable, or a file with a secret, is not there or not readable
	Omitted  int      `json:"-"`              // it stands for so many problems that are not listed

	opens bool // an error that an opt-out on a route would end: see [LoadDraft]
}

// Error returns "file:line:column: path: what is wrong; what would be right".
func (p Problem) Error() string { return p.Position.String() + ": " + p.headline() + p.Advice() }

// Advice returns the hint as the end of a sentence, or "".
func (p Problem) Advice() string {
	if p.Hint == "" {
		return ""
	}
	return "; " + p.Hint
}

func (p Problem) headline() string {
	if p.Path == "" {
		return p.Message
	}
	return p.Path + ": " + p.Message
}

// Problems are all problems of a document, in the order of the file.
type Problems []Problem

// MarshalJSON returns a list even when there are no problems.
func (p Problems) MarshalJSON() ([]byte, error) { return json.Marshal(append([]Problem{}, p...)) }

// Err returns the errors in p joined into one, or nil when there are only warnings.
func (p Problems) Err() error {
	var errs []error
	for _, problem := range p {
		if problem.Severity == SeverityError {
			errs = append(errs, problem)
		}
	}
	return errors.Join(errs...)
}

// Count returns the numbers of errors and warnings.
func (p Problems) Count() (errors, warnings int) {
	for _, problem := range p {
		if problem.Severity == SeverityError {
			errors++
		}
	}
	return errors, len(p) - errors
}

// Strict makes errors of the warnings about unsafe settings.
func (p Problems) Strict() {
	for i := range p {
		if p[i].Unsafe {
			p[i].Severity = SeverityError
		}
	}
}

// Sort orders p by position. At the same place, errors come before warnings.
func (p Problems) Sort() {
	slices.SortStableFunc(p, func(a, b Problem) int {
		return cmp.Or(
			cmp.Compare(a.Position.File, b.Position.File),
			cmp.Compare(a.Position.Line, b.Position.Line),
			cmp.Compare(a.Position.Column, b.Position.Column),
			cmp.Compare(a.Severity, b.Severity),
			cmp.Compare(a.Path, b.Path),
		)
	})
}

// Summary returns the last line of a report, such as "2 errors, 1 warning. Nothing was applied.", or an empty
// text when there are no problems.
func (p Problems) Summary() string {
	errors, warnings := p.Count()
	switch {
	case errors > 0 && warnings > 0:
		return counted(errors, "error") + ", " + counted(warnings, "warning") + ". Nothing was applied."
	case errors > 0:
		return counted(errors, "error") + ". Nothing was applied."
	case warnings > 0:
		return counted(warnings, "warning") + "."
	}
	return ""
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
