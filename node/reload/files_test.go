package reload

import (
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
)

const (
	withRules = oneRoute + "waf: {rules: [own.conf]}\n"
	listRule  = `SecRule REMOTE_ADDR "@ipMatchFromFile list" "id:1,deny"`
)

// withList returns a reloader that does not run, and the names of its rule file and its IP list.
func withList(t *testing.T) (r *Reloader, rules, list string) {
	dir := t.TempDir()
	file := filepath.Join(dir, "sluice.yaml")
	rules, list = filepath.Join(dir, "own.conf"), filepath.Join(dir, "list")
	save(t, file, withRules)
	save(t, rules, listRule)
	save(t, list, "10.0.0.1")
	doc, problems := conf.Load(file)
	must.Do(problems.Err())
	return New(Options{
		File: file, Log: slog.New(slog.DiscardHandler), InForce: doc, Files: ReadFiles(doc.Sources()),
		Apply: func(*conf.Document) conf.Problems { return nil },
	}), rules, list
}

func mentions(problems conf.Problems, text string) bool {
	return slices.ContainsFunc(problems, func(p conf.Problem) bool { return strings.Contains(p.Message, text) })
}

func TestAListAloneAppliesOnlyOnRequest(t *testing.T) {
	r, _, list := withList(t)
	save(t, list, "\n")
	for _, added := range []string{"# a", "logs: {level: debug}"} {
		save(t, r.o.File, withRules+added)
		r.reload(false)
		if got := r.InForce().PinnedRules(); got[list] != "10.0.0.1" {
			t.Errorf("a save of %q applies %q", added, got)
		}
	}
	result, ok := r.Reload(t.Context())
	if !ok || r.InForce().PinnedRules()[list] != "\n" || !mentions(result.Problems, "is now empty") {
		t.Errorf("the reload says %+v", result)
	}
}

func TestASavedSettingAppliesNewRulesWithTheirLists(t *testing.T) {
	r, rules, list := withList(t)
	save(t, rules, listRule+"\n")
	save(t, list, "10.0.0.2")
	for _, c := range []struct{ added, rules, list string }{
		{"# a", listRule, "10.0.0.1"},
		{"logs: {level: debug}", listRule + "\n", "10.0.0.2"},
	} {
		save(t, r.o.File, withRules+c.added)
		r.reload(false)
		if got := r.InForce().PinnedRules(); got[list] != c.list || got[rules] != c.rules {
			t.Errorf("a save of %q applies %q", c.added, got)
		}
	}
}

func TestAnEmptiedRuleFileIsNamed(t *testing.T) {
	r, rules, _ := withList(t)
	save(t, rules, "\n")
	save(t, r.o.File, withRules+"logs: {level: debug}")
	r.reload(false)
	if result, ok := r.Reload(t.Context()); !ok || !mentions(result.Problems, "own.conf is now empty") {
		t.Errorf("the reload says %+v", result)
	}
}

func TestASaveBeforeAFailedUpgradeIsStillNew(t *testing.T) {
	r, _, _ := withList(t)
	handled := r.lastRead().Digest()
	save(t, r.o.File, withRules+"logs: {level: debug}")
	resume, err := r.Pause()
	must.Do(err)
	resume(false)
	if r.lastRead().Digest() != handled {
		t.Error("the save counts as handled, so nothing will apply it")
	}
}

func TestAnIPListWithoutAnAddressIsRejected(t *testing.T) {
	r, _, list := withList(t)
	save(t, list, "<html>502 Bad Gateway</html>\n")
	if result, ok := r.Reload(t.Context()); ok || r.InForce().PinnedRules()[list] != "10.0.0.1" {
		t.Errorf("the reload says %+v", result)
	}
	resume, err := r.Pause()
	resume(false)
	if err == nil {
		t.Error("a successor may read the list")
	}
}

func TestAnEditOfFilesKeepsTheReportAndTheWarnings(t *testing.T) {
	r, _, list := withList(t)
	for _, name := range []string{"X-Team", "X-Org"} {
		save(t, r.o.File, withRules+"auth: {tenant_header: {name: "+name+"}}")
		r.reload(false)
	}
	for _, c := range []struct{ list, first string }{{"10.0.0.2", "auth"}, {"10.0.0.3", "waf"}} {
		save(t, list, c.list)
		result, ok := r.Reload(t.Context())
		if !ok || !mentions(result.Problems, "pose as any tenant") {
			t.Fatalf("the reload says %+v", result)
		}
		changes := result.Applied.Changes
		if sectionOf(changes[0].Path) != c.first || changes[len(changes)-1].Path != rulesSetting {
			t.Errorf("with %s, the changes are %+v", c.list, changes)
		}
	}
}

func TestAnUpgradeLogsWhomAnUnappliedEditLocksOut(t *testing.T) {
	r, _, _ := withList(t)
	save(t, r.o.File, withRules+`cors: {origins: ["https://a.test"]}`)
	r.reload(false)
	var log strings.Builder
	r.o.Log = slog.New(slog.NewTextHandler(&log, nil))
	save(t, r.o.File, withRules+`cors: {origins: ["https://b.test"]}`)
	resume, err := r.Pause()
	must.Do(err)
	resume(true)
	if !strings.Contains(log.String(), "browsers now block the calls of pages on https://a.test") {
		t.Errorf("the log has %q", log.String())
	}
}
