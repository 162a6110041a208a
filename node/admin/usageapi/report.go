package usageapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"mime"
	"net/url"
	"strconv"
	"time"

	"sluice/node/admin/api"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// Reports returns the usage of all nodes that the parameters of a call ask for. It may block.
type Reports func(ctx context.Context, parameters url.Values) (*usage.Report, error)

const usageIsOff = "This node counts no usage: usage.mode is off, or its status says why."

// usageFailure returns the response for an error of a call that reads usage.
func usageFailure(err error) error {
	if wrong, ok := errors.AsType[*usage.ParameterError](err); ok {
		return api.BadParameter(wrong.Parameter, wrong.Detail)
	}
	switch {
	case errors.Is(err, usage.ErrTooLarge):
		return api.Invalid(api.Fault{Parameter: "by", Detail: fmt.Sprintf("gives more than %d rows, or more than "+
			"nodes without a common database can send each other; name fewer things, a tenant, a route or a "+
			"shorter range", usage.MaxRows)})
	case errors.Is(err, store.ErrDown):
		return api.Unavailable("Usage cannot be read: " + store.Reason(err) + ". The nodes go on counting.")
	case errors.Is(err, store.ErrRestored):
		return api.Unavailable("The database has just been restored. Try again.")
	case errors.Is(err, context.Canceled):
		return nil // the caller has gone
	}
	return err
}

// resolvePeriod replaces the parameter period by the range and the time zone of the tenant's billing period.
func (g *Group) resolvePeriod(c *api.Call, parameters url.Values) error {
	period, tenant := parameters.Get("period"), parameters.Get("tenant")
	switch {
	case period == "":
		return nil
	case tenant == "":
		return api.BadParameter("period", "needs a tenant, because each has its own; for all tenants, give a month")
	case parameters.Get("month")+parameters.Get("from")+parameters.Get("to") != "":
		return api.BadParameter("period", "stands for month, from and to: leave them out, or period")
	}
	tier := g.Facts(tenant, "").TokenTier
	if c.Customer != nil {
		tier = g.CustomersTier(c.Customer)
	}
	begins, ends := g.Period(tenant, tier, time.Now())
	if period == "last" {
		begins, ends = g.Period(tenant, tier, begins.Add(-time.Second))
	}
	parameters.Del("period")
	parameters.Set("from", begins.Format(time.RFC3339))
	parameters.Set("to", ends.Format(time.RFC3339))
	if parameters.Get("time_zone") == "" {
		parameters.Set("time_zone", ends.Location().String())
	}
	return nil
}

// ServeReport responds with a usage report as JSON, CSV or an invoice.
func (g *Group) ServeReport(c *api.Call) error {
	if g.Reports == nil {
		return api.Conflict(usageIsOff)
	}
	parameters, format := c.R.URL.Query(), c.Query("format")
	decimalComma := api.IsTrue(c.Query("decimal_comma"))
	if format == "invoice" {
		parameters.Set("customers", "true")
	} else if decimalComma {
		return api.BadParameter("decimal_comma", "needs format=invoice")
	}
	if err := g.resolvePeriod(c, parameters); err != nil {
		return err
	}
	report, err := g.Reports(c.R.Context(), parameters)
	if err != nil {
		return usageFailure(err)
	}
	report.Tenant = parameters.Get("tenant")
	if api.IsTrue(parameters.Get("customers")) {
		report.Tiers = map[string]string{}
		for _, tenant := range report.Tenants() {
			report.Tiers[tenant] = g.Facts(tenant, "").Tier
		}
	}
	var table bytes.Buffer
	switch format {
	case "csv":
		err = report.WriteCSV(&table)
	case "invoice":
		err = report.WriteInvoice(&table, decimalComma)
	default:
		return c.OK(report)
	}
	if err != nil {
		return err
	}
	lastDay := report.To.Add(-time.Second)
	name := fmt.Sprintf("usage-%s-%s.csv", report.From.Format(time.DateOnly), lastDay.Format(time.DateOnly))
	if report.Tenant != "" {
		name = report.Tenant + "-" + name
	}
	c.W.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	c.W.Header().Set("Sluice-Usage-Notes", strconv.Itoa(len(report.Notes)))
	return c.Text("text/csv; charset=utf-8; header=present", table.Bytes())
}

// Exports are the exports of usage to billing systems. Their methods may block.
type Exports interface {
	// Waiting returns what the exports have not sent: all, or that of one tenant.
	Waiting(ctx context.Context, tenant string) ([]usage.Waiting, error)
	// SendNow has the exports send what they have, and waits for that.
	SendNow(ctx context.Context, r usage.SendRequest) (*usage.SendResult, error)
}

func (g *Group) listWaitingUsage(c *api.Call) error {
	if g.Exports == nil {
		return api.Conflict(usageIsOff)
	}
	waiting, err := g.Exports.Waiting(c.R.Context(), c.Query("tenant"))
	if err != nil {
		return usageFailure(err)
	}
	return c.OK(api.List[usage.Waiting]{Items: waiting})
}

func (g *Group) sendUsage(c *api.Call, body usage.SendRequest) error {
	if g.Exports == nil {
		return api.Conflict(usageIsOff)
	}
	c.RecordChange("usage", body.Tenant, nil, body)
	result, err := g.Exports.SendNow(c.R.Context(), body)
	if errors.Is(err, usage.ErrNoExport) {
		return api.Conflict("The configuration has no usage.exports.")
	}
	if err != nil {
		return usageFailure(err)
	}
	return c.OK(result)
}
