package cli

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"sluice/internal/netset"
	"sluice/internal/timetext"
	"sluice/tenant/auth"
)

var keyColumns = []string{"tenant", "name", "key", "hash", "expires", "notes", "permissions", "routes", "addresses"}

// otherColumnNames are the columns of keyColumns as spreadsheets call them.
var otherColumnNames = map[string]string{
	"apikey": "key", "tenantid": "tenant", "expiresat": "expires", "note": "notes", "permission": "permissions",
	"route": "routes",
}

// keyColumn returns the one of keyColumns that a cell of the header names, or "".
func keyColumn(title string) string {
	word := strings.Join(strings.FieldsFunc(strings.ToLower(title), func(r rune) bool {
		return unicode.IsSpace(r) || r == '_' || r == '-'
	}), "")
	if slices.Contains(keyColumns, word) {
		return word
	}
	return otherColumnNames[word]
}

// keyTable is CSV with commas, semicolons or tabs.
type keyTable struct {
	header []string
	line   int // of the header, from 1
	comma  rune
	body   []byte // what follows the header
}

// maxTitleLines is how many lines a spreadsheet may have above its header.
const maxTitleLines = 20

// findKeyTable returns the table whose header is the first line with a column key or hash, or nil.
func findKeyTable(data []byte) *keyTable {
	t := &keyTable{body: data}
	for line := range bytes.Lines(data) {
		t.line++
		t.body = t.body[len(line):]
		for _, t.comma = range ",;\t" {
			t.header, _ = t.reader(line).Read() // what is not CSV is no header
			if slices.ContainsFunc(t.header, namesSecret) {
				return t
			}
		}
		if t.line > maxTitleLines {
			break
		}
	}
	return nil
}

func namesSecret(title string) bool { return keyColumn(title) == "key" || keyColumn(title) == "hash" }

func (t *keyTable) reader(text []byte) *csv.Reader {
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma = t.comma
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = t.comma != '\t'
	return r
}

// keys returns the keys of the rows, and the columns with values that it has left out. ignored are titles or numbers of
// columns that restrict nothing.
func (t *keyTable) keys(ignored []string) (keys []oldKey, leftOut []string, _ error) {
	columns := make([]string, len(t.header))
	for i, title := range t.header {
		if t.isIgnored(i, ignored) {
			continue
		}
		columns[i] = keyColumn(title)
		if columns[i] != "" && slices.Contains(columns[:i], columns[i]) {
			return nil, nil, fmt.Errorf("line %d: the column %s is repeated", t.line, t.called(i))
		}
	}
	for r := t.reader(t.body); ; {
		row, err := r.Read()
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, nil, fmt.Errorf("line %d: %w", t.line+wrong.StartLine, wrong.Err)
		}
		if errors.Is(err, io.EOF) {
			return keys, leftOut, nil
		}
		line, _ := r.FieldPos(0)
		line += t.line
		for i := range row {
			row[i] = strings.TrimSpace(row[i])
		}
		if strings.Join(row, "") == "" { // spreadsheets end with empty rows
			continue
		}
		for i, value := range row[:min(len(row), len(columns))] {
			if columns[i] != "" || value == "" || nullCell.MatchString(value) || t.isIgnored(i, ignored) {
				continue
			}
			if mayRestrict(t.header[i], value) {
				return nil, nil, fmt.Errorf("line %d: the column %s is unknown, and may restrict the keys; "+
					"first delete the rows of keys that are revoked, disabled or expired, or they become valid again; "+
					"then rename the column to one of %s, or add --ignore-column %[2]s",
					line, t.called(i), strings.Join(keyColumns, ", "))
			}
			if !slices.Contains(leftOut, t.called(i)) {
				leftOut = append(leftOut, t.called(i))
			}
		}
		keys = append(keys, keyOfRow(line, columns, row))
	}
}

// called returns the title of a column in quotes, or its number if it has none.
func (t *keyTable) called(i int) string {
	if title := strings.TrimSpace(t.header[i]); title != "" {
		return strconv.Quote(title)
	}
	return strconv.Itoa(i + 1)
}

func (t *keyTable) isIgnored(i int, ignored []string) bool {
	return slices.ContainsFunc(ignored, func(name string) bool {
		return name == strconv.Itoa(i+1) || strings.EqualFold(name, strings.TrimSpace(t.header[i]))
	})
}

