package conf

import (
	"strconv"
	"strings"
)

// report collects the problems of one document.
type report struct {
	file      string
	problems  Problems
	failed    map[string]bool // paths with an error, about which nothing more is reported
	nodes     int             // of all files, with aliases expanded
	textBytes int             // of their values, with aliases, variables and files expanded
	lines     int             // of all files
	listed    int             // networks of the address lists in variables and files
	count     map[problemKind]int
}

// problemKind says what a problem leads to. Each kind is counted by itself, so that advice neither displaces a warning
// that fails a check, nor adds up to one.
type problemKind struct {
	severity Severity
	advisory bool
	opens    bool
}

var (
	errorKind   = problemKind{severity: SeverityError}
	openingKind = problemKind{severity: SeverityError, opens: true}
	warningKind = problemKind{severity: SeverityWarning}
	adviceKind  = problemKind{severity: SeverityWarning, advisory: true}
)

func newReport(file string) *report {
	return &report{file: file, failed: map[string]bool{}, count: map[problemKind]int{}}
}

// maxProblems limits how many problems of each kind are reported for one file.
const maxProblems = 200

// at adds an error.
func (r *report) at(pos Position, path, message, hint string) {
	r.addFirst(Problem{Position: pos, Path: path, Message: message, Hint: hint})
}

// addFirst adds an error. Only the first error at a path is kept, because it is the cause of the others.
func (r *report) addFirst(p Problem) {
	if p.Path != "" && r.failed[p.Path] {
		return
	}
	r.failed[p.Path] = true
	r.add(p)
}

// full reports whether further errors are only counted, so that they need no hints.
func (r *report) full() bool { return r.count[errorKind] >= maxProblems }

// warnAt adds a warning.
func (r *report) warnAt(pos Position, path, message, hint string) {
	r.add(Problem{Position: pos, Path: path, Severity: SeverityWarning, Message: message, Hint: hint})
}

func (r *report) add(p Problem) {
	kind := problemKind{p.Severity, p.Advisory, p.opens}
	r.count[kind]++
	if r.count[kind] <= maxProblems {
		r.problems = append(r.problems, p)
	}
}

func (r *report) finish() Problems {
	r.problems.Sort()
	for _, kind := range []problemKind{errorKind, openingKind, warningKind, adviceKind} {
		if n := r.count[kind]; n > maxProblems {
			r.problems = append(r.problems, Problem{
				Position: r.problems[len(r.problems)-1].Position, Severity: kind.severity, Advisory: kind.advisory,
				Message: counted(n-maxProblems, "further problem") + " not shown",
				Hint:    "correct the first ones and check again",
				Omitted: n - maxProblems, opens: kind.opens,
			})
		}
	}
	return r.problems
}

// keyPath returns the path of key in the mapping at base.
func keyPath(base, key string) string {
	if !consistsOf(key, letters+digits+"_-") {
		return base + "[" + strconv.Quote(key) + "]"
	}
	if base == "" {
		return key
	}
	return base + "." + key
}

// ServicePath returns the path of a service, as messages and [Document.Given] spell it.
func ServicePath(name string) string { return keyPath("services", name) }

// indexPath returns the path of element i of the list at base.
func indexPath(base string, i int) string { return base + "[" + strconv.Itoa(i) + "]" }

// parentPath returns the path around path, or "" for a section of the document. It is the inverse of keyPath
// and indexPath.
func parentPath(path string) string {
	if strings.HasSuffix(path, `"]`) {
		// A quoted key may itself contain brackets and dots, so try the quotes from the right to find the
		// bracket that opens it.
		for i := strings.LastIndex(path[:len(path)-1], `["`); i >= 0; i = strings.LastIndex(path[:i], `["`) {
			if _, err := strconv.Unquote(path[i+1 : len(path)-1]); err == nil {
				return path[:i]
			}
		}
	}
	return path[:max(0, strings.LastIndexAny(path, ".["))]
}
