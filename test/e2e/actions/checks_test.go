package actions

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

func TestActions(t *testing.T) {
	for _, a := range table {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			t.Run("lost", func(t *testing.T) { begin(t, a).loseAndRepeat() })
			if a.undo {
				t.Run("undo", func(t *testing.T) { begin(t, a).undoAfterAnother() })
			}
			if a.meanwhile != nil || a.stateless == "" {
				t.Run("stale", func(t *testing.T) { begin(t, a).actUnseeing() })
			}
			if a.exists != "" {
				t.Run("twice", func(t *testing.T) { begin(t, a).createTwice() })
			}
		})
	}
}

// trial is an action whose form is filled in, on a gateway of its own.
type trial struct {
	action
	t   *testing.T
	w   *world
	p   *browser.Page
	net browser.Network
}

func begin(t *testing.T, a action) *trial {
	if a.start == nil {
		a.start = func(t *testing.T) *world { return startWorld(t, config) }
	}
	if a.probe == nil {
		a.probe = func(w *world) string { return w.status("/public/info") }
	}
	x := &trial{action: a, t: t, w: a.start(t)}
	if a.prepare != nil {
		a.prepare(x.w)
	}
	x.p = x.w.signIn()
	x.net = x.p.Network()
	x.fillIn()
	return x
}

func (x *trial) fillIn() {
	x.p.Go(x.w.pages + x.page)
	if x.open != nil {
		x.open(x.w, x.p)
	}
	x.p.Has(x.submit)
}

// loseAndRepeat submits twice, because the first response is lost. Then it undoes the action, if that is offered.
func (x *trial) loseAndRepeat() {
	before, outcome := x.w.state(), x.probe(x.w)
	if x.effect == outcome {
		x.t.Fatalf("the request gives %s without the action", outcome)
	}
	x.net.ClickAndLose(x.submit)
	x.p.Sees("may have made the change")
	first := x.w.state()
	if changed := len(differences(before, first)) > 0; changed != (x.stateless == "") {
		x.t.Fatalf("the action has changed %v", differences(before, first))
	}
	x.net.ClickAndThaw(x.submit)
	x.p.Sees("Your first attempt had already succeeded", x.done)
	x.wantState("the second submit", first)
	if x.effect == "" {
		x.effect = outcome
	}
	x.wantOutcome(x.effect)

	if offered := browser.Eval[bool](x.p, offersUndo); offered != x.undo {
		x.t.Fatalf("Undo is offered: %v", offered)
	}
	if x.undo {
		x.p.Click("Undo")
		x.wantState("the action with its undo", before)
		x.wantOutcome(outcome)
	}
	x.wantCalls()
}

const offersUndo = `[...document.querySelectorAll("button")].some(b => b.textContent.trim() === "Undo")`

func (x *trial) undoAfterAnother() {
	if x.later == nil {
		x.t.Fatal("an action with an undo needs later")
	}
	x.p.Click(x.submit)
	x.p.Sees(x.done)
	x.p.Has("Undo")
	x.keeps(x.later, "Undo", "")
}

func (x *trial) actUnseeing() {
	if x.meanwhile == nil {
		x.t.Fatal("the action needs meanwhile")
	}
	x.keeps(x.meanwhile, x.submit, x.overrides)
}

// keeps lets another operator change something behind the page's back, and clicks a button. Either the click is refused
// visibly and changes nothing, or it leaves all that the other has changed.
func (x *trial) keeps(other func(*world), button, overrides string) {
	x.net.Freeze()
	seen := x.w.state()
	other(x.w)
	unseen, outcome := x.w.state(), x.probe(x.w)
	theirs := differences(seen, unseen)
	if len(theirs) == 0 {
		x.t.Fatal("the other operator has changed nothing")
	}
	x.net.ClickAndThaw(button)
	after := x.w.state()
	if len(differences(unseen, after)) == 0 && x.stateless == "" {
		testkit.Await(x.t, "the page says why nothing has changed", func() bool {
			return browser.Eval[bool](x.p, `!!document.querySelector("form .failure, [aria-invalid=true], .toast.bad")`)
		})
		if overrides != "" {
			x.t.Errorf("the action was refused, although %s", overrides)
		}
		x.wantOutcome(outcome)
		return
	}
	for _, d := range theirs {
		if after[d.at] != d.now && overrides == "" {
			x.t.Errorf("the other operator's %v became %q", d, after[d.at])
		}
	}
}

func (x *trial) createTwice() {
	x.net.Freeze()
	other := x.w.signIn()
	other.Go(x.w.pages + x.page)
	if x.open != nil {
		x.open(x.w, other)
	}
	other.Click(x.submit)
	other.Sees(x.done)
	first := x.w.state()
	x.net.ClickAndThaw(x.submit)
	x.p.Sees(x.exists)
	x.wantState("creating it again", first)
	if x.effect != "" {
		x.wantOutcome(x.effect)
	}
}

func (x *trial) wantState(cause string, want state) {
	x.t.Helper()
	if d := differences(want, x.w.state()); len(d) > 0 {
		x.t.Fatalf("%s has changed %v", cause, d)
	}
}

func (x *trial) wantOutcome(want string) {
	x.t.Helper()
	testkit.Eventually(x.t, testkit.Timeout, func() error {
		if got := x.probe(x.w); got != want {
			return fmt.Errorf("the request gives %s, want %s", got, want)
		}
		return nil
	})
}

// wantCalls checks that the page has sent the row's calls, and no others.
func (x *trial) wantCalls() {
	sent := x.net.Changes()
	rest := slices.Clone(sent)
	for _, call := range x.calls {
		method, path, _ := strings.Cut(call, " ")
		path = regexp.MustCompile(`\\\{\w+\\\}`).ReplaceAllString(regexp.QuoteMeta(path), `[^/]+`)
		is := regexp.MustCompile("^" + method + " .*" + path + "$").MatchString
		if !slices.ContainsFunc(sent, is) {
			x.t.Errorf("the page has not sent %s, but %v", call, sent)
		}
		rest = slices.DeleteFunc(rest, is)
	}
	if len(rest) > 0 {
		x.t.Errorf("the page has also sent %v", rest)
	}
}
