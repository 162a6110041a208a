package usage

import (
	"bufio"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Columns returns the titles of the report as a table: its dimensions, its counts, the cost in each unit, the
// credits and the overage of each limit, and the estimates and tokens if it has any.
func (r *Report) Columns() []string {
	columns := slices.Concat(r.By, []string{"requests", "refused", "errors", "bytes_in", "bytes_out"})
	for _, unit := range r.units() {
		columns = append(columns, strings.TrimSuffix("cost_"+unit, "_"))
	}
	for _, c := range r.Total.Credits {
		columns = append(columns, Credits+"_"+c.unit)
	}
	for _, c := range r.Total.Overage {
		columns = append(columns, Overage+"_"+c.unit)
	}
	for _, c := range r.Total.Estimated {
		columns = append(columns, strings.TrimSuffix("estimated_"+c.unit, "_"))
	}
	if len(r.Total.Tokens) > 0 {
		columns = append(columns, "tokens_input", "tokens_cache_read", "tokens_cache_write", "tokens_output")
	}
	return columns
}

// units returns the units of cost in the report. One without any has the plain unit, so that it has that column.
func (r *Report) units() []string {
	units := make([]string, max(1, len(r.Total.Cost)))
	for i, c := range r.Total.Cost {
		units[i] = c.unit
	}
	return units
}

// Figures returns the numbers of a row or of the total, in the order of the columns.
func (r *Report) Figures(s *Sums) []string {
	var figures []string
	for _, n := range []int64{s.Requests, s.Refused, s.Errors, s.BytesIn, s.BytesOut} {
		figures = append(figures, strconv.FormatInt(n, 10))
	}
	for _, unit := range r.units() {
		figures = append(figures, s.Cost.Of(unit).String())
	}
	for _, c := range r.Total.Credits {
		figures = append(figures, s.Credits.Of(c.unit).String())
	}
	for _, c := range r.Total.Overage {
		figures = append(figures, s.Overage.Of(c.unit).String())
	}
	for _, c := range r.Total.Estimated {
		figures = append(figures, s.Estimated.Of(c.unit).String())
	}
	if len(r.Total.Tokens) > 0 {
		t := s.AllTokens()
		for _, n := range []int64{t.Input, t.CacheRead, t.CacheWrite, t.Output} {
			figures = append(figures, strconv.FormatInt(n, 10))
		}
	}
	return figures
}

// scope returns the columns that say whose usage the report has and of which range, and their values.
func (r *Report) scope() (columns, values []string) {
	columns = []string{"from", "to"}
	values = []string{r.From.Format(hourLayout), r.To.Format(hourLayout)}
	if r.Tenant == "" || slices.Contains(r.By, "tenant") {
		return columns, values
	}
	return append(columns, "tenant"), append(values, csvText(r.Tenant))
}

// WriteCSV writes the report as RFC 4180 specifies. The last line has the totals.
func (r *Report) WriteCSV(to io.Writer) error {
	w := bufio.NewWriter(to) // it keeps the first error for Flush
	line := func(fields ...[]string) { _, _ = w.WriteString(strings.Join(slices.Concat(fields...), ",") + "\r\n") }
	_, _ = w.WriteString(byteOrderMark)
	columns := r.Columns()
	for i := range columns {
		columns[i] = csvText(columns[i])
	}
	scopeColumns, scope := r.scope()
	line(columns, []string{"served"}, scopeColumns)
	names := make([]string, len(r.By))
	if len(names) > 0 {
		for i := range r.Rows {
			for j, name := range r.Rows[i].Of {
				names[j] = name
				if !slices.Contains(periods, r.By[j]) {
					names[j] = csvText(name)
				}
			}
			line(names, r.csvFigures(&r.Rows[i].Sums), scope)
		}
		clear(names)
		names[0] = "total"
	}
	line(names, r.csvFigures(&r.Total), scope)
	return w.Flush()
}

// byteOrderMark tells Excel that a file is UTF-8.
const byteOrderMark = "\ufeff"

func (r *Report) csvFigures(s *Sums) []string {
	figures := r.Figures(s)
	for i := range figures {
		figures[i] = csvNumber(figures[i])
	}
	return append(figures, strconv.FormatInt(s.Served(), 10))
}

// csvNumber never returns three decimals: where the point separates thousands, spreadsheets read 12.345 as 12345.
func csvNumber(number string) string {
	if _, decimals, _ := strings.Cut(number, "."); len(decimals) == 3 {
		return number + "0"
	}
	return number
}

// periods are the dimensions whose values no user has written.
var periods = []string{"hour", "day", "month"}

// spreadsheet has what spreadsheets do not take as text.
var spreadsheet = sync.OnceValue(func() (s struct{ formula, number, unchanged *regexp.Regexp }) {
	// They skip leading spaces, and some treat full-width signs like the usual ones. Where the decimal sign is a
	// comma, they begin a cell at each semicolon.
	s.formula = regexp.MustCompile(`(^|[;\t\r\n])([\s\pZ"]*[=+\-@＝＋－＠])`)
	s.number = regexp.MustCompile(`^[\t\r\n]|^ *[0-9.][0-9.,:/%eE+\- ]*$`)
	s.unchanged = regexp.MustCompile(`^[1-9][0-9]{0,10}$`) // longer numbers are shown with an exponent
	return s
})

// csvText returns a field that spreadsheets show as it is. An apostrophe stands before what they would evaluate as a
// formula, or change as they do with 007 and 1-2.
func csvText(text string) string {
	s := spreadsheet()
	text = s.formula.ReplaceAllString(text, "$1'$2")
	if s.number.MatchString(text) && !s.unchanged.MatchString(text) {
		text = "'" + text
	}
	if strings.ContainsAny(text, "\",;\t\r\n ") {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}