var (
	restrictingTitle = regexp.MustCompile(`(?i)expir|valid|until|ttl|activ|abled|revo[kc]|block|suspend|delet|status|` +
		`scope|permi|role|group|acl|allow|deny|whitelist|restrict|limit|quota|route|path|method|origin|cidr|network|` +
		`(^|[^a-z])(ips?|state)([^a-z]|$)|^\s*ad+res`)
	// endingTitle matches titles that say that a key has ended, unless they are a harmlessTitle.
	endingTitle = regexp.MustCompile(`(?i)(en|dis)able|banned|locked|archiv|cancel|remov|retir|terminated|withdraw|` +
		`discard|destroy|trash|paused|frozen|compromis|leaked|not.?after|` +
		`(^|[^a-z])(exp|(end(s|ed)?|closed)(at|on|date|time)?)([^a-z]|$)`)
	harmlessTitle = regexp.MustCompile(`(?i)^(end.?(user|customer|point)(.?(id|name|email))?|(front|back).?end)$|` +
		`(url|policy)$`)
	switchValue = regexp.MustCompile(`(?i)^(true|false|yes|no|(in)?active|(en|dis)abled|revoked|expired|b?locked|` +
		`deactivated|suspended|deleted|removed|banned|archived|cancell?ed|retired|terminated|paused|invalid)$`)
)

// mayRestrict reports whether a cell of an unknown column may say that the key opens less than it would without it: by
// the column's title, or because it is a switch, a network or a date in the future.
func mayRestrict(title, value string) bool {
	at, notTime := timetext.Parse(timetext.YearFirst(value))
	_, notNetwork := netset.Parse(append(listInCell(value), "")[0])
	inFuture := notTime == nil && at.After(time.Now())
	ends := endingTitle.MatchString(title) && !harmlessTitle.MatchString(title)
	return ends || restrictingTitle.MatchString(title) || switchValue.MatchString(value) || notNetwork == nil || inFuture
}

// listInCell returns the entries of a list. It may be an array of PostgreSQL, JSON or Python, whose entries may have
// quotes, or have spaces, line breaks, commas, semicolons or bars between them.
func listInCell(value string) (entries []string) {
	bracketed := len(value) >= 2 && slices.Contains([]string{"{}", "[]"}, value[:1]+value[len(value)-1:])
	if bracketed {
		value = value[1 : len(value)-1]
	}
	for _, match := range listEntry.FindAllStringSubmatch(value, -1) {
		entries = append(entries, escaped.ReplaceAllString(match[1], "$1")+match[2]+match[3])
	}
	return entries
}

var (
	listEntry = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s\p{Z},;|]+)`)
	escaped   = regexp.MustCompile(`\\(.)`)
	// nullCell is how databases and data frames write a cell without a value.
	nullCell = regexp.MustCompile(`^((?i:null)|\\N|None|NaN|nan|NaT)$`)
	// neverCell matches the words and the far dates by which other systems say that a key does not expire: the years
	// from 2099 on, and the end of 32-bit Unix time.
	neverCell = regexp.MustCompile(`(?i)^(never|\+?infinity|2038-01-1[89][ T].*|2038-01-19|` +
		`(\d\d?[-/.]\d\d?[-/.])?(2099|2[1-9]\d\d|[3-9]\d{3})([-/. T].*)?)$`)
)

func keyOfRow(line int, columns, row []string) oldKey {
	k := oldKey{place: fmt.Sprintf("line %d", line), settings: map[string]any{}}
	own := map[string]*string{"tenant": &k.tenant, "name": &k.name, "key": &k.text, "hash": &k.hash}
	for i, value := range row {
		var err error
		switch {
		case value == "":
		case i >= len(columns):
			k.problem = errors.New("it has more cells than the header; put a cell with a separator in quotes")
			return k
		case columns[i] == "":
		case nullCell.MatchString(value) && columns[i] == "tenant":
			err = fmt.Errorf("%q is no tenant; write its id, or leave the cell empty and add --tenant", value)
		case nullCell.MatchString(value) && columns[i] != "key": // the gateway says what is wrong with such a key
		case own[columns[i]] != nil:
			*own[columns[i]] = value
		case columns[i] == "notes":
			k.settings["notes"] = value
		case columns[i] == "expires":
			err = k.setExpiry(timetext.YearFirst(value))
		default:
			err = k.setList(columns[i], value)
		}
		if err != nil {
			k.problem = fmt.Errorf("%s: %w", columns[i], err)
		}
	}
	if k.hash != "" && nullCell.MatchString(k.text) {
		k.text = ""
	}
	return k
}

// setExpiry sets when a key expires, unless the cell says that it never does.
func (k *oldKey) setExpiry(value string) error {
	if neverCell.MatchString(value) {
		return nil
	}
	at, err := timetext.Parse(value)
	k.settings["expires"] = at.Format(time.RFC3339)
	return err
}

// setList sets the permissions, routes or addresses of a key. An empty array is like an empty cell.
func (k *oldKey) setList(column, value string) (err error) {
	entries := listInCell(value)
	for _, entry := range entries { // a placeholder says nothing about what the list was
		if kind := auth.Placeholder(entry); kind != "" && strings.Trim(entry, "/*:0") != "" && len(entry) > 1 {
			return fmt.Errorf("%q is %s; write the list, or leave the cell empty", entry, kind)
		}
	}
	switch {
	case len(entries) == 0:
	case column == "addresses":
		k.settings[column], err = parseNetworks(entries)
	default:
		k.settings[column] = entries
	}
	return err
}
