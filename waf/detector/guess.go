package detector

import (
	"hash/maphash"
	"slices"
	"time"
)

// Guess identifies a rejected request, or its credentials, within this process. It is a keyed hash, so no client can
// choose another request with the same one, and it is too short to give a secret away. 0 means unknown.
type Guess uint32

var guessSeed = maphash.MakeSeed()

// GuessOf returns the guess that consists of these texts.
func GuessOf(texts []string) Guess {
	var h maphash.Hash
	h.SetSeed(guessSeed)
	for _, text := range texts {
		maphash.WriteComparable(&h, len(text))
		h.WriteString(text)
	}
	return Guess(h.Sum64())
}

// With returns the guess that consists of g and content.
func (g Guess) With(content []byte) Guess {
	var h maphash.Hash
	h.SetSeed(guessSeed)
	maphash.WriteComparable(&h, g)
	h.Write(content)
	return Guess(h.Sum64())
}

// maxGuesses bounds the guesses that one rule remembers of a client. It is above the default count of brute_force.
const maxGuesses = 32

// The same request is a new guess when the service's secret has changed, so some repeats count.
const (
	// codeStepSeconds is how long a time-based code lasts. Its steps begin at the Unix epoch (RFC 6238 §4).
	codeStepSeconds = 30
	// repeatsPerGuess bounds a guesser who keeps one code, and has the service draw a new one before each attempt.
	repeatsPerGuess = 10
)

// recentGuess is a guess that a client has made.
type recentGuess struct {
	guess   Guess
	second  uint32 // the Unix time at which it last came
	repeats uint32 // how often it had come before in the same step of codeStepSeconds
}

// recentGuesses ends with the guess that came last. Each client has its own for each rule, so that the guesses of
// others cannot displace an entry.
type recentGuesses []recentGuess

// excuses remembers a request, and reports whether it is a repeat that the rule does not count.
func (m *recentGuesses) excuses(r Rule, o *Observation, per time.Duration) bool {
	second := uint32(o.Time.Unix())
	switch {
	case r == Attacks && o.Blocked != 0:
		known, _ := m.add(o.Blocked, second, per)
		return known
	case r == BruteForce && o.Guess != 0:
		known, repeats := m.add(o.Guess, second, per)
		if o.ByService {
			return repeats%repeatsPerGuess != 0
		}
		return known
	}
	return false
}

// add remembers a guess. It returns whether the client has made it at most per ago, and its [recentGuess.repeats].
func (m *recentGuesses) add(guess Guess, second uint32, per time.Duration) (known bool, repeats uint32) {
	since := second - min(second, uint32(per/time.Second))
	list := slices.DeleteFunc(*m, func(g recentGuess) bool { return g.second < since })
	i := slices.IndexFunc(list, func(g recentGuess) bool { return g.guess == guess })
	if i >= 0 {
		if list[i].second/codeStepSeconds == second/codeStepSeconds {
			repeats = list[i].repeats + 1
		}
		list = slices.Delete(list, i, i+1)
	} else if len(list) == maxGuesses {
		list = slices.Delete(list, 0, 1)
	}
	*m = append(list, recentGuess{guess, second, repeats})
	return i >= 0, repeats
}
