package detector

import (
	"hash/maphash"
	"slices"
	"time"
)

// Guess identifies the credentials of a rejected request within this process. It is a keyed hash, so no client can
// choose other credentials with the same one, and it is too short to give a secret away. 0 means unknown.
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

// maxGuesses bounds the guesses that are remembered for one address. It is above the default count of brute_force.
const maxGuesses = 32

// recentGuess is a guess, and the detector's second in which it last came.
type recentGuess struct {
	guess  Guess
	second uint32
}

// repeats remembers a guess, and reports whether the client has made it before, at most per ago. Each client has its
// own memory, so that the guesses of others cannot displace an entry.
func (c *client) repeats(guess Guess, second uint32, per time.Duration) bool {
	if guess == 0 {
		return false
	}
	since := second - min(second, uint32(per/time.Second))
	c.guesses = slices.DeleteFunc(c.guesses, func(g recentGuess) bool { return g.second < since })
	i := slices.IndexFunc(c.guesses, func(g recentGuess) bool { return g.guess == guess })
	if i >= 0 {
		c.guesses = slices.Delete(c.guesses, i, i+1)
	} else if len(c.guesses) == maxGuesses {
		c.guesses = slices.Delete(c.guesses, 0, 1)
	}
	c.guesses = append(c.guesses, recentGuess{guess, second})
	return i >= 0
}
