package proxy

import (
	"time"

	"sluice/proxy/body"
	"sluice/proxy/firewall"
	"sluice/proxy/quota"
	"sluice/proxy/reject"
)

// inspect passes the request to the firewall.
func (req *request) inspect() *reject.Rejection {
	p := req.firewallPolicy().Requests
	if p == nil {
		return nil
	}
	r := req.forFirewall()
	if svc := req.service(); svc != nil && svc.openAPI != nil {
		r.Formats = svc.openAPI.Formats(req.rewrite.Method(), req.rewrite.Path())
	}
	req.verdictMayBan = p.CountsAttacks() && req.gateway.detectorBans()
	needsVerdict := req.verdictMayBan || req.capture() != nil || req.head.Field(explainHeader) != nil
	r.MayPostpone = !needsVerdict && req.isSmall() && req.gateway.backlog.hasRoom()
	var err error
	spent := req.spentQuota()
	if spent != nil && p.Blocks() { // detect mode reads only a body that is forwarded
		err = req.gateway.firewall.InspectRejected(p, &r, req)
	} else {
		req.inspection, err = req.gateway.firewall.InspectRequest(p, &r, req)
	}
	if rejection, ok := err.(*firewall.Rejection); ok {
		req.bans.NoteBlocked(&req.body)
		return rejection.Response()
	}
	switch {
	case err != nil:
		return reject.UnreadBody(err)
	case spent != nil:
		return spent.Conclude()
	}
	return nil
}

// cheapBody is the size up to which a body is inspected even if its tenant has no quota left.
const cheapBody = 4 << 10

// spentQuota is [quota.Admission.Spent] if the body may be expensive to inspect, and no later stage changes who pays.
func (req *request) spentQuota() *quota.Receipt {
	length := req.body.Length()
	mayBeLarge := length < 0 || length > cheapBody || (length > 0 && req.head.Field("Content-Encoding") != nil)
	if !mayBeLarge || req.route.mcp != nil || req.route.deciders.Asks(&req.head) {
		return nil
	}
	return req.quota.Spent(req.rewrite.Method())
}

// inspectResponse passes the service's response to the firewall, if its policy inspects responses. The error is a
// rejection, or a failure of either side.
func (req *request) inspectResponse(b *body.Response) error {
	p := req.firewallPolicy().Responses
	if p == nil {
		return nil
	}
	r, x := req.forFirewall(), &req.exchange
	resp := firewall.Response{Status: x.In.Status, Header: x.In.Header, Body: b, Timeout: x.ResponseTimeout()}
	return req.gateway.firewall.InspectResponse(p, &r, &resp, req)
}

// firewallPolicy returns the policy of the request's route and tenant.
func (req *request) firewallPolicy() firewall.Policy {
	return req.snapshot.firewall.Policy(req.route.index, req.caller.Tenant)
}

func (req *request) forFirewall() firewall.Request {
	head := &req.head
	return firewall.Request{
		HTTP: head.HTTP, Body: &req.body, Client: head.Origin.Client, Start: head.Start,
		Caller: req.caller.PrivateHash(),
	}
}

// endInspection records the findings in the body while the request was served.
func (req *request) endInspection() {
	if req.inspection == nil {
		return
	}
	if r := req.inspection.Rejection(); r != nil && r.InStream {
		c := r.Response().Code
		req.record.Status, req.record.Origin = c.Status, c.Word // also when the response had begun
	}
	req.pendingVerdict = req.inspection.End(req)
}

// hastenInspection does a postponed inspection now, because the request becomes a stream.
func (req *request) hastenInspection() {
	if req.inspection != nil {
		req.inspection = req.inspection.Hasten(req)
	}
}

// FirewallRules returns the rules of all current rule sets, sorted by id.
func (g *Gateway) FirewallRules() []firewall.Rule { return g.live().firewall.List() }

// CheckExclusion returns an error if the firewall has neither this rule nor a rule with the tag.
func (g *Gateway) CheckExclusion(rule int, tag string) error {
	return g.live().firewall.CheckExclusion(rule, tag)
}

// ReplayRefused inspects a rejected request again. See [firewall.Firewall.Replay].
func (g *Gateway) ReplayRefused(id string, at time.Time) *firewall.Replay {
	g.CatchUp()
	snap := g.live()
	return g.firewall.Replay(&snap.firewall, id, at, snap.router.Has)
}
