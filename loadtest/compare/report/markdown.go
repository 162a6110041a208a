package report

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// Goal is a ratio or a figure that sluice must not exceed.
type Goal struct {
	What   string               // the description in the table
	Rows   string               // "small", "large" or "tls"
	Name   string               // the row of the numerator
	Base   string               // the row of the denominator; empty: the figure itself
	Figure func(Sample) float64 // nil: CPU
	AtMost float64              // the goal
	Remark string               // what a reader should know
}

// Bases are the rows with which the tables compare.
type Bases struct{ Plain, Full string }

// Markdown writes the report as a document section: facts, tables, goals.
func (r Report) Markdown(w io.Writer, bases Bases, goals []Goal) error {
	var b strings.Builder
	r.writeFacts(&b)
	if len(r.Small) > 0 {
		fmt.Fprintf(&b, "\n**1 KB bodies**\n\n")
		writeSmall(&b, r, bases)
	}
	if len(r.Large) > 0 {
		fmt.Fprintf(&b, "\n**100 KB bodies**\n\n")
		writeLarge(&b, r, bases)
	}
	if len(r.TLS) > 0 {
		fmt.Fprintf(&b, "\n**1 KB bodies over TLS**\n\n")
		writeTLS(&b, r)
	}
	r.writeGoals(&b, goals)
	r.writeNotes(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (r Report) writeMachine(b *strings.Builder) {
	m := r.Machine
	fmt.Fprintf(b, "`%s`, %s. ", r.Command, r.Started.UTC().Format(time.DateOnly))
	fmt.Fprintf(b, "%s, %d cores, %s, %s", m.CPU, m.Cores, m.Kernel, m.Go)
	for _, name := range slices.Sorted(maps.Keys(m.Versions)) {
		fmt.Fprintf(b, ", %s %s", name, m.Versions[name])
	}
	b.WriteString(". ")
}

func (r Report) writeFacts(b *strings.Builder) {
	s := r.Settings
	r.writeMachine(b)
	if len(s.ProxyCPUs) > 0 {
		fmt.Fprintf(b, "Proxy on CPU %s, load and upstream on CPU %s. ", join(s.ProxyCPUs), join(s.LoadCPUs))
	} else {
		b.WriteString("Nothing pinned. ")
	}
	fmt.Fprintf(b, "%d keep-alive connections, bearer tokens of %d bytes. Saturated slices of %v in %d interleaved rounds: median (lowest–highest). \"≥\": the load was the limit, not the proxy.\n",
		s.Connections, s.TokenBytes, s.Slice, s.Rounds)
}

func writeSmall(b *strings.Builder, r Report, bases Bases) {
	plain, hasPlain := Find(r.Small, bases.Plain)
	full, hasFull := Find(r.Small, bases.Full)
	fmt.Fprintf(b, "| proxy | CPU µs per request | in the kernel | × %s | × %s | requests/s | p50 µs at %.0f/s | p99 µs | MiB (own) |\n", label(plain, bases.Plain), label(full, bases.Full), r.Settings.Rate)
	b.WriteString("| --- | --- | --- | --- | --- | --- | --- | --- | --- |\n")
	for _, row := range r.Small {
		cells := []string{row.Label}
		switch {
		case !row.Valid():
			cells = append(cells, row.invalid(), "", "", "", "", "", "", "")
		default:
			cells = append(cells,
				cpuCell(row), kernelCell(row), ratioCell(row, plain, hasPlain), ratioCell(row, full, hasFull),
				throughputCell(row),
				spread(row.Of(func(s Sample) float64 { return s.P50 }), "%.0f"),
				spread(row.Of(P99), "%.0f"),
				memoryCell(row))
		}
		writeCells(b, cells)
	}
}

func writeLarge(b *strings.Builder, r Report, bases Bases) {
	plain, hasPlain := Find(r.Large, bases.Plain)
	fmt.Fprintf(b, "| proxy | CPU µs per request | × %s | requests/s |\n| --- | --- | --- | --- |\n", label(plain, bases.Plain))
	for _, row := range r.Large {
		if !row.Valid() {
			writeCells(b, []string{row.Label, row.invalid(), "", ""})
			continue
		}
		writeCells(b, []string{row.Label, cpuCell(row), ratioCell(row, plain, hasPlain), throughputCell(row)})
	}
}

// writeTLS writes the rows over TLS. Each compares with HAProxy under the same load.
func writeTLS(b *strings.Builder, r Report) {
	b.WriteString("| proxy | CPU µs per request | in the kernel | × HAProxy | requests/s |\n| --- | --- | --- | --- | --- |\n")
	for _, row := range r.TLS {
		if !row.Valid() {
			writeCells(b, []string{row.Label, row.invalid(), "", "", ""})
			continue
		}
		peer, ok := Find(r.TLS, row.Peer)
		writeCells(b, []string{row.Label, cpuCell(row), kernelCell(row), ratioCell(row, peer, ok), throughputCell(row)})
	}
}

func (r Report) writeGoals(b *strings.Builder, goals []Goal) {
	var lines []string
	for _, g := range goals {
		rows := r.Small
		switch g.Rows {
		case "large":
			rows = r.Large
		case "tls":
			rows = r.TLS
		}
		ratio, ok := g.measured(rows)
		if !ok {
			continue
		}
		lines = append(lines, fmt.Sprintf("| %s | %.2f (%.2f–%.2f) | %.2f | %s | %s |\n",
			g.What, ratio.Median, ratio.Min, ratio.Max, g.AtMost, verdict(ratio.Median, g.AtMost), g.Remark))
	}
	if len(lines) == 0 {
		return
	}
	b.WriteString("\n**Ratios and their goals** (CPU time, unless another figure is named)\n\n| ratio | median of the rounds | at most | | |\n| --- | --- | --- | --- | --- |\n")
	for _, line := range lines {
		b.WriteString(line)
	}
}

// measured returns the goal's figure, or false if its rows have none.
func (g Goal) measured(rows []Row) (Spread, bool) {
	if g.Figure == nil {
		g.Figure = CPU
	}
	row, ok := Find(rows, g.Name)
	if g.Base == "" {
		return SpreadOf(row.Of(g.Figure)), ok
	}
	base, _ := Find(rows, g.Base)
	return Ratio(row, base, g.Figure)
}

func verdict(figure, atMost float64) string {
	if figure <= atMost {
		return "reached"
	}
	return "**missed**"
}

func (r Report) writeNotes(b *strings.Builder) {
	var notes []string
	note := func(rows []Row, where string) {
		for _, row := range rows {
			for _, n := range row.Notes {
				notes = append(notes, row.Label+where+": "+n)
			}
		}
	}
	note(r.Small, "")
	note(r.Large, ", 100 KB")
	note(r.TLS, " over TLS")
	for _, m := range r.Missing {
		notes = append(notes, "Left out: "+m)
	}
	writeList(b, notes)
}

func writeList(b *strings.Builder, notes []string) {
	if len(notes) == 0 {
		return
	}
	b.WriteByte('\n')
	for _, n := range notes {
		fmt.Fprintf(b, "- %s\n", n)
	}
}

func writeCells(b *strings.Builder, cells []string) {
	b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}

func cpuCell(row Row) string {
	if !row.Proxy {
		return "–"
	}
	return spread(row.Of(CPU), "%.1f")
}

func kernelCell(row Row) string {
	if !row.Proxy {
		return "–"
	}
	return fmt.Sprintf("%.1f", SpreadOf(row.Of(func(s Sample) float64 { return s.Kernel })).Median)
}

// saturated is the share of its CPU above which a proxy limits the throughput, and not the load.
const saturated = 0.9

func throughputCell(row Row) string {
	cell := spread(row.Of(func(s Sample) float64 { return s.PerSecond }), "%.0f")
	if busy := SpreadOf(row.Of(func(s Sample) float64 { return s.Busy })).Median; row.Proxy && busy < saturated {
		return "≥ " + cell
	}
	return cell
}

func memoryCell(row Row) string {
	if !row.Proxy {
		return "–"
	}
	last := row.Samples[len(row.Samples)-1] // memory grows with the first rounds
	return fmt.Sprintf("%.0f (%.0f)", float64(last.RSS)/(1<<20), float64(last.Own)/(1<<20))
}

func ratioCell(row, base Row, ok bool) string {
	ratio, has := Ratio(row, base, CPU)
	if !ok || !has || !row.Proxy {
		return "–"
	}
	if row.Name == base.Name {
		return "1"
	}
	return fmt.Sprintf("%.2f (%.2f–%.2f)", ratio.Median, ratio.Min, ratio.Max)
}

func spread(values []float64, verb string) string {
	s := SpreadOf(values)
	return fmt.Sprintf(verb+" ("+verb+"–"+verb+")", s.Median, s.Min, s.Max)
}

func label(row Row, name string) string {
	if row.Label != "" {
		return row.Label
	}
	return name
}

func join(cpus []int) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(cpus), " ", ", "), "[]")
}
