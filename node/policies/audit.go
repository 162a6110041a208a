package policies

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// Record writes an operator's action to the log and, if there is a database, to the audit log there. It implements
// [api.Audit].
func (p *Policies) Record(ctx context.Context, e store.Entry) {
	logCall(p.o.Log, &e)
	if err := p.Store.Record(ctx, e); isUnexpected(err) {
		p.o.Log.Error("an operator's call is only in this log, not in the audit", telemetry.KeyError, err,
			telemetry.KeyRequestID, e.RequestID)
	}
}

func logCall(log *slog.Logger, e *store.Entry) {
	if e.Kind == store.KindTenant || e.Kind == store.KindAccount {
		log = log.With(telemetry.KeyTenant, e.ID) // as the object, a random id is redacted
	}
	log.Info("operator's call", "operator", e.Operator, "role", e.Role, telemetry.KeyClient, e.Address,
		"action", e.Action, "kind", e.Kind, "object", e.ID, telemetry.KeyStatus, e.Status, telemetry.KeyReason, e.Reason,
		telemetry.KeyRequestID, e.RequestID)
}

// auditTimeout is how long the database may take to write an entry.
const auditTimeout = 5 * time.Second

// RecordFile writes an entry about the configuration file or an upgrade to the audit log.
func (p *Policies) RecordFile(ctx context.Context, e store.Entry) {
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
