package policies

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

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
	"action", "addresses", "argument", "changed", "clients", "expires", "limit", "limits", "mode", "permissions",
	"raise", "route", "routes", "rule", "suspended", "tag", "tenant", "threshold", "tier", "until",
}

// logSecurityEvent writes an entry to the security log, unless a customer, a stranger or a periodic job has caused it.
func (p *Policies) logSecurityEvent(e *store.Entry) {
	if e.Role == api.CustomerRole || e.Method == "" {
		return
	}
	ev := event.Event{
		Time: e.Time, RequestID: e.RequestID, Status: e.Status, Action: e.Action,
		Target: strings.TrimSpace(e.Kind + " " + e.ID), Reason: e.Reason, By: e.Operator,
	}
	ev.Client, _ = netip.ParseAddr(e.Address) // a reload has the node's name there
	var details map[string]json.RawMessage
	_ = json.Unmarshal(e.After, &details) // a deletion has none
	if ev.Reason == "" {
		_ = json.Unmarshal(details["reason"], &ev.Reason) // firewall rules and address lists have their own
	}
	maps.DeleteFunc(details, func(name string, _ json.RawMessage) bool { return !slices.Contains(detailMembers, name) })
	if len(details) > 0 {
		ev.Details = string(api.AsJSON(details))
	}
	p.o.SecurityLog.WriteAudit(ev)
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

// isUnexpected reports whether an entry was lost for another reason than a database that is down or missing, which
// operators know of.
func isUnexpected(err error) bool {
	return err != nil && !errors.Is(err, store.ErrDown) && !errors.Is(err, store.ErrNoDatabase)
}
