package policies

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/wait"
	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/tenant/store"
	"sluice/waf/event"
)

// Record writes an operator's action to the logs and, if there is a database, to the audit log there. It implements
// [api.Audit].
func (p *Policies) Record(ctx context.Context, e store.Entry) {
	p.logCall(&e)
	if err := p.Store.Record(ctx, e); isUnexpected(err) {
		p.o.Log.Error("an operator's call is only in this log, not in the audit", telemetry.KeyError, err,
			telemetry.KeyRequestID, e.RequestID)
	}
}

func (p *Policies) logCall(e *store.Entry) {
	p.logSecurityEvent(e)
	log := p.o.Log
	if e.Kind == store.KindTenant || e.Kind == store.KindAccount {
		log = log.With(telemetry.KeyTenant, e.ID) // as the object, a random id is redacted
	}
	log.Info("operator's call", "operator", e.Operator, "role", e.Role, telemetry.KeyClient, e.Address,
		"action", e.Action, "kind", e.Kind, "object", e.ID, telemetry.KeyStatus, e.Status, telemetry.KeyReason, e.Reason,
		telemetry.KeyRequestID, e.RequestID)
}

// detailMembers are the members of a changed object that the security log shows. Others may be secret or personal.
var detailMembers = []string{
	"super_admin", "action", "argument", "budget", "changed", "concurrent", "expires", "limit", "mode", "per", "raise",
	"requests", "route", "rule", "suspended", "tag", "tenant", "threshold", "tier", "until",
	"permissions", "addresses", "clients", "limits", "routes", "settings", "credits", "corrections", // may be long
}

// logSecurityEvent writes a change to the security log, unless a customer, a stranger or a periodic job has caused it.
func (p *Policies) logSecurityEvent(e *store.Entry) {
	if e.Role == api.CustomerRole || e.Method == "" || e.Action == "POST /api/v1/waf:test" {
		return
	}
	ev := event.Event{
		Time: e.Time, RequestID: e.RequestID, Status: e.Status, Action: e.Action,
		Target: strings.TrimSpace(e.Kind + " " + e.ID), Reason: e.Reason, By: e.Operator,
	}
	if net.ParseIP(e.Address) != nil { // a reload has the node's name there
		ev.ByIP = e.Address
	}
	var after map[string]json.RawMessage
	_ = json.Unmarshal(e.After, &after) // a deletion has none
	if ev.Reason == "" {
		_ = json.Unmarshal(after["reason"], &ev.Reason) // firewall rules and address lists have their own
	}
	var permissions []string
	_ = json.Unmarshal(after["permissions"], &permissions) // only keys have them
	if doc := p.o.Gateway.Document(); doc != nil && slices.Contains(permissions, doc.Auth.SuperAdminPermission) {
		after["super_admin"] = api.AsJSON(true)
	}
	ev.Details = detailsOf(after)
	p.o.SecurityLog.WriteAudit(ev)
}

// detailsOf returns the detailMembers of an object as JSON that is short enough for the log not to cut it.
func detailsOf(object map[string]json.RawMessage) string {
	var settings map[string]string
	if json.Unmarshal(object["settings"], &settings) == nil {
		object["settings"] = api.AsJSON(slices.Sorted(maps.Keys(settings)))
	}
	details, room := map[string]any{}, 1400
	for _, name := range detailMembers {
		switch size := len(name) + len(strconv.QuoteToASCII(string(object[name]))); {
		case object[name] == nil:
		case size > room:
			details[name] = "[too long]"
		default:
			details[name] = object[name]
			room -= size
		}
	}
	return strings.TrimPrefix(string(api.AsJSON(details)), "{}")
}

// auditTimeout is how long the database may take to write an entry.
const auditTimeout = 5 * time.Second

// RecordFile writes an entry about the configuration file or an upgrade to the security and audit logs.
func (p *Policies) RecordFile(ctx context.Context, e store.Entry) {
	p.logSecurityEvent(&e)
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	if err := p.Store.Record(ctx, e); isUnexpected(err) {
		p.o.Log.Error("a reload or an upgrade is only in this log, not in the audit", telemetry.KeyError, err)
	}
}

// RecordStart is RecordFile for a change that a start has applied. It waits for the database until ctx ends.
func (p *Policies) RecordStart(ctx context.Context, e store.Entry) error {
	p.logSecurityEvent(&e)
	return p.untilDone(ctx, func() error { return p.Store.Record(ctx, e) })
}

// LastHash returns the hash of the configuration that any node has last applied before a time, or "". It waits for the
// database until ctx ends.
func (p *Policies) LastHash(ctx context.Context, before time.Time) (string, error) {
	const newest = 100 // some are about rejected files
	var entries []store.Entry
	err := p.untilDone(ctx, func() (err error) {
		entries, err = p.Store.Audit(ctx, 0, newest, store.Filter{Kind: "configuration", Until: before})
		return err
	})
	for _, e := range entries {
		var after struct{ Hash string }
		if json.Unmarshal(e.After, &after) == nil && after.Hash != "" {
			return after.Hash, nil
		}
	}
	return "", err
}

// OutlivesNodes reports whether the audit log is kept apart from the node's disk.
func (p *Policies) OutlivesNodes() bool {
	return p.Store.Configured() && p.Store.Dialect() == "postgres"
}

// auditRetry is how often the entry of a start is tried.
const auditRetry = 5 * time.Second

// untilDone repeats a call of the database until it succeeds or ctx ends. Without a database it does nothing.
func (p *Policies) untilDone(ctx context.Context, call func() error) error {
	for range wait.Poll(ctx, auditRetry) {
		if !p.Store.Configured() || call() == nil { // the store reports its failures
			return nil
		}
	}
	return ctx.Err()
}

// isUnexpected reports whether an entry was lost for another reason than a database that is down or missing, which
// operators know of.
func isUnexpected(err error) bool {
	return err != nil && !errors.Is(err, store.ErrDown) && !errors.Is(err, store.ErrNoDatabase)
}
