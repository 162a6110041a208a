package acmedns

import (
	"context"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// Proof returns the record by which whoever controls the DNS of a name agrees to a claim with this token.
func Proof(name, token string) Record { return Record{"_sluice-challenge." + name, "TXT", token} }

// Has reports whether DNS has a TXT record. Other values may stand beside it.
func (r Resolver) Has(ctx context.Context, wanted Record) (bool, error) {
	_, records, err := r.lookup(ctx, wanted.Name, dns.TypeTXT)
	return slices.ContainsFunc(records, func(rr dns.RR) bool {
		return strings.Join(rr.(*dns.TXT).Txt, "") == wanted.Value
	}), err
}
