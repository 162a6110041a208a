package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"mime"
	"net/url"
	"strconv"
	"time"

	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// UsageReports returns the usage of all nodes that the parameters of a call ask for. It may block.
type UsageReports func(ctx context.Context, parameters url.Values) (*usage.Report, error)

const usageIsOff = "This node counts no usage: usage.mode is off, or its status says why."

// usageFailure returns the response for an error of a call that reads usage.
func usageFailure(err error) error {
	if wrong, ok := errors.AsType[*usage.ParameterError](err); ok {
		return badParameter(wrong.Parameter, wrong.Detail)
	}
	switch {
	case errors.Is(err, usage.ErrTooLarge):
		return invalid(Fault{Parameter: "by", Detail: fmt.Sprintf("gives more than %d rows, or more than nodes "+
			"without a common database can send each other; name fewer things, a tenant, a route or a shorter range",
			usage.MaxRows)})
	case errors.Is(err, store.ErrDown):
		return unavailable("Usage cannot be read: " + store.Reason(err) + ". The nodes go on counting.")
	case errors.Is(err, store.ErrRestored):
		return unavailable("The database has just been restored. Try again.")
	case errors.Is(err, context.Canceled):
		return nil // the caller has gone
	}
	return err
}

// resolvePeriod replaces the parameter period by the range and the time zone of the tenant's billing period.
func (c *call) resolvePeriod(parameters url.Values) error {
	period, tenant := parameters.Get("period"), parameters.Get("tenant")
	switch {
	case period == "":
		return nil
	case tenant == "":
		return badParameter("period", "needs a tenant, because each has its own; for all tenants, give a month")
	case parameters.Get("month")+parameters.Get("from")+parameters.Get("to") != "":
		return badParameter("period", "stands for month, from and to: leave them out, or period")
	}
	tier := c.s.deps.Tenancy.Facts(tenant, "").TokenTier
	if c.customer != nil {
		tier = c.ownTier()
	}
	begins, ends := c.s.deps.Cluster.Period(tenant, tier, time.Now())
	if period == "last" {
		begins, ends = c.s.deps.Cluster.Period(tenant, tier, begins.Add(-time.Second))
	}
	parameters.Del("period")
	parameters.Set("from", begins.Format(time.RFC3339))
	parameters.Set("to", ends.Format(time.RFC3339))
	if parameters.Get("time_zone") == "" {
		parameters.Set("time_zone", ends.Location().String())
	}
	return nil
}

func (s *Server) usageReport(c *call) error {
	if s.deps.Usage == nil {
		return conflict(usageIsOff)
	}
	parameters, format := c.r.URL.Query(), c.query("format")
	decimalComma := isTrue(c.query("decimal_comma"))
	if format == "invoice" {
		parameters.Set("customers", "true")
	} else if decimalComma {
		return badParameter("decimal_comma", "needs format=invoice")
	}
	if err := c.resolvePeriod(parameters); err != nil {
		return err
	}
	report, err := s.deps.Usage(c.r.Context(), parameters)
	if err != nil {
		return usageFailure(err)
	}
	if isTrue(parameters.Get("customers")) {
		report.Tiers = map[string]string{}
		for _, tenant := range report.Tenants() {
			report.Tiers[tenant] = s.deps.Tenancy.Facts(tenant, "").Tier
		}
	}
	var table bytes.Buffer
	switch format {
	case "csv":
		err = report.WriteCSV(&table)
	case "invoice":
		err = report.WriteInvoice(&table, decimalComma)
	default:
		return c.ok(report)
	}
	if err != nil {
		return err
	}
	name := fmt.Sprintf("usage-%s-%s.csv", report.From.Format(time.DateOnly), report.To.Format(time.DateOnly))
	if tenant := c.query("tenant"); tenant != "" {
		name = tenant + "-" + name
	}
	c.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	c.w.Header().Set("Sluice-Usage-Notes", strconv.Itoa(len(report.Notes)))
	return c.text("text/csv; charset=utf-8; header=present", table.Bytes())
}
