package usage

import (
	"net/url"
	"strings"
)

// Credits and overage have their price by the tier, so they are counted a second time, as a detail that names it.

// tierKind begins the kind of such a detail. All is in its kind, because earlier versions ignore only the kinds that
// they do not know, and would take a tier for a model.
const tierKind = "tier/"

// TierDetail returns the detail that counts the credits or the overage of a limit in a tier.
func TierDetail(reserve, limit, tier string) Detail {
	return Detail{Kind: tierKind + reserve + "/" + url.QueryEscape(limit) + "/" + url.QueryEscape(tier)}
}

// tier returns the arguments of [TierDetail]. found is false for another detail.
func (d Detail) tier() (reserve, limit, tier string, found bool) {
	rest, found := strings.CutPrefix(d.Kind, tierKind)
	reserve, rest, _ = strings.Cut(rest, "/")
	limit, tier, _ = strings.Cut(rest, "/")
	limit, errLimit := url.QueryUnescape(limit)
	tier, errTier := url.QueryUnescape(tier)
	return reserve, limit, tier, found && errLimit == nil && errTier == nil
}

// Reserves are what requests took beyond their limits, by the name of the limit and in its unit.
type Reserves struct {
	Credits Costs `json:"credits,omitempty"`
	Overage Costs `json:"overage,omitempty"`
}

// of returns the amounts of one kind.
func (r *Reserves) of(reserve string) *Costs {
	if reserve == Credits {
		return &r.Credits
	}
	return &r.Overage
}

func (s *Sums) addInTier(reserve, limit, tier string, a Amount) {
	if s.ByTier == nil {
		s.ByTier = map[string]Reserves{}
	}
	inTier := s.ByTier[tier]
	inTier.of(reserve).add(limit, a)
	s.ByTier[tier] = inTier
}
