package bystander

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/production"
)

var named = flag.String("play", "rotated-key+redis-stops+just-fits,country-filter+guesses,"+
	"detect-mode+postgres-stops+patient-some-leave,upgrade,"+
	"import-at-once+import-above-quota,import-in-detect+quiet-streams,looping-user+impatient-48,"+
	"removed-user+office+partner+known-guessers,slow-jobs,slow-clients",
	"the rounds of a short run, separated by commas; + joins the disturbances of one round")

func TestMain(m *testing.M) { testkit.Main(m) }

// A disturbance has a begin, an act, or both.
type disturbance struct {
	name string

	// changes names a thing that no other disturbance of the round may change, too.
	changes string

	// needs names a thing that no earlier disturbance of the table may change in the same round.
	needs string

	// begin makes a state that lasts for the round, and registers its end with [actor.atEnd]. It runs in the order of
	// the table.
	begin func(*actor)

	// act runs when all states have begun, at the same time as the round's other act.
	act func(*actor)
}

// disturbances begins with those that need the database, because changes of policies are rejected without it.
var disturbances = []disturbance{
	{name: "rotated-key", begin: rotateKey, act: sendRotatedKey},
	{name: "looping-user", begin: limitEachUser, act: loopBesideColleagues},
	{name: "denylist", begin: addDenylist},
	{name: "detect-mode", changes: "mode", begin: lowerMode, act: saveFalsePositives},

	{name: "redis-stops", changes: "Redis", begin: stopRedis},
	{name: "redis-freezes", changes: "Redis", begin: freezeRedis},
	{name: "postgres-stops", changes: "PostgreSQL", begin: stopPostgreSQL},
	{name: "postgres-freezes", changes: "PostgreSQL", begin: freezePostgreSQL},
	{name: "issuer-stops", changes: "issuer", begin: failIssuer(testkit.Refuse)},
	{name: "issuer-freezes", changes: "issuer", begin: failIssuer(testkit.Blackhole)},
	{name: "receiver-stops", changes: "receiver", begin: failReceiver(testkit.Refuse)},
	{name: "receiver-freezes", changes: "receiver", begin: failReceiver(testkit.Blackhole)},

	{name: "ban-all", begin: banAll},
	{name: "country-filter", changes: "configuration", begin: addCountryFilter},
	{name: "bad-file", changes: "configuration", begin: saveBadFile},
	{name: "upgrade", changes: "processes", act: upgrade},
	{name: "restart", changes: "processes", act: restart},

	{name: "expired-token", act: sendExpiredToken},
	{name: "bearer-undefined", act: sendUndefined},
	{name: "retries", act: retryAboveQuota},
	{name: "import", act: importInBulk},
	{name: "false-positive", act: tripFalsePositive},
	{name: "stalled-uploads", act: stallUploads},
	{name: "many-streams", begin: openStreams},

	{name: "import-at-once", needs: "processes", act: overtakeImport},
	{name: "import-in-detect", needs: "processes", act: attackBesideImport},
	{name: "import-above-quota", needs: "processes", act: importAboveQuota},
	{name: "quiet-streams", needs: "processes", act: openQuietStreams},
	{name: "slow-jobs", changes: "queue", needs: "processes", act: runSlowJobs},
	{name: "slow-clients", changes: "queue", needs: "processes", act: runSlowClients},
	{name: "pause", changes: "queue", needs: "processes", act: outlastPause},
	{name: "impatient-48", needs: "processes", act: impatient48},
	{name: "patient-some-leave", needs: "processes", act: patientSomeLeave},
	{name: "just-fits", needs: "processes", act: justFits},

	{name: "removed-user", act: leavePageOpen},
	{name: "office", needs: "processes", act: guessInOffice},
	{name: "partner", needs: "mode", act: syncForTwo},
	{name: "known-guessers", act: guessAfterAPage},

	{name: "guesses", act: guessKeys},
	{name: "scan", act: scan},
	{name: "injections", act: inject},
	{name: "flood", act: flood},
}

// A script has the disturbances of a round, in the order of the table.
type script []disturbance

func (s script) String() string {
	var names []string
	for _, d := range s {
		names = append(names, d.name)
	}
	return strings.Join(names, "+")
}

func (s script) has(name string) bool {
	return slices.ContainsFunc(s, func(d disturbance) bool { return d.name == name })
}

func (s script) changes(thing string) bool {
	return slices.ContainsFunc(s, func(d disturbance) bool { return d.changes == thing })
}

func TestBystandersLoseNoRequest(t *testing.T) {
	scripts := slices.Values(namedScripts(t, *named))
	if long.On() {
		scripts = generatedScripts(t)
	}
	edits := append(startBulkService(t), startAccountService(t)...)
	edits = append(edits, startReportingService(t))
	edits = append(edits, startHeldServices(t)...)
	example := production.Start(t, edits...)
	defer func() {
		for _, n := range example.Nodes {
			n.Process.Kill() // a stop would wait for drain_delay
		}
	}()
	var calm latency
	t.Run("calm", func(t *testing.T) { calm = play(t, example, 0, nil) })
	report := fmt.Sprintf("latency of the bystanders:\n%-40s %v\nadded to that:", "calm", calm)
	round := 0
	for s := range scripts {
		round++
		passed := t.Run(s.String(), func(t *testing.T) {
			report += fmt.Sprintf("\n%-40s %v", s, play(t, example, round, s).minus(calm))
		})
		if !passed { // nodes that do not recover end the test, because each further round would wait for them
			(&actor{Example: example, t: t}).awaitHealth()
		}
	}
	t.Log(report)
}

func namedScripts(t *testing.T, text string) (scripts []script) {
	for round := range strings.SplitSeq(text, ",") {
		names := strings.Split(round, "+")
		var s script
		for _, d := range disturbances {
			if slices.Contains(names, d.name) && !s.conflictsWith(d) {
				s = append(s, d)
			}
		}
		if len(s) != len(names) {
			t.Fatalf("%q has an unknown disturbance, or two that conflict; there are %v", round,
				script(disturbances))
		}
		scripts = append(scripts, s)
	}
	return scripts
}

func (s script) conflictsWith(d disturbance) bool {
	return (d.changes != "" && s.changes(d.changes)) || (d.needs != "" && s.changes(d.needs))
}

// generatedScripts returns a script for each seed: one disturbance alone, or a pair.
func generatedScripts(t *testing.T) iter.Seq[script] {
	return func(yield func(script) bool) {
		for seed := range long.Seeds(t, long.Plan{Share: 0.6}) {
			random := rand.New(rand.NewPCG(seed, 0))
			i, j := random.IntN(len(disturbances)), random.IntN(len(disturbances))
			s, second := script{disturbances[min(i, j)]}, disturbances[max(i, j)]
			if i == j || s.conflictsWith(second) || random.IntN(4) == 0 {
				s = script{disturbances[i]}
			} else {
				s = append(s, second)
			}
			if !yield(s) {
				return
			}
		}
	}
}
