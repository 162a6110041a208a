package reload

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/tenant/store"
)

// sharedAudit is an audit log that several nodes can use.
type sharedAudit struct {
	entries       []store.Entry
	down, ownDisk bool
}

func (a *sharedAudit) OutlivesNodes() bool { return !a.ownDisk }

func (a *sharedAudit) LastHash(context.Context, time.Time) (string, error) {
	var after struct{ Hash string }
	if n := len(a.entries); n > 0 {
		must.Do(json.Unmarshal(a.entries[n-1].After, &after))
	}
	return after.Hash, nil
}

func (a *sharedAudit) RecordStart(_ context.Context, e store.Entry) error {
	if a.down {
		return context.Canceled // the process has ended first
	}
	a.entries = append(a.entries, e)
	return nil
}

// start starts a node on a data directory with these settings, and checks how many entries that adds.
func (a *sharedAudit) start(t *testing.T, dir, settings string, want int) *Reloader {
	t.Helper()
	path := filepath.Join(dir, "sluice.yaml")
	save(t, path, oneRoute+settings)
	doc, problems := conf.Load(path)
	if problems.Err() != nil {
		t.Fatal(problems)
	}
	r := New(Options{
		File: path, DataDir: dir, Log: slog.New(slog.DiscardHandler), InForce: doc, Files: ReadFiles(doc.Sources()),
		Apply: func(*conf.Document) conf.Problems { return nil },
	})
	had := len(a.entries)
	if err := r.RecordStart(t.Context(), a, time.Now()); (err != nil) != a.down {
		t.Fatalf("the start is recorded with the error %v", err)
	}
	if got := len(a.entries) - had; got != want {
		t.Fatalf("the start has added %d entries, want %d", got, want)
	}
	return r
}

const (
	smallQuota = "limits: {anonymous: {requests: 111}}\n"
	largeQuota = "limits: {anonymous: {requests: 222}}\n"
)

func TestAStartRecordsEachChangeOnce(t *testing.T) {
	audit, dir := &sharedAudit{ownDisk: true}, t.TempDir()
	audit.start(t, dir, smallQuota, 0)
	audit.start(t, dir, smallQuota+"# a comment\n", 0)
	r := audit.start(t, dir, largeQuota, 1)
	e := audit.entries[0]
	if !strings.Contains(string(e.Before), `"limits.anonymous.requests":"111"`) ||
		!strings.Contains(string(e.After), `"limits.anonymous.requests":"222"`) {
		t.Errorf("the entry has %s before and %s after", e.Before, e.After)
	}

	save(t, r.o.File, oneRoute+smallQuota)
	if result, ok := r.Reload(t.Context()); !ok || !result.Changed {
		t.Fatalf("the reload has the result %+v", result)
	}
	audit.start(t, dir, smallQuota, 0)

	audit.down = true
	audit.start(t, dir, largeQuota, 0)
	audit.down = false
	audit.start(t, dir, largeQuota, 1)
	audit.start(t, dir, largeQuota+"listeners: [{address: ':8081'}]\n", 1) // the hash leaves addresses out
}

func TestAStartRecordsTheEditOfANamedFile(t *testing.T) {
	audit, dir := &sharedAudit{ownDisk: true}, t.TempDir()
	const settings = "waf: {rules: [own.conf]}\n"
	rules := filepath.Join(dir, "own.conf")
	save(t, rules, "# none yet\n")
	audit.start(t, dir, settings, 0)
	audit.start(t, dir, settings, 0)
	save(t, rules, "SecRuleRemoveById 942100\n")
	audit.start(t, dir, settings, 1)
	if after := string(audit.entries[0].After); !strings.Contains(after, "own.conf (edited)") {
		t.Errorf("the entry has %s", after)
	}
	audit.start(t, dir, settings, 0)
}

func TestAStartRecordsANewSecretWithoutItsValue(t *testing.T) {
	audit, dir := &sharedAudit{ownDisk: true}, t.TempDir()
	audit.start(t, dir, "admin: {token: hidden-hidden-hidden-hidden-hidden-1}\n", 0)
	r := audit.start(t, dir, "admin: {token: hidden-hidden-hidden-hidden-hidden-2}\n", 1)
	written := string(must.JSON(audit.entries)) + string(must.Get(os.ReadFile(r.recordedFile())))
	if strings.Contains(written, "hidden") {
		t.Errorf("the token is in %s", written)
	}
}

func TestNodesOnOneDatabaseRecordOnlyChanges(t *testing.T) {
	audit, first, second := new(sharedAudit), t.TempDir(), t.TempDir()
	audit.start(t, first, smallQuota, 1)
	audit.start(t, second, smallQuota, 0)
	audit.start(t, first, largeQuota, 1)
	audit.start(t, second, smallQuota, 0) // the change has not reached it yet
	audit.start(t, second, largeQuota, 1)
	audit.start(t, t.TempDir(), largeQuota, 0)
	audit.start(t, t.TempDir(), smallQuota, 1)
}
