package cli

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/internal/wait"
	"sluice/tenant/store"
)

func tenantDomain(a api) *cobra.Command {
	cmd := newCommand("domain", "Give tenants domains of their own, with certificates")
	cmd.Long = `A request to a tenant's domain belongs to that tenant. sluice says which DNS record the customer must
set, watches for it, and obtains the certificate. Each domain has a message that can be forwarded.`
	cmd.Example = `  sluice tenant domain create acme api.acme.com
  sluice tenant domain check api.acme.com
  sluice tenant domain list --status waiting_for_dns`
	one := oneOf(a, printDomain)
	of := func(name, short string) *cobra.Command {
		return &cobra.Command{Use: name + " [TENANT] DOMAIN", Short: short, Args: domainArgs}
	}
	check := of("check", "Ask DNS and the CA now, and try a failed order again")
	addOptionalReason(addByName(check))
	remove := of("delete", "Delete a domain")
	Group(cmd).AddCommand(
		domainCreate(one),
		domainList(view[store.DomainReport]{a, printDomains}),
		one.getting(of("get", "Show a domain, and what is still to do"), domainPath("")),
		one.posting(check, domainPath("/check")),
		a.deleting(addByName(remove), domainPath(""), saying("%s is removed")),
	)
	return cmd
}

// domainArgs accepts a domain, with or without its tenant before it.
func domainArgs(cmd *cobra.Command, args []string) error {
	if len(args) < 1 || len(args) > 2 || args[0] == "" || args[len(args)-1] == "" {
		return Usagef("%s takes a DOMAIN, or a TENANT and a DOMAIN", cmd.CommandPath())
	}
	return nil
}

// domainPath is the path for what domainArgs accepts.
func domainPath(verb string) pathOf {
	return func(args []string) string {
		last := len(args) - 1
		return withQuery(resource("domains", args[last], verb), "tenant", strings.Join(args[:last], ""))
	}
}

func domainCreate(a view[store.DomainReport]) *cobra.Command {
	cmd := newCommand("create TENANT DOMAIN", "Give a tenant a domain, and show the DNS record that it needs")
	cmd.Args = argsFrom(2, 2, "a TENANT and a DOMAIN, such as acme api.acme.com")
	addOptionalReason(addCreate(cmd))
	cmd.Flags().Bool("proxied", false, "it leads here through a CDN or another proxy; do not check its addresses")
	cmd.Flags().Bool("wait", false, "show each new message until the domain is active")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var d store.DomainReport
		body := given(cmd, "proxied").with("tenant", args[0]).with("name", args[1])
		if err := a.send(cmd, http.MethodPost, "/api/v1/domains", body, &d); err != nil {
			return err
		}
		if err := a.print(cmd, d); err != nil || !isSet(cmd, "wait") {
			return err
		}
		return awaitDomain(cmd, a.api, d)
	}
	return cmd
}

// awaitDomain prints the changes of a domain until it is active.
func awaitDomain(cmd *cobra.Command, a api, d store.DomainReport) error {
	for d.Status != store.DomainActive {
		if d.Status == store.DomainGivenUp {
			return fmt.Errorf("%s was given up", d.Name)
		}
		var next store.DomainReport
		_ = wait.Sleep(cmd.Context(), time.Second) // the call reports a context that has ended
		if err := a.get(cmd.Context(), resource("domains", d.Name), &next); err != nil {
			return err
		}
		if next.Message == d.Message && next.Status == d.Status {
			continue
		}
		d = next
		line := func(w io.Writer) { fmt.Fprintf(w, "\n%s: %s\n", d.Status, d.Message) }
		if err := a.out.print(cmd.OutOrStdout(), d, line); err != nil {
			return err
		}
	}
	return nil
}

func domainList(a view[store.DomainReport]) *cobra.Command {
	cmd := newCommand("list [TENANT]", "List the domains of a tenant, or all")
	cmd.Args = optionalTenant
	cmd.Flags().StringP("query", "q", "", "part of the name")
	cmd.Flags().String("status", "", "only waiting_for_dns, queued, failed, active or given_up")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		path := withQuery("/api/v1/domains", "tenant", strings.Join(args, ""))
		return a.list(cmd, withFlags(path, cmd, "query", "status"))
	}
	return cmd
}

// ordersTake says how long the certificates for new domains take with the settings, which may be nil.
func ordersTake(a *conf.ACME, domains int) string {
	switch {
	case a == nil:
		return "domains of tenants get no certificates, because no listener has tls.acme"
	case a.Limits.Orders == nil:
		return "no limit of orders is known for this CA; if it has one, write it in acme.limits.orders"
	}
	l := a.Limits.Orders
	text := fmt.Sprintf("certificates for %s take %s at %d orders per %s", plural(domains, "domain"),
		humanize.About(l.Takes(domains)), l.Count, l.Per)
	if below := a.Limits.Certificates; below.Takes(domains) > l.Takes(domains) {
		text += fmt.Sprintf(", or %s if all are below one registered domain", humanize.About(below.Takes(domains)))
	}
	return text
}

var printDomains = tableOf("DOMAIN\tTENANT\tSTATUS\tEXPIRES\tMESSAGE", func(d store.DomainReport) []any {
	first, _, _ := strings.Cut(d.Message, ". ")
	return []any{d.Name, d.Tenant, d.Status, relativeTime(d.Expires), strings.TrimSuffix(first, ".") + "."}
})

func printDomain(w io.Writer, d *store.DomainReport) {
	printField(w, "domain", strings.TrimSpace(d.Name+" "+d.Unicode))
	printField(w, "tenant", d.Tenant)
	printField(w, "status", d.Status)
	for _, r := range d.Records {
		printField(w, "record", r.Name+" "+r.Type+" "+r.Value)
	}
	printTime(w, "claim ends", d.ClaimExpires)
	printTime(w, "next try", d.NextTry)
	printTime(w, "renews", d.Renews)
	printTime(w, "expires", d.Expires)
	printField(w, "detail", d.Detail)
	printField(w, "message", d.Message)
}

func printTime(w io.Writer, name string, at time.Time) {
	if !at.IsZero() {
		printField(w, name, relativeTime(at))
	}
}
