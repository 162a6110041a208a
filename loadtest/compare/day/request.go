package day

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Route matches the paths of all requests.
const Route = "/api/*"

// The headers that name a request's tenant and tier to a proxy that verifies no token.
const (
	TenantHeader = "X-Tenant"
	TierHeader   = "X-Tier"
)

// Named returns a copy of the plan whose requests have TenantHeader and TierHeader.
func (p Plan) Named() Plan {
	p.Requests = slices.Clone(p.Requests)
	for i, tenant := range p.Tenants {
		head, body, _ := bytes.Cut(p.Requests[i].Bytes, []byte("\r\n\r\n"))
		p.Requests[i].Bytes = fmt.Appendf(nil, "%s\r\n%s: %s\r\n%s: %s\r\n\r\n%s",
			head, TenantHeader, tenant.Name, TierHeader, tenant.Tier.Name, body)
	}
	return p
}

// ProbeHeader names a tenant that is in no plan, and whose requests Logged does not count.
func ProbeHeader() http.Header {
	return http.Header{TenantHeader: {greedyPrefix + "probe"}, TierHeader: {Tiers[0].Name}}
}

// postShare is the share of the requests that have a body.
const postShare = 0.2

var vocabulary = strings.Fields(`
	back bay before box call carton collect confirm contract courier customer deliver desk door entrance estimate floor
	fragile Friday gate green invoice label leave loading Monday morning office pallet parcel please receipt reception
	return ring sample second shipment small spare thanks the to warehouse week with`)

// request returns a search with a new path, or an order with about 350 bytes of JSON.
func (d *Day) request(token string) []byte {
	headers := "Host: api.example.com\r\nUser-Agent: python-httpx/0.28.1\r\nAccept: application/json\r\n" +
		"Authorization: Bearer " + token + "\r\n"
	if d.random.Float64() >= postShare {
		return fmt.Appendf(nil, "GET /api/items/%016x?page=%d&q=%s HTTP/1.1\r\n%s\r\n",
			d.random.Uint64(), d.random.IntN(500), d.words(1), headers)
	}
	body := fmt.Sprintf(`{"id":"%016x","email":"buyer%d@example.com","note":%q,"lines":[%s,%s]}`,
		d.random.Uint64(), d.random.IntN(1_000_000), d.words(30), d.orderLine(), d.orderLine())
	return fmt.Appendf(nil, "POST /api/orders HTTP/1.1\r\n%sContent-Type: application/json\r\n"+
		"Content-Length: %d\r\n\r\n%s", headers, len(body), body)
}

func (d *Day) orderLine() string {
	return fmt.Sprintf(`{"sku":"P-%d","quantity":%d}`, d.random.IntN(100_000), 1+d.random.IntN(9))
}

func (d *Day) words(n int) string {
	words := make([]string, n)
	for i := range words {
		words[i] = vocabulary[d.random.IntN(len(vocabulary))]
	}
	return strings.Join(words, " ")
}
