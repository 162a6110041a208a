// Package reload applies the configuration when one of its files changes, and on request.
package reload

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/node/admin/clusterapi"
	"sluice/node/admin/configapi"
	"sluice/node/reload/filewatch"
	"sluice/proxy"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// Reloader applies the configuration file when it changes, and on request. One reload runs at a time. A
// file with errors is refused as a whole, and the configuration in force stays.
type Reloader struct {
	o         Options
	lookupEnv func(string) (string, bool)

	paused sync.Mutex // locked while a successor starts, which reads the file itself

	recorded    recorded   // what the previous process has left; only RecordStart uses it
	remembering sync.Mutex // locked while the file with that is written

	mu        sync.Mutex         // one reload at a time; guards the fields below
	watch     *filewatch.Watcher // nil: the file is only polled
	inForce   *conf.Document
	sources   *conf.Sources // of the last load, whether it was applied or not
	refusal   error         // why the file on disk was refused: its first problem; nil: it is in force
	refusedAt time.Time     // the time of the last refusal
	appliedAt time.Time     // when inForce was applied; zero: at the start
	replaced  bool          // a successor has taken over and follows the file

	filesInForce Files // those that inForce names

	unreported *configapi.Applied // the last change, until Reload has returned it
	moves      []move             // that policies have not followed
	effects    conf.SideEffects   // of the same changes
	warnings   conf.Problems      // about inForce; the list is replaced, and never changed
}

// Options connect a [Reloader] with the process.
type Options struct {
	File    string
	DataDir string         // "": the configuration is not remembered
	InForce *conf.Document // at the start
	Log     *slog.Logger
	Apply   func(*conf.Document) conf.Problems // after an error, nothing was applied
	Audit   func(context.Context, store.Entry) // nil: results are not recorded

	// Files are those that InForce names, from before they were used.
	Files Files
	// Reread is called before Apply if such a file was edited, and after each requested reload, which shows its
	// warnings. It may be nil.
	Reread func(*conf.Document) conf.Problems

	// Additions returns the errors of a document that count only because they are new. They also prevent an upgrade,
	// whose new process cannot know that. nil: there are none.
	Additions func(inForce, doc *conf.Document) conf.Problems
	// NeedsUpgrade returns the settings of a document that this process cannot apply. nil: there are none.
	NeedsUpgrade func(*conf.Document) []string
	// Warnings returns those about the configuration in force, such as its failing tests. nil: there are none.
	Warnings func() conf.Problems
	// Compiled returns the warnings that this node finds in the configuration in force. nil: there are none.
	Compiled func() conf.Problems
	// Policies returns the policies that may name a route. nil: changes of routes are not compared with any.
	Policies func() proxy.RoutedPolicies
}

// New returns a reloader. It reads the file for the first time when it runs.
func New(o Options) *Reloader {
	r := &Reloader{
		o: o, inForce: o.InForce, sources: o.InForce.Sources(), filesInForce: o.Files, lookupEnv: os.LookupEnv,
	}
	r.recorded = readRecorded(r.recordedFile())
	return r
}

// Pause stops reloads until resume is called. resume(true) stops them for good, because another process
// serves. Pause returns an error when a successor must not read the file at the moment.
func (r *Reloader) Pause() (resume func(replaced bool), err error) {
	r.paused.Lock()
	r.mu.Lock()
	defer r.mu.Unlock()
	handled := r.sources
	doc, problems, unfit := r.load()
	if unfit == nil && problems.Err() == nil {
		unfit = ReadFiles(r.sources).checkEntries(r.filesInForce, doc)
	}
	if unfit.Err() == nil {
		r.logWarnings(unfit) // the successor does not know the previous files
	}
	if unfit.Err() == nil && problems.Err() == nil && !doc.Same(r.inForce) {
		failure := doc.Step("compare", func() {
			unfit = r.additionsOf(doc)
			r.logWarnings(r.lossesBy(doc).warnings)
		})
		r.logWarnings(failure)
	}
	r.sources = handled // if the upgrade fails, a save that came just before it must still be applied
	return func(replaced bool) {
		r.mu.Lock()
		r.replaced = replaced
		r.mu.Unlock()
		r.paused.Unlock()
	}, unfit.Err()
}

// quietTime is how long a saved file must stay unchanged before it is read: editors save in several steps.
const quietTime = 150 * time.Millisecond

