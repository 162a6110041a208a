package cli

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"sluice/admin"
	"sluice/store"
)

func newFirewall() *cobra.Command {
	cmd := &cobra.Command{
		Use: "waf", Short: "Test requests against the firewall, and exclude rules that refuse valid requests",
		Example: `  sluice waf test '/api/items?q=1%27%20OR%201=1--'
  sluice waf test /notes/1 -H 'Content-Type: application/json' -d '{"note":"select a chair"}' --tenant acme
  sluice waf allow 01JDCN3K5T8V7XQ2M4B6A9WZ0E --reason "a forum about SQL"
  sluice waf exclude 942100 --route '/notes/*' --argument json.note --reason "a forum about SQL"`,
		Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	target, out := AddTarget(cmd), addOutputFlag(cmd)
	cmd.AddCommand(firewallTest(target, out), firewallAllow(target, out), firewallExclude(apiCall[store.SecurityRule]{target, out, printSecurityRules}))
	return cmd
}

func firewallTest(target *Target, out *outputFlag) *cobra.Command {
	var t admin.FirewallRequest
	var headers []string
	var data string
	cmd := &cobra.Command{
		Use: "test URL", Short: "Show what the firewall would do with a request, without sending it", Args: exactlyOne("URL"),
		Long: `test describes a request with curl's options. URL is a path and a query as in a request. It
exits with 1 when the request would be refused. Nothing is forwarded or counted.`,
	}
	f := cmd.Flags()
	f.StringVarP(&t.Method, "request", "X", "", "method (default GET, or POST with -d)")
	f.StringArrayVarP(&headers, "header", "H", nil, "header, such as 'Name: value'; can be repeated")
	f.StringVarP(&data, "data", "d", "", "body; @FILE reads it from a file, @- from the standard input")
	f.StringVar(&t.Host, "host", "", "host that the request is for")
	f.StringVar(&t.Tenant, "tenant", "", "test as a request of this tenant")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t.URL = args[0]
		if !strings.HasPrefix(t.URL, "/") {
			return usageError{fmt.Errorf("URL is a path and a query, such as /api/items?q=chair, not %q", t.URL)}
		}
		t.Headers = make(map[string]string, len(headers))
		for _, h := range headers {
			name, value, ok := strings.Cut(h, ":")
			if !ok || name == "" {
				return usageError{fmt.Errorf("--header is written 'Name: value', not %q", h)}
			}
			t.Headers[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
		body, err := dataOf(cmd.InOrStdin(), data)
		if err != nil {
			return err
		}
		if t.Body = string(body); !utf8.Valid(body) {
			t.Body, t.Base64 = base64.StdEncoding.EncodeToString(body), true
		}
		client, err := target.Client()
		if err != nil {
			return err
		}
		var v admin.FirewallVerdict
		if _, err := client.Call(cmd.Context(), http.MethodPost, "/api/v1/waf:test", t, &v); err != nil {
			return err
		}
		if err := out.print(cmd.OutOrStdout(), v, func(w io.Writer) { printVerdict(w, &v) }); err != nil {
			return err
		}
		if v.Refused {
			return ErrReported
		}
		return nil
	}
	return cmd
}

// dataOf returns the body for curl's option -d.
func dataOf(stdin io.Reader, data string) ([]byte, error) {
	name, isFile := strings.CutPrefix(data, "@")
	switch {
	case !isFile:
		return []byte(data), nil
	case name == "-":
		return io.ReadAll(stdin)
	}
	return os.ReadFile(name)
}

func printVerdict(w io.Writer, v *admin.FirewallVerdict) {
	word := "passes"
	switch {
	case v.Mode == "off":
		word = "is not inspected"
	case v.Limit == "overload":
		word = "could not be inspected in time"
	case v.Refused:
		word = "is refused"
	case v.Attack:
		word = "would be refused in block; passes in detect"
	}
	fmt.Fprintf(w, "the request %s: route %s, mode %s, score %d of %d\n", word, v.Route, v.Mode, v.Score, v.Threshold)
	if v.Limit != "" && v.Limit != "overload" {
		fmt.Fprintf(w, "it is beyond the limit %s\n", v.Limit)
	}
	if len(v.Findings) == 0 {
		return
	}
	fmt.Fprintln(w)
	fmt.Fprintln(w, "RULE\tFAMILY\tSEVERITY\tWHERE\tWHAT")
	for _, f := range v.Findings {
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", f.Rule, f.Family, f.Severity, f.Part, f.Message)
	}
}

func firewallExclude(a apiCall[store.SecurityRule]) *cobra.Command {
	var r store.SecurityRule
	var name string
	var dry bool
	cmd := &cobra.Command{
		Use: "exclude RULE|TAG", Short: "Exclude a rule, or all with a tag, for a route, a tenant or an argument", Args: exactlyOne("RULE|TAG"),
		Long: `exclude creates a security rule on every node. sluice rule list shows it, and sluice rule delete
removes it. Without --name, its name is made from its conditions.`,
	}
	f := cmd.Flags()
	f.StringVar(&name, "name", "", "name of the exclusion")
	f.StringVar(&r.Route, "route", "", "only on the route with this name")
	f.StringVar(&r.Tenant, "tenant", "", "only for this tenant")
	f.StringVar(&r.Argument, "argument", "", "only for this argument, such as json.note")
	f.BoolVar(&dry, "dry-run", false, "show what would be written, and write nothing")
	reasonFlag(cmd, &r.Reason)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		body := map[string]any{"reason": r.Reason}
		if id, err := strconv.Atoi(args[0]); err == nil {
			body["rule"] = id
		} else {
			body["tag"] = args[0]
		}
		for name, value := range map[string]string{"route": r.Route, "tenant": r.Tenant, "argument": r.Argument} {
			setIfGiven(body, name, value)
		}
		if name == "" {
			name = exclusionName(args[0], r.Route, r.Tenant, r.Argument)
		}
		return a.put(cmd, resource("security-rules", name), dry, body)
	}
	return cmd
}

// exclusionName makes a name from the conditions of an exclusion, such as 942100-notes-json-note.
func exclusionName(parts ...string) string {
	words := strings.FieldsFunc(strings.ToLower(strings.Join(parts, "-")), func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9')
	})
	name := strings.Join(words, "-")
	return strings.TrimRight(name[:min(len(name), 60)], "-")
}
