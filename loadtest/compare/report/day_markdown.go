package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

func (d Day) columns() []string {
	return []string{
		"three nodes", "CPU µs per request", "× " + d.BaseLabel, "p50 µs", "added to p50", "p99 µs",
		"p99 × " + d.BaseLabel, "waited", "rejected below quota", "messages per 1,000",
	}
}

// DayMarkdown writes a table of the day as a document section: facts, table, goals, notes.
func (r Report) DayMarkdown(w io.Writer, d Day, goals []DayGoal) error {
	var b strings.Builder
	versions := map[string]string{}
	maps.Copy(versions, r.Machine.Versions)
	maps.Copy(versions, d.Versions)
	r.Machine.Versions = versions
	r.writeMachine(&b)
	fmt.Fprintf(&b, "Nothing pinned. Slices of %v in interleaved rounds; in parentheses the lowest and highest.\n",
		d.Slice)
	fmt.Fprintf(&b, "\n**%s**\n\n", d.Title)
	writeCells(&b, d.columns())
	b.WriteString(strings.Repeat("| --- ", len(d.columns())) + "|\n")
	var notes []string
	for _, row := range d.Rows {
		writeCells(&b, d.cells(row))
		for _, note := range row.Notes {
			notes = append(notes, row.Label+": "+note)
		}
	}
	d.writeGoals(&b, goals)
	for _, missing := range d.Missing {
		notes = append(notes, "Left out: "+missing)
	}
	writeList(&b, notes)
	_, err := io.WriteString(w, b.String())
	return err
}

func (d Day) cells(row DayRow) []string {
	if reason := row.invalid(); reason != "" {
		return append([]string{row.Label, reason}, make([]string, len(d.columns())-2)...)
	}
	total := row.Total()
	cpu, cpuRatio := "–", "–"
	if !row.Direct {
		cpu = fmt.Sprintf("%.0f", total.cpuPerRequest())
		cpuRatio = d.ratioCell(row, CPURatio, DaySample.cpuPerRequest)
	}
	waited, messages := "–", "–"
	if row.Cluster {
		waited = fmt.Sprintf("%.2f %%", WaitedPercent(row, DayRow{}))
	}
	if row.Cluster || row.Redis {
		messages = fmt.Sprintf("%.0f", MessagesPerThousand(row, DayRow{}))
	}
	if row.Redis {
		messages += fmt.Sprintf(" (%.0f to Redis)", total.perThousand(total.RedisRoundTrips))
	}
	return []string{
		row.Label, cpu, cpuRatio, fmt.Sprintf("%.0f", SpreadOf(row.of(p50)).Median), d.addedCell(row),
		spread(row.of(p99), "%.0f"), d.ratioCell(row, P99Ratio, p99),
		waited, fmt.Sprintf("%d of %d", total.Rejected, total.Ordinary), messages,
	}
}

// addedCell shows by how many microseconds a row's p50 exceeds that of the row without a proxy in the same rounds.
func (d Day) addedCell(row DayRow) string {
	i := slices.IndexFunc(d.Rows, func(r DayRow) bool { return r.Direct })
	if i < 0 || row.Direct {
		return "–"
	}
	row, direct, ok := d.pair(row.Name, d.Rows[i].Name)
	if !ok {
		return "–"
	}
	added := row.of(p50)
	for round, s := range direct.Samples {
		added[round] -= s.P50
	}
	return spread(added, "%.0f")
}

// ratioCell shows a row's ratio to its base, with the range of a value's ratio in the rounds.
func (d Day) ratioCell(row DayRow, ratio DayFigure, value func(DaySample) float64) string {
	if row.Name == row.Base {
		return "1"
	}
	row, base, ok := d.pair(row.Name, row.Base)
	if !ok {
		return "–"
	}
	rounds := ratios(row, base, value)
	return fmt.Sprintf("%.2f (%.2f–%.2f)", ratio(row, base), rounds.Min, rounds.Max)
}

// writeGoals leaves out the goals whose rows have no figures.
func (d Day) writeGoals(b *strings.Builder, goals []DayGoal) {
	var lines strings.Builder
	for _, g := range goals {
		row, base, ok := d.pair(g.Name, cmp.Or(g.Base, g.Name))
		if !ok {
			continue
		}
		figure := g.Figure(row, base)
		label := strings.ReplaceAll(row.Label, "**", "")
		fmt.Fprintf(&lines, "| %s | %s | %.2f | %g | %s |\n", label, g.What, figure, g.AtMost, verdict(figure, g.AtMost))
	}
	if lines.Len() == 0 {
		return
	}
	b.WriteString("\n**Goals of the ordinary day**\n\n| row | figure | measured | at most | |\n")
	b.WriteString("| --- | --- | --- | --- | --- |\n" + lines.String())
}
