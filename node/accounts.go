package node

import (
	"context"

	"sluice/limiter"
	"sluice/tenant/account"
)

// keepLedgers keeps the tenants' ledgers up to date until ctx ends.
func (a *app) keepLedgers(ctx context.Context) error {
	keeper := account.Keeper{Store: a.policies.Store, Measure: a.cluster.Credits}
	return keeper.Run(ctx, a.gateway.Accounts, a.log)
}

// saveCreditUse saves what is spent of credits until ctx ends. A single node has its counts on its disk.
func (a *app) saveCreditUse(ctx context.Context) error {
	if !a.limits.Shared() {
		return nil
	}
	saver := account.Saver[limiter.RuleKey]{
		Store: a.policies.Store, Credits: a.gateway.Credits, Read: a.tenancy.ReadSpent, HandedOver: a.limits.HandedOver,
	}
	return saver.Run(ctx)
}
