package access

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/internal/testkit"
	"sluice/test/generated/access/model"
	"sluice/test/internal/kubetest"
)

// play is one case on a rig.
type play struct {
	*rig
	scenario
	probes []probe
	faults map[string]string // the first example of each kind
	tally  tally

	wrongAtRest map[probe]bool // their results during changes would only repeat that
}

// tally counts what cases have tried.
type tally map[string]int

const refusedFile = "the gateway refuses a generated file"

// play plays a case, and returns its faults by kind.
func (g *rig) play(s scenario, counts tally) map[string]string {
	p := &play{rig: g, scenario: s, faults: map[string]string{}, tally: counts, wrongAtRest: map[probe]bool{}}
	for _, r := range s.Requests {
		for _, caller := range s.Callers {
			if !r.Preflight || caller == s.Callers[0] {
				p.probes = append(p.probes, probe{r, caller})
			}
		}
	}
	warnings, applied := p.loadFile(s.File)
	if !applied {
		return p.faults
	}
	if g.cluster != nil {
		g.cluster.replace(s.Objects)
		g.cluster.settle()
	}
	before := p.checkAtRest(s.World, warnings)
	if s.Changes == nil {
		p.checkPredictions(s.File, before)
		return p.faults
	}
	during := p.probeDuring(func() { warnings, applied = p.makeChanges() })
	if !applied {
		return p.faults
	}
	after := p.checkAtRest(model.After(s.World, s.Changes...), warnings)
	p.checkOtherHosts(before, after)
	p.checkMoments(during)
	p.checkPredictions(model.After(s.World, s.Changes...).File, after)
	return p.faults
}

func (p *play) fail(kind, format string, args ...any) {
	if p.faults[kind] == "" {
		p.faults[kind] = fmt.Sprintf(format, args...)
	}
}

func (p *play) loadFile(f model.File) (warnings []problem, applied bool) {
	warnings, applied = p.load(f)
	if !applied {
		p.fail(refusedFile, "%v", warnings)
	}
	return warnings, applied
}

// checkAtRest checks a world that the gateway has applied whole. It returns the result of each probe.
func (p *play) checkAtRest(w model.World, warnings []problem) (results []result) {
	p.secure.CloseIdleConnections()
	for _, probe := range p.probes {
		got := p.send(probe)
		results = append(results, got)
		verdicts := model.Decide(w, probe.Request, callerNamed(probe.caller))
		p.count(verdicts, got)
		p.judge("", probe, got, verdicts)
		if got.Service != "" {
			p.checkBypass(w.File, probe, got, warnings)
			p.checkReplaced(w, probe)
		}
	}
	p.checkLists(w.File, warnings)
	if p.cluster != nil {
		p.checkStatus(w)
		p.checkQuotas()
		p.checkConnections(w)
	}
	return results
}

func (p *play) count(verdicts []model.Verdict, got result) {
	p.tally["requests"]++
	if got.Service != "" {
		p.tally["passed"]++
		if got.Service == model.SelfServiceName {
			p.tally["passed to self-service"]++
		}
	} else if !model.Reaches(verdicts) {
		p.tally["rejected: "+verdicts[0].Reason]++
	}
}

// judge fails unless the result is one of the verdicts.
func (p *play) judge(when string, probe probe, got result, verdicts []model.Verdict) {
	if slices.ContainsFunc(verdicts, func(v model.Verdict) bool { return v.Outcome == got.Outcome }) {
		return
	}
	if when == "" {
		p.wrongAtRest[probe] = true
	}
	i := slices.IndexFunc(verdicts, func(v model.Verdict) bool { return v.Service == got.Service })
	var kind string
	switch {
	case got.Service == "":
		kind = "closed with status " + strconv.Itoa(got.status)
	case i >= 0:
		kind = "the service sees another " + difference(got.Outcome, verdicts[i].Outcome)
	case model.Reaches(verdicts):
		kind = "another service is reached"
	case when != "":
		kind = "open"
	default:
		kind = "open in spite of: " + verdicts[0].Reason
	}
	var allowed []string
	for _, v := range verdicts {
		allowed = append(allowed, string(encode(v)))
	}
	slices.Sort(allowed)
	p.fail(when+kind, "%q sends %s\ngot  %v\nwant %s", probe.caller, encode(probe.Request), got,
		strings.Join(slices.Compact(allowed), "\nor   "))
}

// difference names the first member in which two outcomes differ.
func difference(a, b model.Outcome) string {
	x, y := asObject(a), asObject(b)
	names := slices.Concat(slices.Sorted(maps.Keys(x)), slices.Sorted(maps.Keys(y)))
	return names[slices.IndexFunc(names, func(name string) bool { return x[name] != y[name] })]
}

// exposure is how long a trouble lasts after the changes. A longer one only makes the test keener.
const exposure = 150 * time.Millisecond

// makeChanges returns when the gateway has applied all changes.
func (p *play) makeChanges() (warnings []problem, applied bool) {
	if p.Trouble != nil {
		p.beginTrouble()
	}
	applied = true
	for _, change := range p.Changes {
		if change.File == nil {
			p.cluster.change(change)
		} else if applied {
			warnings, applied = p.loadFile(*change.File)
		}
	}
	if p.Trouble != nil {
		time.Sleep(exposure)
		p.cluster.Disturb(kubetest.Trouble{})
	}
	if p.cluster != nil {
		p.cluster.settle()
	}
	return warnings, applied
}

func (p *play) beginTrouble() {
	p.tally["troubled watches"]++
	p.cluster.Disturb(*p.Trouble)
	if p.Trouble.Fault != kubetest.Late {
		p.cluster.Await(testkit.Timeout, func() bool { return p.cluster.Watches(p.Trouble.Resource) == 0 })
	}
}

// probeDuring sends probes while changes are made, and returns the results of each.
func (p *play) probeDuring(changes func()) [][]result {
	results := make([][]result, len(p.probes))
	done := make(chan struct{})
	var prober sync.WaitGroup
	prober.Go(func() {
		for began := time.Now(); ; {
			for i, probe := range p.probes {
				results[i] = append(results[i], p.send(probe))
				select {
				case <-done:
					return
				default:
				}
			}
			select {
			case <-done:
				return
			case <-time.After(time.Since(began)): // most changes arrive at once
			}
		}
	})
	defer prober.Wait()
	defer close(done)
	changes()
	return results
}

// checkMoments checks that each probe during the changes ended as it would in one of the worlds on the way.
func (p *play) checkMoments(results [][]result) {
	when := "during a change: "
	if p.Trouble != nil {
		when = "while a watch " + p.Trouble.Fault + ": "
	}
	for i, probe := range p.probes {
		if len(results[i]) == 0 || p.wrongAtRest[probe] {
			continue
		}
		verdicts := model.DecideDuring(p.World, p.Changes, probe.Request, callerNamed(probe.caller))
		for _, got := range results[i] {
			p.tally["requests during changes"]++
			p.judge(when, probe, got, verdicts)
		}
	}
}
