package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"sluice/internal/humanize"
	"sluice/node/admin/liveapi"
)

// topScreen draws a topView.
type topScreen struct {
	width, rows int // width in characters; rows of each list
	nameRoom    int // characters that the numbers leave free for the names of tenants
	colour      bool
	keys        bool // keys can be read
	order       int  // index in topOrders
	paused      bool
	err         error // of the last update
}

// topOrders are the numbers by which routes and tenants can be sorted, highest first.
var topOrders = []struct {
	name string
	of   func(*liveapi.Traffic) float64
}{
	{"requests", func(t *liveapi.Traffic) float64 { return float64(t.Requests) }},
	{"errors", func(t *liveapi.Traffic) float64 { return float64(t.Status["5xx"]) }},
	{"limited", func(t *liveapi.Traffic) float64 { return float64(t.Limited) }},
	{"p99", func(t *liveapi.Traffic) float64 { return t.P99 }},
}

// topRow is the traffic of a route or a tenant, or all traffic, in so many seconds.
type topRow struct {
	*liveapi.Traffic
	seconds float64
}

// topColumn is a column of the tables of routes and tenants.
type topColumn struct {
	title string
	text  func(topRow) string
	alarm func(topRow) bool // nil: never
}

// The least important columns are last: a narrow terminal does not show them.
var topColumns = []topColumn{
	{"REQ/S", func(r topRow) string { return perSecond(r.Rate) }, nil},
	{"5XX", func(r topRow) string { return percent(r.ErrorRatio) }, func(r topRow) bool { return r.ErrorRatio >= .01 }},
	{"P99", func(r topRow) string { return millisText(r.P99) }, nil},
	{"LIMITED", func(r topRow) string { return r.share(r.Limited) }, func(r topRow) bool { return r.Limited > 0 }},
	{"4XX", func(r topRow) string { return r.share(r.Status["4xx"]) }, nil},
	{"P50", func(r topRow) string { return millisText(r.P50) }, nil},
	{"P95", func(r topRow) string { return millisText(r.P95) }, nil},
	{"OUT/S", func(r topRow) string { return humanize.Bytes(float64(r.BytesOut) / r.seconds) }, nil},
	{"IN/S", func(r topRow) string { return humanize.Bytes(float64(r.BytesIn) / r.seconds) }, nil},
}

// Text attributes, with the numbers of ECMA-48 §8.3.117.
const (
	bold   = "1"
	faint  = "2"
	red    = "31"
	yellow = "33"
	cyan   = "36"
)

func (s *topScreen) paint(how, text string) string {
	if !s.colour || text == "" {
		return text
	}
	return "\x1b[" + how + "m" + text + "\x1b[0m"
}

// draw returns the view for a terminal of that size.
func (s *topScreen) draw(v *topView, height, width int) string {
	s.width = width
	s.nameRoom = 0
	if len(v.names) > 0 {
		s.nameRoom = width / 5
	}
	taken := 9 + listHeight(len(v.Alerts)) + listHeight(len(v.Bans)) + listHeight(len(v.Degraded))
	s.rows = max(3, (height-taken)/2-2)
	lines := s.lines(v)
	return strings.Join(lines[:min(len(lines), height)], "\x1b[K\r\n") + "\x1b[K"
}

// maxListed is how many alerts and bans are shown.
const maxListed = 5

func listHeight(n int) int {
	if n == 0 {
		return 0
	}
	return min(n, maxListed) + 2
}

