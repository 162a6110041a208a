package netset

import (
	"encoding/csv"
	"errors"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// table is a list whose header says where the rows have their network.
type table struct {
	comma       rune
	first, last int // columns; they differ for a range
	mask        int // the column with netmasks or prefix lengths; -1: none
	further     []furtherColumn

	action string // of the list
	header int    // its line
	rows   string
}

// The names of columns, in lower case.
var (
	networkColumn = regexp.MustCompile(`^(.*[ _-])?(ip(v[46])?|(ip[ _-]?)?address|cidr|network|prefix|subnet|range)(e?s)?$`)
	firstColumn   = regexp.MustCompile(`^(ip[ _-]?)?(start|from|first)([ _-]?(ip|address))?$`)
	lastColumn    = regexp.MustCompile(`^(ip[ _-]?)?(end|to|last)([ _-]?(ip|address))?$`)
	maskColumn    = regexp.MustCompile(`^((net|sub[ _-]?net|network|cidr|prefix|mask)[ _-]?)?` +
		`(mask|len|length|bits|cidr|prefix|subnet)$`)
)

// maxTitleLines is how many lines a spreadsheet may have above its header.
const maxTitleLines = 20

// findTable returns the table whose header is the last possible one before the first line with an address. number is
// that of the first line of text.
func findTable(text string, number int, action string) (found table, ok bool) {
	rest, last := text, number+maxTitleLines
	for line := range strings.Lines(text) {
		if number > last || slices.ContainsFunc(strings.FieldsFunc(line, isSeparator), looksLikeAddress) {
			break
		}
		rest = rest[len(line):]
		if t, isHeader := tableOf(line); isHeader {
			found, ok = t, true
			found.action = action
			found.header = number
			found.rows = rest
		}
		number++
	}
	return found, ok
}

func isSeparator(c rune) bool { return strings.ContainsRune(" \t\r\n,;|\"'", c) }

// tableOf returns the table whose columns header names. Of several columns with addresses it takes only the very first
// one of the table, because a wrong guess would list other people.
func tableOf(header string) (t table, ok bool) {
	t.comma = ','
	if i := strings.IndexAny(header, ",;\t|"); i >= 0 {
		t.comma = rune(header[i])
	}
	names, err := t.reader(header).Read()
	if err != nil {
		return t, false
	}
	for i, name := range names {
		names[i] = strings.ToLower(strings.TrimSpace(strings.Map(visible, name)))
	}
	if !t.findColumns(names) {
		return t, false
	}
	for i, name := range names {
		if i != t.first && i != t.last && i != t.mask {
			t.further = append(t.further, newFurtherColumn(i, name))
		}
	}
	return t, true
}

// findColumns sets the columns that are read, and reports whether they are clear.
func (t *table) findColumns(names []string) bool {
	t.mask = -1
	t.first = slices.IndexFunc(names, firstColumn.MatchString)
	t.last = slices.IndexFunc(names, lastColumn.MatchString)
	if t.first >= 0 && t.last >= 0 {
		return true
	}
	t.first = slices.IndexFunc(names, networkColumn.MatchString)
	t.last = t.first
	if t.first < 0 {
		return false
	}
	only := true
	for i, name := range names {
		if i != t.first && t.mask < 0 && maskColumn.MatchString(name) {
			t.mask = i
		} else if i != t.first && networkColumn.MatchString(name) {
			only = false
		}
	}
	return t.first == 0 || only
}

func (t *table) reader(text string) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma = t.comma
	r.Comment = '#'
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = t.comma != '\t'
	return r
}

// parse returns the networks of the rows.
func (t *table) parse() (all []netip.Prefix, _ *LineError) {
	for r := t.reader(t.rows); ; {
		row, err := r.Read()
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, &LineError{Line: t.header + wrong.StartLine, Text: `"`,
				Why: "is not where CSV allows it; put the whole cell in quotes, and double those in it"}
		}
		if err == io.EOF {
			break
		}
		if strings.TrimSpace(strings.Join(row, "")) == "" { // spreadsheets end with empty rows
			continue
		}
		line, _ := r.FieldPos(0)
		line += t.header
		networks, wrong := t.parseRow(row, line)
		if wrong != nil {
			wrong.Line = line
			return nil, wrong
		}
		all = append(all, networks...)
		if len(all) > MaxList {
			return nil, tooLong(line, row[t.first])
		}
	}
	for _, column := range t.further {
		if wrong := column.lengths.err(); wrong != nil {
			return nil, wrong
		}
	}
	return all, nil
}

func (t *table) parseRow(row []string, line int) ([]netip.Prefix, *LineError) {
	cell := func(i int) string {
		if i < 0 || i >= len(row) {
			return ""
		}
		return strings.TrimSpace(strings.Map(visible, row[i]))
	}
	word := cell(t.first)
	if strings.Contains(word, " ") {
		word = spacedSlash.ReplaceAllString(word, "$1/$2")
	}
	if t.last != t.first {
		word += "-" + cell(t.last)
	}
	networks, wrong := withMask(word, cell(t.mask))
	if wrong != nil {
		return nil, wrong
	}
	single := t.last == t.first && len(networks) == 1 && networks[0].IsSingleIP()
	for _, column := range t.further {
		if wrong := column.check(cell(column.index), t.action, single); wrong != nil {
			return nil, wrong
		}
		if column.lengths != nil && single {
			column.lengths.note(networks, cell(column.index), line)
		}
	}
	return networks, nil
}

// withMask is [Parse] for a word whose row may have a netmask or a prefix length in a cell of its own. A whole network
// in that cell only says where the address belongs.
func withMask(word, mask string) ([]netip.Prefix, *LineError) {
	networks, wrong := Parse(word)
	if _, err := netip.ParsePrefix(mask); wrong != nil || mask == "" || err == nil {
		return networks, wrong
	}
	address, _, hasOwn := strings.Cut(word, "/")
	masked, wrong := Parse(address + "/" + strings.TrimPrefix(mask, "/"))
	switch {
	case wrong != nil:
		return nil, &LineError{Text: mask, Why: "is neither a netmask nor a prefix length for the address of its row"}
	case hasOwn && !slices.Equal(masked, networks):
		return nil, &LineError{Text: mask, Why: "differs from the prefix length that its network has already"}
	}
	return masked, nil
}
