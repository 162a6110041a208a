package conf

// minToken is the length from which a token cannot be guessed, if it is random.
const minToken = 16

// guessable reports whether a secret is short, or follows a pattern: it has hardly any different bytes, or they count
// up or down. The chance that 16 random hexadecimal digits do is below one in 500 million.
func guessable(secret []byte) bool {
	values, steps := map[byte]bool{}, map[byte]bool{}
	for i, c := range secret {
		if values[c] = true; i > 0 {
			steps[c-secret[i-1]] = true
		}
	}
	return len(secret) < minToken || len(values) < 4 || len(steps) < 2
}

// unsafef reports a setting with which others could take over the gateway. Released versions have accepted it, so it
// stops no start, reload or upgrade, but it fails sluice check.
func (v *validator) unsafef(path, hint, format string, args ...any) {
	before := len(v.dec.problems)
	if v.warnf(path, hint, format, args...); len(v.dec.problems) > before {
		v.dec.problems[before].Unsafe = true
	}
}

// Strict makes errors of the warnings about unsafe settings.
func (ps Problems) Strict() {
	for i := range ps {
		if ps[i].Unsafe {
			ps[i].Severity = SeverityError
		}
	}
}
