package proxy

import (
	"cmp"
	"net/http"
	"strings"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
)

// Rejections for lack of memory. They are shared, so that shedding load allocates little.
var (
	shed        = reject.Overload(memory.ErrShed)
	shortMemory = reject.Overload(memory.ErrShort)

	// responseWithoutMemory does not invite a retry, because the service has acted.
	responseWithoutMemory = &reject.Rejection{
		Code: reject.Withheld, Cause: memory.ErrShort,
		Detail: "The service has processed the request, but the gateway had too little memory for its response.",
	}
)

// admit sheds load near the memory limit, and names the account from which the request reserves memory.
func (req *request) admit() *reject.Rejection {
	budget := &req.gateway.memory
	account := req.memoryAccount()
	permit, ok := account.Admit(budget.Sheds() && req.wouldStay())
	if !ok {
		return shed
	}
	req.permit = permit
	req.body.SetAccount(account, req.response.HTTP)
	// Once the service has acted, it is too late to tell the client to try again.
	if req.holdsResponse() && !account.ExpectResponse() {
		return shortMemory
	}
	return nil
}

// memoryAccount returns the account of the caller. Anonymous visitors of a tenant's domain do not count against it.
func (req *request) memoryAccount() memory.Account {
	if tenant, _ := req.caller.Proven(); tenant == "" {
		return req.gateway.memory.Account(req.caller.AddressHash(), memory.Anonymous)
	}
	return req.gateway.memory.Account(req.caller.Hash(), memory.Tenant)
}

// largeBody is the size above which the body of a request takes long, or much memory.
const largeBody = 1 << 20

// wouldStay reports whether the head of the request shows that it is a tunnel, a stream or a large upload.
func (req *request) wouldStay() bool {
	head := &req.head
	accepted := header.Single(head.Field("Accept"))
	asksForEvents := head.HTTP.Method == http.MethodGet && strings.HasPrefix(accepted, "text/event-stream")
	return head.Upgrade() != "" || head.HTTP.ContentLength > largeBody || asksForEvents
}

// holdsResponse reports whether the response cannot be forwarded without memory for all of it.
func (req *request) holdsResponse() bool {
	return req.route.rewrite.ChangesResponseBody() || req.firewallPolicy().Responses.Blocks()
}

// Memory returns the budget for the bytes that the node holds for requests. Its owner runs [memory.Budget.Watch].
func (g *Gateway) Memory() *memory.Budget { return &g.memory }

// RequestMemory returns the largest size of the budget in bytes.
func RequestMemory(doc *conf.Document) int64 { return cmp.Or(int64(doc.Node.RequestMemory), 1<<30) }
