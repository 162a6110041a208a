package cli

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/humanize"
	"sluice/store"
)

func tenantDomain(target *Target, out *outputFlag) *cobra.Command {
	cmd := &cobra.Command{
		Use: "domain", Aliases: []string{"domains"}, Short: "Give tenants domains of their own, with certificates",
		Long: `A request to a tenant's domain is of that tenant. sluice says which DNS record the customer must set,
watches for it, and obtains the certificate. Each domain has a message that can be forwarded.`,
		Example: `  sluice tenant domain add acme api.acme.com
  sluice tenant domain check api.acme.com
  sluice tenant domain list --status waiting_for_dns`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	one := apiCall[store.DomainReport]{target, out, printDomain}
	cmd.AddCommand(domainAdd(one), domainList(apiCall[store.DomainReport]{target, out, printDomains}),
		domainCall(one, "get", "Show a domain, and what is still to do", http.MethodGet, ""),
		domainCall(one, "check", "Ask DNS and the authority now, and try a failed order again", http.MethodPost, "/check"),
		domainRemove(target), domainQueue(target, out))
	return cmd
}

// domainArgs accepts a domain, with or without its tenant before it.
func domainArgs(cmd *cobra.Command, args []string) error {
	if len(args) < 1 || len(args) > 2 || args[0] == "" || args[len(args)-1] == "" {
		return Usagef("%s takes a DOMAIN, or a TENANT and a DOMAIN", cmd.CommandPath())
	}
	return nil
}

// domainPath returns the API path for what domainArgs accepts. pairs are further parameters.
func domainPath(args []string, verb string, pairs ...string) string {
	if len(args) == 2 {
		pairs = append(pairs, "tenant", args[0])
	}
	return strings.TrimSuffix(resource("domains", args[len(args)-1], verb)+"?"+filters(pairs...).Encode(), "?")
}

func domainCall(a apiCall[store.DomainReport], name, short, method, verb string) *cobra.Command {
	return &cobra.Command{
		Use: name + " [TENANT] DOMAIN", Short: short, Args: domainArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return a.send(cmd, method, domainPath(args, verb), nil) },
	}
}

func domainAdd(a apiCall[store.DomainReport]) *cobra.Command {
	var proxied, wait bool
	cmd := &cobra.Command{
		Use: "add TENANT DOMAIN", Short: "Give a tenant a domain, and show the DNS record that it needs",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return Usagef("%s takes a TENANT and a DOMAIN, such as acme api.acme.com", cmd.CommandPath())
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&proxied, "proxied", false, "it leads here through a CDN or another proxy; do not check its addresses")
	cmd.Flags().BoolVar(&wait, "wait", false, "show each new message until the domain is active")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := map[string]any{"tenant": args[0], "name": args[1]}
		if cmd.Flags().Changed("proxied") {
			body["proxied"] = proxied
		}
		client, err := a.target.Client()
		if err != nil {
			return err
		}
		var d store.DomainReport
		if _, err := client.Call(cmd.Context(), http.MethodPost, "/api/v1/domains", body, &d); err != nil {
			return err
		}
		err = a.out.print(cmd.OutOrStdout(), d, func(w io.Writer) { printDomain(w, []store.DomainReport{d}) })
		if err != nil || !wait {
			return err
		}
		return awaitDomain(cmd, client, a.out, d)
	}
	return cmd
}

// awaitDomain prints the changes of a domain until it is active.
func awaitDomain(cmd *cobra.Command, client *Client, out *outputFlag, d store.DomainReport) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for d.Status != store.DomainActive {
		if d.Status == store.DomainGivenUp {
			return fmt.Errorf("%s was given up", d.Name)
		}
		select {
		case <-tick.C:
		case <-cmd.Context().Done():
			return cmd.Context().Err()
		}
		var next store.DomainReport
		if _, err := client.Call(cmd.Context(), http.MethodGet, resource("domains", d.Name), nil, &next); err != nil {
			return err
		}
		if next.Message == d.Message && next.Status == d.Status {
			continue
		}
		d = next
		err := out.print(cmd.OutOrStdout(), d, func(w io.Writer) { fmt.Fprintf(w, "\n%s: %s\n", d.Status, d.Message) })
		if err != nil {
			return err
		}
	}
	return nil
}

