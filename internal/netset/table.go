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

// table says where the rows of a table with a header have their network.
type table struct {
	comma       rune
	first, last int // columns; they differ for a range
}

// The names of columns, in lower case.
var (
	networkColumn = regexp.MustCompile(`^(.*[ _-])?(ip(v[46])?|(ip[ _-]?)?address|cidr|network|prefix|subnet|range)(e?s)?$`)
	firstColumn   = regexp.MustCompile(`^(ip[ _-]?)?(start|from|first)([ _-]?(ip|address))?$`)
	lastColumn    = regexp.MustCompile(`^(ip[ _-]?)?(end|to|last)([ _-]?(ip|address))?$`)
)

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
	t.first = slices.IndexFunc(names, firstColumn.MatchString)
	t.last = slices.IndexFunc(names, lastColumn.MatchString)
	if t.first >= 0 && t.last >= 0 {
		return t, true
	}
	t.first = slices.IndexFunc(names, networkColumn.MatchString)
	t.last = t.first
	if t.first < 0 {
		return t, false
	}
	only := !slices.ContainsFunc(names[t.first+1:], networkColumn.MatchString)
	return t, t.first == 0 || only
}

func (t table) reader(text string) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma = t.comma
	r.Comment = '#'
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = t.comma != '\t'
	return r
}

// parse returns the networks of the rows. The header is in the line before them.
func (t table) parse(rows string, header int) (all []netip.Prefix, _ *LineError) {
	for r := t.reader(rows); ; {
		row, err := r.Read()
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, &LineError{Line: header + wrong.StartLine, Text: `"`,
				Why: "is not where CSV allows it; put the whole cell in quotes, and double those in it"}
		}
		if err == io.EOF {
			return all, nil
		}
		if strings.TrimSpace(strings.Join(row, "")) == "" { // spreadsheets end with empty rows
			continue
		}
		cell := func(i int) string {
			if i >= len(row) {
				return ""
			}
			return strings.TrimSpace(strings.Map(visible, row[i]))
		}
		word := cell(t.first)
		if t.last != t.first {
			word += "-" + cell(t.last)
		}
		networks, wrong := Parse(word)
		if wrong != nil {
			line, _ := r.FieldPos(0)
			wrong.Line = header + line
			return nil, wrong
		}
		all = append(all, networks...)
		if len(all) > MaxList {
			line, _ := r.FieldPos(0)
			return nil, tooLong(header+line, word)
		}
	}
}
