package auth

import "sluice/internal/weburl"

// IssuerStats is the state of one configured issuer.
type IssuerStats struct {
	Issuer   string // iss
	Audience string
	Hits     uint64      // cached tokens
	Misses   uint64      // tokens that were verified, or refused after their issuer was known
	Keys     KeySetStats // only the URL is set while the key set is not in use
}

// Stats returns the state of the issuers, in the order of the configuration. The counters continue across
// configurations if each is compiled with the previous verifier as Previous. It is too slow for the request path.
func (v *Verifier) Stats() (all []IssuerStats) {
	live := *v.keys.live.Load()
	for _, is := range v.order {
		one := IssuerStats{Issuer: is.name, Audience: is.audience}
		one.Hits, one.Misses = is.counter.sums()
		if s := live[is.keys]; s != nil {
			one.Keys = s.stats()
		} else {
			one.Keys.URL = weburl.Public(is.keys)
		}
		all = append(all, one)
	}
	return all
}