func (s *topScreen) lines(v *topView) []string {
	lines := []string{s.head(v), ""}
	t := topRow{&v.Total, max(v.Seconds, 1)}
	all := []string{s.paint(bold, perSecond(t.Rate)+" req/s")}
	for _, c := range topColumns[1:] {
		text := strings.ToLower(c.title) + " " + c.text(t)
		if c.alarm != nil && c.alarm(t) {
			text = s.paint(red, text)
		}
		all = append(all, text)
	}
	lines = append(lines, joinFitting(all, "   ", s.width))
	if c := s.curve(v); c != "" {
		lines = append(lines, c)
	}
	lines = append(lines, "")
	routes, tenants := s.visibleRows(v.Routes), s.visibleRows(v.Tenants)
	name := len("TENANT")
	for _, t := range append(slices.Clip(routes), tenants...) {
		name = max(name, utf8.RuneCountInString(t.Name))
	}
	lines = append(lines, s.traffic("ROUTE", routes, name, v.Seconds)...)
	lines = append(lines, s.tableEnd("route", len(routes), len(v.Routes)+v.MoreRoutes)...)
	lines = append(lines, s.withNames(s.traffic("TENANT", tenants, name, v.Seconds), tenants, v.names)...)
	lines = append(lines, s.tableEnd("tenant", len(tenants), len(v.Tenants)+v.MoreTenants)...)
	if n := len(v.Degraded); n > 0 {
		lines = append(lines, s.listTitle("DEGRADED", n, "status"))
		for _, t := range v.Degraded[:min(n, maxListed)] {
			lines = append(lines, s.paint(red, cut(singleLine(t.String()), s.width)))
		}
		lines = append(lines, "")
	}
	if n := len(v.Alerts); n > 0 {
		lines = append(lines, s.listTitle(plural(n, "alert"), n, "alert list"))
		for _, a := range v.Alerts[:min(n, maxListed)] {
			state := singleLine(fmt.Sprintf("%s %s since %s", a.Rule, a.State, a.Since.Local().Format(time.TimeOnly)))
			summary := cut(singleLine(a.Summary), max(s.width-len(state)-2, s.width*2/3))
			lines = append(lines, s.paint(red, cut(summary+"  "+state, s.width)))
		}
		lines = append(lines, "")
	}
	if n := len(v.Bans); n > 0 {
		title := plural(n, "ban")
		if v.MoreBans {
			title = "more than " + title
		}
		lines = append(lines, s.listTitle(title, n, "ban list"))
		for _, b := range v.Bans[:min(n, maxListed)] {
			text := fmt.Sprintf("%s  until %s  %s", b.Target, b.Until.Local().Format(time.DateTime), b.Reason)
			lines = append(lines, cut(singleLine(text), s.width))
		}
	}
	return lines
}

// listTitle returns the title of a list of n items. If some are not shown, it names the command that shows them.
func (s *topScreen) listTitle(title string, n int, command string) string {
	if n > maxListed {
		title += fmt.Sprintf(" (the first %d; sluice %s shows all)", maxListed, command)
	}
	return s.paint(bold, cut(title, s.width))
}

// head returns the first line: the nodes, the time, and the keys.
func (s *topScreen) head(v *topView) string {
	nodes := strings.Join(v.Nodes, " ")
	if len(v.Nodes) > 3 {
		nodes = plural(len(v.Nodes), "node")
	}
	parts := []string{
		s.paint(bold, nodes), "last " + shortDuration(time.Duration(v.Seconds)*time.Second),
		v.Time.Local().Format(time.TimeOnly),
	}
	if len(v.Missing) > 0 {
		parts = append(parts, s.paint(red, "no answer from "+strings.Join(v.Missing, " ")))
	}
	switch {
	case s.err != nil:
		parts = append(parts, s.paint(red, "no answer now; asking again"))
	case s.paused:
		parts = append(parts, s.paint(yellow, "held"))
	}
	if s.keys {
		parts = append(parts, s.paint(faint, "by "+topOrders[s.order].name),
			s.paint(faint, "[s]ort [w]indow [space] hold [q]uit"))
	}
	return joinFitting(parts, "   ", s.width)
}

// curve draws the request rate over time.
func (s *topScreen) curve(v *topView) string {
	most := slices.Max(append([]float64{0}, v.rates...))
	if most == 0 {
		return ""
	}
	bars := []rune(" ▁▂▃▄▅▆▇█")
	var b strings.Builder
	for _, r := range v.rates {
		i := 0
		if r > 0 {
			i = 1 + int(r/most*float64(len(bars)-2))
		}
		b.WriteRune(bars[i])
	}
	legend := "last " + shortDuration(v.curveTime) + ", at most " + perSecond(most) + " req/s"
	return joinFitting([]string{s.paint(cyan, b.String()), s.paint(faint, legend)}, " ", s.width)
}

