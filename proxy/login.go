package proxy

import (
	"context"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/problem"
	"sluice/proxy/caller"
	"sluice/proxy/reject"
	"sluice/proxy/stream"
	"sluice/proxy/weblogin"
	"sluice/tenant/auth"
	"sluice/tenant/login"
	"sluice/tenant/login/session"
)

// compileLogins compiles the applications, and gives the routes theirs.
func (c *compiler) compileLogins(o auth.Options) {
	for _, name := range slices.Sorted(maps.Keys(c.doc.Auth.Logins)) {
		compiled, err := c.g.deps.Logins.Compile(name, c.doc.Auth, c.g.deps.Keys, o)
		if err != nil {
			c.fault("auth.logins."+name, err)
			continue
		}
		var routes []*route
		var settings []*conf.Route
		for i, rt := range c.out.routes {
			if r := &c.doc.Routes[i]; rt.access.Mode != caller.Ignored && c.doc.Auth.LoginOf(r) == name {
				routes = append(routes, rt)
				settings = append(settings, r)
			}
		}
		app := c.out.callers.Logins.Add(compiled, settings)
		c.logins[name] = app
		for _, rt := range routes {
			if !rt.access.ByAuthorizer {
				rt.useLogin(app)
			}
		}
	}
}

// serveLogin serves the endpoints of log-ins.
func (req *request) serveLogin() *reject.Rejection {
	if req.caller.Login == nil {
		return nil
	}
	defer req.head.SetQuery("") // the code reaches no log
	if !req.caller.Login.IsForOwnSession() {
		if rej := req.bans.StopSparing(); rej != nil {
			return rej
		}
	}
	if rej := req.bans.Unidentified(); rej != nil {
		return rej
	}
	var barred *reject.Rejection
	rules := stream.Rules{Callers: &req.snapshot.callers, Bans: req.bans.View()}
	reply := req.caller.ServeLogin(req.snapshot.router, req.cors, func(id *auth.Identity) bool {
		req.record.Subject, req.record.Tenant = id.Subject, id.Tenant
		barred = rejectPerson(&rules, id.Tenant, id.Subject, req.head.Origin.Client, req.head.Start)
		return barred == nil
	})
	if reply == nil {
		return barred
	}
	return req.sendLoginReply(reply)
}

// originLogin is the origin of the responses of log-ins in the access log.
const originLogin = "login"

// sendLoginReply sends a reply, or returns it as a rejection.
func (req *request) sendLoginReply(reply *login.Reply) *reject.Rejection {
	w, method := &req.response, req.head.HTTP.Method
	h := w.Header()
	h["Cache-Control"] = []string{"no-store"}
	for _, c := range reply.Cookies {
		h.Add("Set-Cookie", c.String())
	}
	switch {
	case reply.Kind == login.Redirect && reply.FragmentURL != "":
		page := weblogin.FragmentPage(h, reply)
		req.setResponseHeaders()
		w.RecordHead(http.StatusOK, originLogin)
		w.BodyBytes += int64(problem.WriteBody(w.HTTP, http.StatusOK, page, false))
	case reply.Kind == login.Redirect:
		h["Location"] = []string{reply.URL}
		status := http.StatusFound
		if method == http.MethodPost {
			status = http.StatusSeeOther
		}
		req.sendHead(status, originLogin)
	case reply.Kind == login.Data:
		req.sendText(http.StatusOK, "application/json", append(must.JSON(reply.JSON), '\n'))
	case reply.Kind == login.Notice:
		reject.BuiltinPage.SetPolicy(h)
		req.setResponseHeaders()
		w.RecordHead(http.StatusOK, originLogin)
		p := problem.Problem{Status: http.StatusOK, Title: reply.Title, Detail: reply.Detail}
		next := reject.Link{URL: reply.URL, Text: reply.LinkText}
		w.BodyBytes += int64(reject.BuiltinPage.Write(w.HTTP, &p, 0, next, method == http.MethodHead))
	default:
		return caller.RejectionOf(reply, h)
	}
	return responded
}

// rejectPerson returns the rejection for a person who may have no session: one who is banned everywhere, or whose
// tenant is banned or suspended.
func rejectPerson(r *stream.Rules, tenant, subject string, from netip.Addr, now time.Time) *reject.Rejection {
	if rej := r.Callers.Suspension(tenant); rej != nil {
		return rej
	}
	return r.Bans.RejectPerson(tenant, subject, from, now)
}

// EndBarredSessions ends the sessions of banned people and suspended tenants, if anything was decided since its last
// call. One goroutine calls it.
func (g *Gateway) EndBarredSessions(ctx context.Context) {
	rules, _ := g.currentRules()
	if len(rules.Callers.Logins) == 0 || rules == g.sessionsReviewed {
		return
	}
	g.sessionsReviewed = rules
	store, now := g.deps.Logins.Store, time.Now()
	store.End(ctx, store.List(func(r *session.Record) bool {
		from, _ := netip.ParseAddr(r.Address)
		return r.OfUser() && rejectPerson(&rules, r.Tenant, r.Subject, from, now) != nil
	}))
}
