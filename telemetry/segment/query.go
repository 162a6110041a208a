package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/regex"
)

// Query selects the lines that meet all conditions that are not zero.
type Query struct {
	Since, Until time.Time // of the line's time: Since ≤ time < Until
	RequestID    string
	Tenant       string
	Route        string
	Status       string        // 503, 5xx or >=400
	SlowerThan   time.Duration // duration_ms above this
	Grep         string        // a regular expression (RE2)
	Texts        []string      // texts that a line must contain, as written in the log
	Where        func(line []byte) bool
	Limit        int    // maximum number of lines. Default: 100
	After        string // cursor of an earlier search
}

func (q *Query) limit() int { return cmp.Or(max(q.Limit, 0), 100) }

// matcher is a compiled Query.
type matcher struct {
	since, until int64 // Unix milliseconds; until is exclusive
	needles      [][]byte
	must         [][]uint64 // a block must have at least one key of each group
	status       statusRange
	slower       float64 // milliseconds; 0: any
	grep         *regexp.Regexp
	where        func(line []byte) bool // nil: all
}

type statusRange struct{ min, max int }

// MatchStatus reports whether a status matches a filter such as 503, 5xx or >=400. The empty filter matches every
// status, and one that cannot be read none.
func MatchStatus(filter string, status int) bool {
	if filter == "" {
		return true
	}
	r, err := parseStatus(filter)
	return err == nil && r.min <= status && status <= r.max
}

func parseStatus(s string) (statusRange, error) {
	if s == "" {
		return statusRange{}, nil
	}
	if len(s) == 3 && strings.HasSuffix(s, "xx") && s[0] >= '1' && s[0] <= '5' {
		n := int(s[0]-'0') * 100
		return statusRange{n, n + 99}, nil
	}
	digits := s
	if s[0] == '<' || s[0] == '>' {
		digits = strings.TrimPrefix(s[1:], "=")
	}
	n, err := strconv.Atoi(digits)
	if err != nil || n < 100 || n > 599 {
		return statusRange{}, fmt.Errorf("%q is not a status: write 503, 5xx or >=400", digits)
	}
	byOperator := map[string]statusRange{"": {n, n}, ">=": {n, 999}, "<=": {1, n}, ">": {n + 1, 999}, "<": {1, n - 1}}
	return byOperator[s[:len(s)-len(digits)]], nil
}

// Check returns an error when the query is invalid. [Part] returns which part is.
func (q *Query) Check() error {
	if _, err := compile(q, strconv.Quote); err != nil {
		return err
	}
	if _, _, err := parseCursor(q.After); err != nil && q.After != "" {
		return &partError{"after", err}
	}
	return nil
}

// partError is an error in one part of a query.
type partError struct {
	part string
	err  error
}

func (e *partError) Error() string { return e.err.Error() }
func (e *partError) Unwrap() error { return e.err }

// Part returns the part of the query that an error of [Query.Check] is about: status, grep or after.
func Part(err error) string {
	if e, ok := errors.AsType[*partError](err); ok {
		return e.part
	}
	return ""
}

func compile(q *Query, quote func(string) string) (*matcher, error) {
	m := &matcher{
		since: -1 << 62, until: 1 << 62, slower: float64(q.SlowerThan) / float64(time.Millisecond), where: q.Where,
	}
	if !q.Since.IsZero() {
		m.since = q.Since.UnixMilli()
	}
	if !q.Until.IsZero() {
		m.until = q.Until.UnixMilli()
	}
	var err error
	if m.status, err = parseStatus(q.Status); err != nil {
		return nil, &partError{"status", err}
	}
	for _, f := range [...]struct{ field, kind, value string }{
		{`request_id`, keyRequest, q.RequestID}, // also the end of upstream_request_id
		{`"tenant`, keyTenant, q.Tenant}, {`"route`, keyRoute, q.Route},
	} {
		if f.value == "" {
			continue
		}
		written := quote(f.value)
		m.needles = append(m.needles, []byte(f.field+`":"`+written+`"`))
		h := hash2(f.kind, []byte(written))
		m.must = append(m.must, []uint64{h})
		if f.kind != keyRequest {
			m.mustClass(h)
		}
	}
	for _, text := range q.Texts {
		m.needles = append(m.needles, []byte(text))
	}
	if m.status.min > 0 && m.status.min == m.status.max {
		m.must = append(m.must, []uint64{hash2(keyStatus, strconv.AppendInt(nil, int64(m.status.min), 10))})
	} else {
		m.mustClass(0)
	}
	if q.Grep != "" {
		if m.grep, err = regex.Compile(q.Grep); err != nil {
			return nil, &partError{"grep", err}
		}
		if literal, _ := m.grep.LiteralPrefix(); regexp.QuoteMeta(literal) == q.Grep {
			m.grep = nil
			m.needles = append(m.needles, []byte(literal))
		}
	}
	return m, nil
}

// mustClass requires a key of h with one of the status classes of the query.
func (m *matcher) mustClass(h uint64) {
	if m.status.min == 0 {
		return
	}
	var group []uint64
	for class := m.status.min / 100; class <= m.status.max/100; class++ {
		group = append(group, hashClass(h, class))
	}
	m.must = append(m.must, group)
}

// mayMatch reports whether a block may contain a matching line.
func (m *matcher) mayMatch(b *block) bool {
	if b.maxTime < m.since || b.minTime >= m.until {
		return false
	}
	for _, group := range m.must {
		if !slices.ContainsFunc(group, b.filter.has) {
			return false
		}
	}
	return true
}

func (m *matcher) matches(line []byte) bool {
	for _, n := range m.needles {
		if !bytes.Contains(line, n) {
			return false
		}
	}
	if m.status.min > 0 {
		s := Status(line)
		inRange := m.status.min <= s && s <= m.status.max
		if !inRange && (m.status != statusRange{500, 599} || !hasFailed(line)) {
			return false
		}
	}
	if m.since > -1<<62 || m.until < 1<<62 {
		if at, ok := Time(line); !ok || at < m.since || at >= m.until {
			return false
		}
	}
	if m.slower > 0 {
		if d, ok := Number(line, "duration_ms"); !ok || d <= m.slower {
			return false
		}
	}
	if m.grep != nil && !m.grep.Match(line) {
		return false
	}
	return m.where == nil || m.where(line)
}