// visibleRows returns the routes or tenants that fit the screen, in order.
func (s *topScreen) visibleRows(list []liveapi.Traffic) []liveapi.Traffic {
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b liveapi.Traffic) int {
		return cmp.Compare(topOrders[s.order].of(&b), topOrders[s.order].of(&a))
	})
	list = list[:min(len(list), s.rows)]
	for i := range list {
		list[i].Name = singleLine(list[i].Name)
	}
	return list
}

// traffic returns a table of routes or tenants.
func (s *topScreen) traffic(title string, shown []liveapi.Traffic, name int, seconds float64) []string {
	if len(shown) == 0 {
		return nil
	}
	const cell = 9 // with the blank before it
	name = min(name, max(s.width-3*cell, 12))
	columns := topColumns[:min(len(topColumns), max(0, (s.width-name-s.nameRoom)/cell))]
	head := pad(title, name)
	for _, c := range columns {
		head += fmt.Sprintf("%*s", cell, c.title)
	}
	lines := []string{s.paint(bold, head)}
	for i := range shown {
		t := topRow{&shown[i], max(seconds, 1)}
		line := pad(t.Name, name)
		for _, c := range columns {
			text := fmt.Sprintf("%*s", cell, c.text(t))
			if c.alarm != nil && c.alarm(t) {
				text = s.paint(red, text)
			}
			line += text
		}
		lines = append(lines, line)
	}
	return lines
}

// withNames adds the names to the table of tenants, as its last column.
func (s *topScreen) withNames(table []string, shown []liveapi.Traffic, names map[string]string) []string {
	if len(table) == 0 || len(names) == 0 {
		return table
	}
	room := s.width - visibleWidth(table[0])
	if room < len("  NAME") {
		return table
	}
	table[0] += s.paint(bold, "  NAME")
	for i, t := range shown {
		table[i+1] += cut("  "+orDash(plainName(names[t.Name])), room)
	}
	return table
}

// tableEnd returns the lines below a table that shows some of all routes or tenants.
func (s *topScreen) tableEnd(kind string, shown, all int) []string {
	switch all {
	case 0:
		return nil
	case shown:
		return []string{""}
	}
	rest := fmt.Sprintf("and %d more; see sluice usage --by %s", all-shown, kind)
	return []string{s.paint(faint, cut(rest, s.width)), ""}
}

// singleLine returns text without line breaks and control characters.
func singleLine(text string) string { return noControls(oneCell(text)) }

// joinFitting joins the parts that fit a line of that width. Escape sequences for colours do not count.
func joinFitting(parts []string, between string, width int) (line string) {
	for i, p := range parts {
		if i > 0 {
			p = between + p
		}
		if visibleWidth(line+p) <= width {
			line += p
		}
	}
	return line
}

// colours matches the escape sequences of paint.
var colours = regexp.MustCompile("\x1b[^m]*m")

// visibleWidth returns how many characters of a line are visible.
func visibleWidth(line string) int { return utf8.RuneCountInString(colours.ReplaceAllString(line, "")) }

// pad returns name with exactly width characters, padded or cut.
func pad(name string, width int) string {
	return fmt.Sprintf("%-*s", width, cut(name, width))
}

func cut(text string, width int) string {
	if r := []rune(text); len(r) > width {
		return string(r[:max(width-1, 0)]) + "…"
	}
	return text
}

// shortDuration returns d without zeros at its end, such as 1h for 1h0m0s.
func shortDuration(d time.Duration) string {
	text := d.String()
	for _, end := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, end) {
			text = text[:len(text)-2]
		}
	}
	return text
}

func perSecond(rate float64) string {
	if rate >= 100 {
		return strconv.FormatFloat(rate, 'f', 0, 64)
	}
	return strconv.FormatFloat(rate, 'f', 1, 64)
}

func percent(ratio float64) string { return strconv.FormatFloat(100*ratio, 'f', 1, 64) + "%" }

func (r topRow) share(part uint64) string {
	return percent(float64(part) / float64(max(r.Requests, 1)))
}

// millisText prints milliseconds with as many digits as the measurement has.
func millisText(v float64) string {
	switch {
	case v == 0:
		return "-"
	case v < 1:
		return fmt.Sprintf("%.2fms", v)
	case v < 10:
		return fmt.Sprintf("%.1fms", v)
	case v < 10_000:
		return fmt.Sprintf("%.0fms", v)
	}
	return fmt.Sprintf("%.0fs", v/1000)
}