func domainList(a apiCall[store.DomainReport]) *cobra.Command {
	var q, status string
	cmd := &cobra.Command{
		Use: "list [TENANT]", Aliases: []string{"ls"}, Short: "List the domains of a tenant, or all",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactlyOne("TENANT")(cmd, args)
		},
	}
	cmd.Flags().StringVarP(&q, "query", "q", "", "part of the name")
	cmd.Flags().StringVar(&status, "status", "", "only waiting_for_dns, queued, failed, active or given_up")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.list(cmd, "/api/v1/domains", filters("q", q, "status", status, "tenant", strings.Join(args, "")))
	}
	return cmd
}

func domainRemove(target *Target) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "remove [TENANT] DOMAIN", Aliases: []string{"rm", "delete"}, Short: "Remove a domain", Args: domainArgs,
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason, for the audit log")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		client, err := target.Client()
		if err == nil {
			_, err = client.Call(cmd.Context(), http.MethodDelete, domainPath(args, "", "reason", reason), nil, nil)
		}
		if err == nil {
			fmt.Fprintln(cmd.OutOrStdout(), args[len(args)-1], "is removed")
		}
		return err
	}
	return cmd
}

func domainQueue(target *Target, out *outputFlag) *cobra.Command {
	var more int
	cmd := &cobra.Command{Use: "queue", Short: "Show how many certificates wait, and how long they take", Args: NoArgs}
	cmd.Flags().IntVar(&more, "add", 0, "count so many more new domains")
	a := apiCall[store.DomainQueue]{target, out, func(w io.Writer, list []store.DomainQueue) {
		q, counts := list[0], []string{}
		for _, status := range []string{
			store.DomainActive, store.DomainQueued, store.DomainWaiting, store.DomainFailed, store.DomainGivenUp,
		} {
			counts = append(counts, fmt.Sprint(q.Domains[status], " ", status))
		}
		printField(w, "domains", strings.Join(counts, ", "))
		printField(w, "to order", fmt.Sprintf("%s, %d new", plural(q.Renewals, "renewal"), q.New+more))
		printField(w, "limit", q.Limit)
		printField(w, "paused", q.Paused)
		if q.Seconds > 0 {
			printField(w, "takes", humanize.About(time.Duration(q.Seconds)*time.Second))
		}
	}}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.send(cmd, http.MethodGet, "/api/v1/domain-queue?add="+strconv.Itoa(more), nil)
	}
	return cmd
}

// ordersTake says how long the certificates for new domains take with the settings, which may be nil.
func ordersTake(a *conf.ACME, domains int) string {
	switch {
	case a == nil:
		return "domains of tenants get no certificates, because no listener has tls.acme"
	case a.Limits.Orders == nil:
		return "no limit of orders is known for this authority; if it has one, write it in acme.limits.orders"
	}
	l := a.Limits.Orders
	text := fmt.Sprintf("certificates for %s take %s at %d orders per %s", plural(domains, "domain"),
		humanize.About(l.Takes(domains)), l.Count, l.Per)
	if below := a.Limits.Certificates; below.Takes(domains) > l.Takes(domains) {
		text += fmt.Sprintf(", or %s if all are below one registered domain", humanize.About(below.Takes(domains)))
	}
	return text
}

func printDomains(w io.Writer, list []store.DomainReport) {
	fmt.Fprintln(w, "DOMAIN\tTENANT\tSTATUS\tEXPIRES\tMESSAGE")
	for _, d := range list {
		first, _, _ := strings.Cut(d.Message, ". ")
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s.\n", d.Name, d.Tenant, d.Status, relativeTime(d.Expires),
			strings.TrimSuffix(first, "."))
	}
}

func printDomain(w io.Writer, list []store.DomainReport) {
	d := list[0]
	printField(w, "domain", strings.TrimSpace(d.Name+" "+d.Unicode))
	printField(w, "tenant", d.Tenant)
	printField(w, "status", d.Status)
	for _, r := range d.Records {
		printField(w, "record", r.Name+" "+r.Type+" "+r.Value)
	}
	for _, t := range []struct {
		name string
		at   time.Time
	}{{"next try", d.NextTry}, {"renews", d.Renews}, {"expires", d.Expires}} {
		if !t.at.IsZero() {
			printField(w, t.name, relativeTime(t.at))
		}
	}
	printField(w, "detail", d.Detail)
	printField(w, "message", d.Message)
}