// pollInterval is how often the file is polled, for file systems that report no changes, such as some
// network file systems. They do not show whether a file is still being written, so a change counts when two
// polls in a row find the same content.
const pollInterval = 5 * time.Second

// load reads the file. unfit says why it must not replace the configuration in force although it may be
// valid: a shell empties a file before it runs the command that writes to it, and the command may fail.
func (r *Reloader) load() (doc *conf.Document, problems, unfit conf.Problems) {
	because := func(file, message, hint string) conf.Problems {
		return conf.Problems{{Position: conf.Position{File: file}, Message: message, Hint: hint}}
	}
	before := r.watch.State()
	doc, r.sources, problems = conf.LoadSources(r.o.File, r.lookupEnv)
	after := r.watch.State()
	if after != before && !after.Writing {
		// The last event of a save can come late, even after an atomic one: a child of the writing process may have
		// inherited the open file for a moment. The content is the same then.
		_, again, _ := conf.LoadSources(r.o.File, r.lookupEnv)
		if again.Digest() == r.sources.Digest() {
			before, after = after, r.watch.State()
		}
	}
	r.watch.Replace(r.sources.Paths)
	switch emptied := r.emptied(); {
	case (after.Writing || after != before) && len(r.sources.Files()) > 1:
		unfit = because(r.o.File, "one of the files is still being written",
			"they are applied when the writing process has closed it")
	case after.Writing || after != before:
		unfit = because(r.o.File, "the file is still being written",
			"it is applied when the writing process has closed it")
	case doc != nil && doc.Empty() && len(r.inForce.Routes) > 0:
		unfit = because(r.o.File, "the file is empty, and the configuration in force has routes",
			"write routes: [] for a gateway without any")
	case emptied != "":
		unfit = because(emptied, "the file is now empty, and may be half written", "delete it, or leave a comment in it")
	}
	return doc, problems, unfit
}

// emptied returns an included file that has lost all its text, or "".
func (r *Reloader) emptied() string {
	for _, file := range r.sources.Files() {
		if file != r.o.File && len(bytes.TrimSpace(r.sources.Text(file))) == 0 &&
			len(bytes.TrimSpace(r.inForce.Sources().Text(file))) > 0 {
			return file
		}
	}
	return ""
}

