package conf

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/internal/textfile"
	"sluice/internal/yamlsize"
)

// excerptWidth is the most that an excerpt shows of a long line.
const excerptWidth = 100

// hasExcerpts reports whether a file is small enough to be parsed again, which finding its secrets needs.
func hasExcerpts(text []byte) bool {
	const most = maxNodes / 4
	return bytes.Count(text, []byte("\n")) <= most && yamlsize.Nodes(text) <= most
}

// Render writes p like the messages of a compiler: each with its line of source and, below it, what to write
// instead. A last line counts them. source returns the text of a file, or nil. Secrets in it are masked. With color it
// uses ANSI escapes.
func (p Problems) Render(w io.Writer, source func(file string) []byte, color bool) error {
	var masks map[int][]span
	var lines []string
	paint := func(code, text string) string {
		if !color {
			return text
		}
		return "\x1b[" + code + "m" + text + "\x1b[0m"
	}
	var b strings.Builder
	for i, problem := range p {
		if i == 0 || problem.Position.File != p[i-1].Position.File {
			text, err := textfile.Decode(source(problem.Position.File))
			masks, lines = nil, nil
			if err == nil && hasExcerpts(text) { // in a wrong encoding, secrets cannot be found
				masks, lines = secretSpans(text), strings.Split(string(text), "\n")
			}
		}
		word := paint(ansiRed, problem.Severity.String())
		if problem.Severity == SeverityWarning {
			word = paint(ansiYellow, problem.Severity.String())
		}
		fmt.Fprintf(&b, "%s: %s: %s", paint(ansiBold, problem.Position.String()), word, problem.headline())
		line := problem.Position.Line
		if line < 1 || line > len(lines) || strings.TrimSpace(lines[line-1]) == "" {
			fmt.Fprintln(&b, problem.Advice())
			continue
		}
		e := newExcerpt(strings.TrimSuffix(lines[line-1], "\r"), problem.Position.Column, masks[line])
		number := fmt.Sprint(line)
		fmt.Fprintf(&b, "\n  %s %s\n", paint(ansiDim, number+" |"), e.text)
		caret := strings.TrimRight(strings.Repeat("^", e.length)+" "+problem.Hint, " ")
		fmt.Fprintf(&b, "  %s %*s%s\n", paint(ansiDim, strings.Repeat(" ", len(number))+" |"), e.start, "",
			paint(ansiGreen, caret))
	}
	if s := p.Summary(); s != "" {
		b.WriteString(s + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

const (
	ansiBold   = "1"
	ansiDim    = "2"
	ansiRed    = "1;31"
	ansiGreen  = "32"
	ansiYellow = "1;33"
)

// excerpt is one line of source in the form in which it is shown.
type excerpt struct {
	text   string
	start  int // of the carets, in characters of text
	length int // of the carets, at least 1
}

// span is a part of a line in characters, from 0. A negative end means the end of the line.
type span struct{ start, end int }

func newExcerpt(line string, column int, masks []span) excerpt {
	runes := []rune(line)
	at := min(max(column-1, 0), len(runes))
	end := min(at+tokenLength(runes[at:]), len(runes))
	if m, ok := maskAt(masks, at, len(runes)); ok {
		end = max(end, m.end)
	}
	var shown []rune
	place := make([]int, len(runes)+1) // position in shown of each character of line
	for i := 0; i < len(runes); {
		if m, ok := maskAt(masks, i, len(runes)); ok {
			for ; i < m.end; i++ {
				place[i] = len(shown)
			}
			shown = append(shown, []rune(redacted)...)
			continue
		}
		place[i] = len(shown)
		shown = append(shown, visible(runes[i]))
		i++
	}
	place[len(runes)] = len(shown)
	e := excerpt{start: place[at], length: max(place[end]-place[at], 1)}
	e.cut(shown)
	return e
}

// cut keeps the part of shown around the carets.
func (e *excerpt) cut(shown []rune) {
	from, to := 0, len(shown)
	if to > excerptWidth {
		from = max(0, min(e.start-excerptWidth/2, to-excerptWidth))
		to = from + excerptWidth
		e.length = max(1, min(e.length, to-e.start))
	}
	head, tail := "", ""
	if from > 0 {
		head = "…"
		e.start++
	}
	if to < len(shown) {
		tail = "…"
	}
	e.start -= from
	e.text = strings.TrimRight(head+string(shown[from:to])+tail, " ")
}

// maskAt returns the mask that covers character i of a line of n.
func maskAt(masks []span, i, n int) (span, bool) {
	for _, m := range masks {
		if m.end < 0 {
			m.end = n
		}
		if m.start <= i && i < m.end {
			return m, true
		}
	}
	return span{}, false
}

// visible replaces characters that would move the cursor or hide text.
func visible(c rune) rune {
	if c == '\t' {
		return ' '
	}
	if !unicode.IsPrint(c) || c == utf8.RuneError {
		return '·'
	}
	return c
}

// tokenLength estimates the length of the value or key at the start of line.
func tokenLength(line []rune) int {
	if len(line) == 0 || unicode.IsSpace(line[0]) {
		return 1
	}
	if q := line[0]; q == '"' || q == '\'' {
		for i := 1; i < len(line); i++ {
			if line[i] == '\\' && q == '"' {
				i++
			} else if line[i] == q {
				return i + 1
			}
		}
		return len(line)
	}
	if strings.ContainsRune("{[&*|>-", line[0]) && (len(line) == 1 || line[0] != '-' || line[1] == ' ') {
		return 1
	}
	n := 0
	for n < len(line) {
		c, next := line[n], rune(' ')
		if n+1 < len(line) {
			next = line[n+1]
		}
		if c == '$' && next == '{' { // a variable with its default is one word
			for n < len(line) && line[n] != '}' {
				n++
			}
			n = min(n+1, len(line))
			continue
		}
		endsItem := c == ',' || c == ']' || c == '}'
		endsKey := c == ':' && unicode.IsSpace(next)
		beginsComment := unicode.IsSpace(c) && next == '#'
		if endsItem || endsKey || beginsComment {
			break
		}
		n++
	}
	return max(1, len([]rune(strings.TrimRight(string(line[:n]), " \t"))))
}
