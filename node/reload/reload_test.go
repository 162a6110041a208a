package reload

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/node/reload/filewatch"
	"sluice/tenant/store"
)

const oneRoute = "services: {a: {upstreams: ['http://127.0.0.1:1']}}\nroutes: [{path: /*, service: a, auth: none}]\n"

// followed is a reloader that follows its own file.
type followed struct {
	*Reloader
	applied chan *conf.Document
}

func follow(t *testing.T) *followed {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sluice.yaml")
	save(t, path, oneRoute)
	doc, problems := conf.Load(path)
	if problems.Err() != nil {
		t.Fatal(problems)
	}
	f := &followed{applied: make(chan *conf.Document, 100)}
	f.Reloader = New(Options{
		File: path, Log: slog.New(slog.DiscardHandler), InForce: doc,
		Apply: func(d *conf.Document) conf.Problems { f.applied <- d; return nil },
	})
	watch, err := filewatch.Open(doc.Sources().Paths)
	if err != nil {
		t.Fatal(err)
	}
	f.watch = watch
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f.follow(ctx, watch) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		watch.Close()
	})
	return f
}

func save(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// next returns the next configuration that is applied.
func (f *followed) next(t *testing.T) *conf.Document {
	t.Helper()
	select {
	case d := <-f.applied:
		return d
	case <-time.After(time.Minute):
		t.Fatal("nothing was applied")
		return nil
	}
}

func TestAFileIsAppliedWhenItIsWhole(t *testing.T) {
	f := follow(t)
	file, err := os.Create(f.o.File)
	if err != nil {
		t.Fatal(err)
	}
	// The first half alone is valid, too.
	for _, part := range []string{"", oneRoute, "limits: {anonymous: {requests: 7}}\n"} {
		if _, err := file.WriteString(part); err != nil {
			t.Fatal(err)
		}
		if outcome, ok := f.Reload(t.Context()); ok || len(outcome.Problems) != 1 {
			t.Errorf("a partial file is applied on request: %+v", outcome)
		}
		resume, err := f.Pause()
		if resume(false); err == nil {
			t.Error("a successor may read a partial file")
		}
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	if d := f.next(t); d.Limits.Anonymous.Requests != 7 {
		t.Errorf("applied with %d requests", d.Limits.Anonymous.Requests)
	}
}

func TestAnEventDuringAReadRejectsOnlyAFileThatHasChanged(t *testing.T) {
	const first = oneRoute + "node: {name: '${NAME}'}\n"
	for text, want := range map[string]bool{first: true, first + "logs: {level: debug}\n": false} {
		path := filepath.Join(t.TempDir(), "sluice.yaml")
		save(t, path, oneRoute)
		doc, _ := conf.Load(path)
		r := New(Options{
			File: path, Log: slog.New(slog.DiscardHandler), InForce: doc, Apply: func(*conf.Document) conf.Problems { return nil },
		})
		r.watch = must.Get(filewatch.Open(doc.Sources().Paths))
		defer r.watch.Close()
		save(t, path, first)
		saveOnce := sync.OnceFunc(func() { save(t, path, text) })
		r.lookupEnv = func(string) (string, bool) { // it is called while the file is read
			saveOnce()
			return "gw-1", true
		}
		if result, got := r.Reload(t.Context()); got != want {
			t.Errorf("saved meanwhile as %q: applied is %v, want %v: %v", text, got, want, result.Problems)
		}
	}
}

func TestAnEmptyFileDoesNotReplaceRoutes(t *testing.T) {
	f := follow(t)
	for _, text := range []string{"", "\n", "# to come\n", "---\n", "\ufeff", "{}", "null"} {
		save(t, f.o.File, text)
		if outcome, ok := f.Reload(context.Background()); ok {
			t.Errorf("%q is applied: %+v", text, outcome)
		}
		resume, err := f.Pause()
		if resume(false); err == nil {
			t.Errorf("a successor may start with %q", text)
		}
	}
	save(t, f.o.File, "routes: []\n")
	if d := f.next(t); len(d.Routes) != 0 {
		t.Errorf("applied %d routes", len(d.Routes))
	}
}

func TestReloadsAreInTheAudit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sluice.yaml")
	save(t, path, oneRoute)
	doc, problems := conf.Load(path)
	if problems.Err() != nil {
		t.Fatal(problems)
	}
	var entries []store.Entry
	r := New(Options{
		File: path, Log: slog.New(slog.DiscardHandler), InForce: doc,
		Apply: func(*conf.Document) conf.Problems { return nil },
		Audit: func(_ context.Context, e store.Entry) { entries = append(entries, e) },
	})
	for _, step := range []struct {
		text    string
		status  int    // 0: no entry
		want    string // part of the entry
		trouble bool
	}{
		{oneRoute, 0, "", false},
		{oneRoute + "limits: {anonymous: {requests: 7}}\n", 200, `"changed":["limits"]`, false},
		{oneRoute + "limits: {anonymous: {requests: 8}}\n", 200, `"settings":{"limits.anonymous.requests":"8"}`, false},
		{oneRoute + "limits: {anonymous: {requests: many}}\n", 422, "limits.anonymous.requests", true},
		{oneRoute + "limits: {anonymous: {requests: 8}}\n", 0, "", false},
	} {
		entries = nil
		save(t, path, step.text)
		r.Reload(t.Context())
		if (r.Trouble() != nil) != step.trouble {
			t.Errorf("after %q: %v", step.text, r.Trouble())
		}
		if step.status == 0 {
			if len(entries) != 0 {
				t.Errorf("after %q: %+v, want nothing", step.text, entries)
			}
			continue
		}
		if len(entries) != 1 || entries[0].Status != step.status ||
			!strings.Contains(entries[0].Reason+string(entries[0].After), step.want) {
			t.Errorf("after %q: %+v, want %d and %q", step.text, entries, step.status, step.want)
		}
	}
}

func TestASavedChangeIsReportedOnceAndWithinBounds(t *testing.T) {
	f := follow(t)
	var tiers strings.Builder
	for i := range 60 {
		fmt.Fprintf(&tiers, "t%d: {requests: 1}, ", i)
	}
	save(t, f.o.File, oneRoute+"tiers: {"+tiers.String()+"standard: {requests: 1000}, premium: {requests: 5000}, enterprise: {requests: 10000}}\n")
	f.next(t)
	first, _ := f.Reload(t.Context())
	if first.Changed || first.Applied == nil || len(first.Applied.Changes) != 50 || first.Applied.More != 10 {
		t.Errorf("after the node has added 60 tiers by itself: changed is %v, with %+v", first.Changed, first.Applied)
	}
	if second, _ := f.Reload(t.Context()); second.Applied != nil {
		t.Errorf("the change is reported again: %+v", second.Applied)
	}
}

func TestIncludedFilesAndSecretsAreFollowed(t *testing.T) {
	long.Test(t)
	f := follow(t)
	dir := filepath.Dir(f.o.File)
	if err := os.Mkdir(filepath.Join(dir, "conf.d"), 0o700); err != nil {
		t.Fatal(err)
	}
	secret, more := filepath.Join(dir, "key"), filepath.Join(dir, "conf.d/more.yaml")
	save(t, secret, "one\n")
	save(t, f.o.File, oneRoute+"include: conf.d/*.yaml\nnode: {name: '${file:key}'}\n")
	f.next(t)
	save(t, secret, "two\n")
	if d := f.next(t); d.Node.Name != "two" {
		t.Errorf("after a change of the file, the value is %q", d.Node.Name)
	}

	// A new file counts when it is whole. Its first half alone would open the route.
	file, err := os.Create(more)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"routes:\n- path: /b\n  service: a\n", "  require: [admin]\n"} {
		if _, err := file.WriteString(part); err != nil {
			t.Fatal(err)
		}
		if _, ok := f.Reload(t.Context()); ok {
			t.Error("a partial file is applied")
		}
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	if d := f.next(t); len(d.Routes) != 2 || len(d.Routes[1].Require) != 1 {
		t.Errorf("applied %+v", d.Routes)
	}

	for _, text := range []string{"", "routes: ["} {
		save(t, more, text)
		if outcome, ok := f.Reload(t.Context()); ok || outcome.Problems[0].Position.File != more {
			t.Errorf("with %q in the file: %+v", text, outcome)
		}
	}
	if err := os.Remove(more); err != nil {
		t.Fatal(err)
	}
	if d := f.next(t); len(d.Routes) != 1 {
		t.Errorf("without the file, %d routes are applied", len(d.Routes))
	}
}

// A folder that is missing cannot be watched, just as when the system has no watch left.
func TestAFileThatCannotBeWatchedIsPolled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "conf")
		path := filepath.Join(dir, "sluice.yaml")
		must.Do(os.Mkdir(dir, 0o700))
		save(t, path, oneRoute)
		doc, _ := conf.Load(path)
		must.Do(os.RemoveAll(dir))
		var log strings.Builder
		r := New(Options{
			File: path, InForce: doc, Log: slog.New(slog.NewTextHandler(&log, nil)),
			Apply: func(*conf.Document) conf.Problems { return nil },
		})
		go r.Run(t.Context())
		synctest.Sleep(time.Minute)
		for _, warning := range []string{"configuration file is polled", "configuration file cannot be read"} {
			if strings.Count(log.String(), `level=WARN msg="`+warning) != 1 {
				t.Errorf("want the warning %q once in %s", warning, &log)
			}
		}

		must.Do(os.Mkdir(dir, 0o700))
		save(t, path, oneRoute+"limits: {anonymous: {requests: 7}}\n")
		synctest.Sleep(10 * time.Second)
		if got := r.InForce().Limits.Anonymous.Requests; got != 7 || r.Trouble() != nil {
			t.Errorf("after ten seconds, the limit is %d and the trouble %v", got, r.Trouble())
		}
	})
}