// Reload applies the file on disk for an operator. It returns false when the file was refused.
func (r *Reloader) Reload(ctx context.Context) (configapi.Reloaded, bool) {
	result, ok := r.reloadAndRecord(ctx, true)
	if !ok {
		return result, false
	}
	// The following is also reported without a change: the file was probably applied when it was saved.
	if r.o.NeedsUpgrade != nil {
		result.NeedsUpgrade = r.o.NeedsUpgrade(r.InForce())
	}
	if r.o.Reread != nil {
		result.Problems = slices.Concat(result.Problems, r.o.Reread(r.InForce()))
	}
	if r.o.Warnings != nil {
		result.Problems = append(result.Problems, r.o.Warnings()...)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	result.Applied = cmp.Or(result.Applied, r.unreported)
	r.unreported = nil
	return result, true
}

func (r *Reloader) reloadAndRecord(ctx context.Context, requested bool) (configapi.Reloaded, bool) {
	result, entry := r.reload(requested)
	if result.Changed {
		r.remember()
	}
	if entry != nil && r.o.Audit != nil {
		r.o.Audit(ctx, *entry)
	}
	return result, !result.Replaced && result.Problems.Err() == nil
}

// reload also returns the entry for the audit log, or nil if nothing has happened. requested is true if an
// operator has asked for it.
func (r *Reloader) reload(requested bool) (configapi.Reloaded, *store.Entry) {
	r.paused.Lock()
	defer r.paused.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.replaced {
		return configapi.Reloaded{Replaced: true}, nil
	}
	doc, problems, unusable := r.load()
	if unusable != nil {
		problems = unusable
	}
	sameSettings := problems.Err() == nil && doc.Same(r.inForce)
	files := r.filesToApply(requested, sameSettings)
	edited := files.editedSince(r.filesInForce)
	if sameSettings && len(edited) == 0 {
		r.inForce, r.refusal = doc, nil // the settings may be in other files now
		r.keepWarnings(doc, slices.Concat(problems, r.filesInForce.findings), r.lossesLeft(doc))
		return configapi.Reloaded{Hash: doc.Hash(), Problems: slices.Clone(r.warnings)}, nil
	}
	var applied *configapi.Applied
	var entry *store.Entry
	var lost losses
	if problems.Err() == nil {
		failure := doc.Step("compare", func() {
			applied, entry = describe(r.inForce, doc, edited)
			files.findings = files.checkEntries(r.filesInForce, doc)
			problems = append(problems, files.findings...)
			if sameSettings {
				applied = merged(r.unreported, applied)
				lost = r.lossesLeft(doc)
			} else {
				problems = append(problems, r.additionsOf(doc)...)
				lost = r.lossesBy(doc)
			}
		})
		problems = append(problems, failure...)
	}
	if problems.Err() == nil {
		result := r.apply(doc, edited)
		if result.Err() == nil {
			r.keepWarnings(doc, problems, lost)
			problems = r.warnings
		}
		problems = slices.Concat(problems, result)
		problems.Sort()
	}
	if err := problems.Err(); err != nil {
		r.refusal, r.refusedAt = err, time.Now()
		r.o.Log.Error("configuration refused; the one in force stays", telemetry.KeyFile, r.o.File, telemetry.KeyError, err)
		return configapi.Reloaded{Hash: r.inForce.Hash(), Problems: problems}, rejectionEntry(r.inForce, err)
	}
	r.inForce = doc
	r.filesInForce = files
	r.unreported = applied
	r.refusal = nil
	r.appliedAt = time.Now()
	r.o.Log.Info("configuration applied", telemetry.KeyFile, r.o.File, telemetry.KeyHash, doc.Hash())
	r.logWarnings(problems)
	return configapi.Reloaded{Hash: doc.Hash(), Changed: true, Problems: problems, Applied: applied}, entry
}

func (r *Reloader) logWarnings(warnings conf.Problems) {
	for _, p := range warnings {
		r.o.Log.Warn("configuration warning", telemetry.KeyPath, p.Path, "warning", p.Error())
	}
}

// filesToApply returns the files that belong to the last load, and pins its rules. Edits of lists wait for a requested
// reload or for new rules, because programs write them, and may have failed or be halfway through.
func (r *Reloader) filesToApply(requested, sameSettings bool) Files {
	switch {
	case requested:
		return ReadFiles(r.sources)
	case sameSettings:
		r.sources.PinRules(r.filesInForce.rules.Texts)
		return r.filesInForce
	}
	files := readFiles(r.sources, r.filesInForce.rules.Texts)
	if !maps.Equal(files.rules.Texts, r.filesInForce.rules.Texts) {
		return ReadFiles(r.sources)
	}
	return files
}

// apply applies doc and the edits of the files that it names.
func (r *Reloader) apply(doc *conf.Document, edited []conf.NamedFile) conf.Problems {
	if len(edited) > 0 && r.o.Reread != nil {
		failure := doc.Step("files", func() { r.o.Reread(doc) }) // its warnings may be about files that doc no longer names
		if failure != nil {
			return failure
		}
	}
	return r.o.Apply(doc)
}

// additionsOf returns the errors that doc adds to the configuration in force.
func (r *Reloader) additionsOf(doc *conf.Document) conf.Problems {
	if r.o.Additions == nil {
		return nil
	}
	problems := r.o.Additions(r.inForce, doc)
	problems.Sort()
	return problems
}

// lossesLeft returns the losses of earlier changes that still hold. doc has the settings in force.
func (r *Reloader) lossesLeft(doc *conf.Document) losses {
	return lossesOf(r.moves, doc, r.o.Policies).with(r.effects, doc)
}

// lossesBy returns the losses of a change to doc. Those of earlier changes count until Reload has returned them,
// because people often save a file several times before they look.
func (r *Reloader) lossesBy(doc *conf.Document) losses {
	moves := movesBetween(r.inForce.Routes, doc.Routes)
	var effects conf.SideEffects
	if r.unreported != nil {
		moves = append(moves, r.moves...)
		effects = r.effects
	}
	effects = effects.With(r.inForce, doc)
	if r.o.Policies != nil && r.o.Policies().HasKeys {
		effects = effects.WithKeys(r.inForce, doc)
	}
	return lossesOf(moves, doc, r.o.Policies).with(effects, doc)
}

// keepWarnings replaces the warnings about doc, which is in force. loaded are those from reading its files.
func (r *Reloader) keepWarnings(doc *conf.Document, loaded conf.Problems, lost losses) {
	r.moves = lost.moves
	r.effects = lost.effects
	r.warnings = slices.Concat(loaded, doc.UnboundedIssuers())
	if r.o.Compiled != nil {
		r.warnings = append(r.warnings, r.o.Compiled()...)
	}
	r.warnings.Sort()
	r.warnings = slices.Concat(lost.warnings, r.warnings) // first, because a list may be cut, and no check repeats them
}

// InForce returns the configuration in force.
func (r *Reloader) InForce() *conf.Document {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.inForce
}

// Refused reports whether a later file than the one in force was refused.
func (r *Reloader) Refused() bool { return r.Trouble() != nil }

// Trouble returns why the file on disk is not in force, or nil when it is.
func (r *Reloader) Trouble() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refusal == nil {
		return nil
	}
	at := r.refusedAt.Format(time.TimeOnly)
	return fmt.Errorf("the file was rejected at %s; what was in force before stays: %w", at, r.refusal)
}

