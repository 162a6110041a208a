package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"sluice/loadtest/compare/report"
)

// compare measures and prints the tables: first those of the day, then the saturated proxies.
func compare(ctx context.Context, args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	days, chosen, err := selectRows(o.only)
	if err != nil {
		return err
	}
	needsSluice := slices.ContainsFunc(days, func(row dayRow) bool { return row.program == "sluice" }) ||
		slices.ContainsFunc(chosen, func(c contestant) bool { return c.program == "sluice" })
	if !needsSluice && (o.pgo != "" || o.profileDir != "") {
		return errors.New("profile: no sluice row was chosen")
	}
	judged := allGoals{day: dayGoals(), saturated: goals}
	if o.machine.before != "" {
		var twins []report.Goal
		chosen, twins = withBefore(chosen)
		judged.saturated = append(twins, judged.saturated...)
		var dayTwins []report.DayGoal
		days, dayTwins = withDayBefore(days)
		judged.day = append(dayTwins, judged.day...)
	}
	dir, err := os.MkdirTemp(scratch(), "compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if needsSluice && o.machine.sluice == "" {
		o.machine.sluice, err = buildSluice(ctx, dir, "sluice")
		if err != nil {
			return err
		}
	}
	if o.pgo != "" && o.profileDir == "" {
		o.profileDir = dir
	}
	return measureTables(ctx, o, days, chosen, judged)
}

// allGoals are the goals of a run.
type allGoals struct {
	day       []report.DayGoal
	saturated []report.Goal
}

func measureTables(ctx context.Context, o options, days []dayRow, chosen []contestant, judged allGoals) (err error) {
	rep := report.Report{Command: o.command(), Started: time.Now(), Machine: report.ThisMachine()}
	rep.Machine.Versions = versions()
	var dayProfiles, saturatedProfiles []cpuProfile
	for _, table := range []tableOfDay{ordinaryDay, wholeJob} { // first, because the saturated tables pin this process
		rows := slices.DeleteFunc(slices.Clone(days), func(row dayRow) bool { return row.table() != table })
		if len(rows) == 0 {
			continue
		}
		result, profiles, err := runDay(ctx, o, rows)
		if err != nil {
			return err
		}
		dayProfiles = append(dayProfiles, profiles...)
		if table == wholeJob {
			result.Versions = wholeVersions()
			rep.Whole = result
		} else {
			rep.Day = result
		}
		if err := publishDay(o, rep, table.name, *result, judged.day); err != nil {
			return err
		}
	}
	if len(chosen) > 0 {
		saturatedProfiles, err = runSaturated(ctx, o, chosen, &rep)
		if err != nil {
			return err
		}
		if err := publishSaturated(o, rep, judged.saturated); err != nil {
			return err
		}
	}
	if o.pgo != "" {
		return writePGO(ctx, o.pgo, dayProfiles, saturatedProfiles)
	}
	if o.json == "" {
		return nil
	}
	data, err := json.MarshalIndent(rep, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(o.json, append(data, '\n'), 0o644)
}

// publishDay prints the table, and puts it into the document. The goals are for developers, not for the manual.
func publishDay(o options, rep report.Report, mark string, result report.Day, judged []report.DayGoal) error {
	if o.pgo != "" {
		return nil
	}
	var text strings.Builder
	if err := errors.Join(rep.DayMarkdown(os.Stdout, result, judged), rep.DayMarkdown(&text, result, nil)); err != nil {
		return err
	}
	fmt.Println()
	if err := result.Noise(); err != nil && o.doc != "" {
		return fmt.Errorf("%s is unchanged: %w", o.doc, err)
	}
	return replaceInDocument(o.doc, mark, text.String())
}

// publishSaturated is publishDay for the other tables.
func publishSaturated(o options, rep report.Report, judged []report.Goal) error {
	if o.pgo != "" {
		return nil
	}
	var text strings.Builder
	if err := errors.Join(rep.Markdown(os.Stdout, bases, judged), rep.Markdown(&text, bases, nil)); err != nil {
		return err
	}
	if err := rep.Noise(); err != nil && o.doc != "" {
		return fmt.Errorf("%s is unchanged: %w", o.doc, err)
	}
	return replaceInDocument(o.doc, "compare", text.String())
}

// replaceInDocument replaces the text between the marks of that name in a Markdown file. Without a file it does
// nothing.
func replaceInDocument(file, mark, text string) error {
	if file == "" {
		return nil
	}
	document, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	updated, err := report.ReplaceSection(string(document), "<!-- "+mark+":begin -->", "<!-- "+mark+":end -->", text)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return os.WriteFile(file, []byte(updated), 0o644)
}
