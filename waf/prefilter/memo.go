package prefilter

// Memo is a set of fixed size for lists of named values, such as the fields of a header. It may forget a list, but
// has none that was not put in: see [valueCache]. It is safe for concurrent use.
type Memo struct{ cache *valueCache }

// NewMemo returns an empty memo.
func NewMemo() Memo { return Memo{newValueCache()} }

// Add returns the fingerprint of a list with one more value. The order of calls does not matter; n tells values of the
// same name apart.
func (m Memo) Add(f Fingerprint, n int, name, value string) Fingerprint {
	key := m.cache.fingerprint(uint64(n), name)
	v := m.cache.fingerprint(key.a, value)
	return Fingerprint{f.a + v.a, f.b + v.b}
}

// Has reports whether the memo has a list.
func (m Memo) Has(f Fingerprint) bool { return m.cache.has(fingerprint(f)) }

// Put adds a list.
func (m Memo) Put(f Fingerprint) { m.cache.add(fingerprint(f)) }