// These bound the warnings in a node's state, which must fit into a message to other nodes.
const (
	maxStateWarnings = 20
	maxWarningLength = 2000
)

// State returns the state of the configuration, for operators and other nodes.
func (r *Reloader) State() *clusterapi.NodeConfig {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &clusterapi.NodeConfig{Hash: r.inForce.Hash(), Since: r.appliedAt.UTC().Truncate(time.Second)}
	for _, w := range r.warnings[:min(len(r.warnings), maxStateWarnings)] {
		w.Message = humanize.Shorten(w.Message, maxWarningLength)
		w.Hint = humanize.Shorten(w.Hint, maxWarningLength)
		c.Warnings = append(c.Warnings, w)
	}
	for _, w := range r.warnings[len(c.Warnings):] {
		c.MoreWarnings += max(w.Omitted, 1)
	}
	if r.refusal != nil {
		c.Refused = true
		c.Error = r.refusal.Error()
		c.Since = r.refusedAt.UTC().Truncate(time.Second)
	}
	return c
}

func (r *Reloader) lastRead() *conf.Sources {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sources
}

// Run follows the file until ctx ends.
func (r *Reloader) Run(ctx context.Context) error {
	watch, err := filewatch.Open(r.lastRead().Paths)
	if err != nil {
		r.o.Log.Warn("configuration file is polled, because it cannot be watched",
			telemetry.KeyFile, r.o.File, telemetry.KeyError, err)
	}
	defer watch.Close() // nothing is lost
	r.mu.Lock()
	r.watch = watch
	r.mu.Unlock()
	return r.follow(ctx, watch)
}

// follow reloads when a file was saved with new content, or saved again after it was refused.
func (r *Reloader) follow(ctx context.Context, watch *filewatch.Watcher) error {
	warnedUnreadable, warnedWriting := false, false
	r.reloadAndRecord(ctx, false) // the files may have changed since the start
	polled := r.lastRead().Digest()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	quiet := time.NewTimer(quietTime)
	defer quiet.Stop()
	for {
		saved := false
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-watch.Saved():
			quiet.Reset(quietTime)
			continue
		case <-ticker.C:
		case <-quiet.C:
			saved = true
		}
		if watch.State().Writing { // an event reports when the writer closes the file
			if !saved && !warnedWriting {
				r.o.Log.Warn("configuration file is still being written; the one in force stays", telemetry.KeyFile, r.o.File)
			}
			warnedWriting = warnedWriting || !saved
			continue
		}
		warnedWriting = false
		if !readable(r.o.File) {
			if !warnedUnreadable {
				r.o.Log.Warn("configuration file cannot be read; the one in force stays", telemetry.KeyFile, r.o.File)
			}
			warnedUnreadable = true
			continue
		}
		warnedUnreadable = false
		read := r.lastRead()
		now := read.DigestNow()
		stable := now == polled // the same in two polls in a row
		polled = now
		savedAfterRefusal := saved && r.Refused()
		changed := now != read.Digest() && (saved || stable)
		if savedAfterRefusal || changed {
			r.reloadAndRecord(ctx, false)
		}
	}
}

func readable(path string) bool {
	f, err := os.Open(path)
	if err == nil {
		f.Close()
	}
	return err == nil
}
