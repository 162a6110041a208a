package proxy

import (
	"net/http"
	"strings"
	"sync"

	"sluice/proxy/firewall"
	"sluice/proxy/reject"
	"sluice/waf/crs"
)

// dryPipeline returns the stages of a dry run. They are those of the pipeline, unless they charge a limit, call
// somebody or read state that the configuration does not have.
var dryPipeline = sync.OnceValue(func() []stage {
	skip := func(*request) *reject.Rejection { return nil }
	replaced := map[string]func(*request) *reject.Rejection{
		"shield": skip, "concurrency": skip, "limit": skip, "rewrite": skip,
		"login":     (*request).serveLoginDry,
		"auth":      (*request).authorizeDry,
		"waf":       (*request).inspectDry,
		"mcp":       (*request).guardMCPDry,
		"decide":    (*request).decideDry,
		"transform": (*request).transformDry,
	}
	stages := pipeline
	for i, s := range stages {
		if run := replaced[s.name]; run != nil {
			stages[i].run = run
		}
	}
	return stages[:]
})

// undecided is the code with which a stage ends a dry run that cannot tell the result.
var undecided = new(reject.Code)

func dependsOn(what string) *reject.Rejection {
	return &reject.Rejection{Code: undecided, Detail: what}
}

func (req *request) serveLoginDry() *reject.Rejection {
	if req.caller.Login != nil {
		return dependsOn("the identity provider")
	}
	return nil
}

func (req *request) authorizeDry() *reject.Rejection {
	unverified := req.caller.HasUnverifiedCredential() // authorize removes it
	rej := req.authorize()
	switch {
	case unverified:
		return dependsOn("the credential in its headers")
	case rej == nil && req.snapshot.routes[req.route.index].backends != nil:
		return dependsOn("the backend that is drawn")
	}
	return rej
}

func (req *request) inspectDry() *reject.Rejection {
	if !req.firewallPolicy().Requests.Blocks() {
		return nil
	}
	r := req.head.HTTP
	found := req.dryRunFirewall(&crs.Request{
		Client: req.head.Origin.Client, Method: r.Method, Target: r.RequestURI, Proto: r.Proto, Host: r.Host,
		Header: r.Header,
	})
	switch {
	case found.Verdict.Overload:
		return dependsOn("the firewall, which is too busy")
	case found.Refused:
		return &reject.Rejection{Code: reject.Blocked, Detail: "The firewall blocks it; sluice waf test says why."}
	}
	return nil
}

func (req *request) dryRunFirewall(r *crs.Request) firewall.DryRun {
	if svc := req.service(); svc != nil {
		r.Formats = svc.openAPI.Formats(req.rewrite.Method(), req.rewrite.Path())
	}
	return req.firewallPolicy().Requests.DryRun(r)
}

func (req *request) guardMCPDry() *reject.Rejection {
	if req.route.mcp == nil {
		return nil
	}
	if req.head.Field("Mcp-Session-Id") != nil || req.head.HTTP.Method == http.MethodPost {
		return dependsOn("the MCP message or session")
	}
	req.route = new(*req.route)
	req.route.mcp = req.route.mcp.ForDryRun()
	return req.guardMCP()
}

func (req *request) decideDry() *reject.Rejection {
	if req.route.deciders.Asks(&req.head) {
		return dependsOn("the authorizer " + req.snapshot.doc.Routes[req.route.index].Authorizer)
	}
	rej := req.decide()
	if rej != nil && rej.Code == reject.Denied && req.route.deciders.UsesClaims() && req.caller.HasUnknownClaims() {
		return dependsOn("the claims that the route's rule reads")
	}
	return rej
}

// MissingClaim is the [Prediction.Unknown] of a request that either gets 400 or is forwarded.
const MissingClaim = "the claims in the path or host for the service"

func (req *request) transformDry() *reject.Rejection {
	rej := req.transform()
	lacksClaim := rej != nil && strings.Contains(rej.Detail, "{claim.") // it names the placeholder without a value
	if lacksClaim && req.caller.HasUnknownClaims() {
		return dependsOn(MissingClaim)
	}
	return rej
}
