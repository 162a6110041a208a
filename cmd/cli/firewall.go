package cli

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"sluice/node/admin/firewallapi"
	"sluice/tenant/store"
)

func newFirewall() *cobra.Command {
	cmd := newCommand("waf", "Test requests against the firewall, exclude its rules, and set its mode")
	cmd.Example = `  sluice waf test '/api/items?q=1%27%20OR%201=1--'
  sluice waf test /notes/1 -H 'Content-Type: application/json' -d '{"note":"select a chair"}' --tenant acme
  sluice waf exclude --request 01JDCN3K5T8V7XQ2M4B6A9WZ0E --reason "a forum about SQL"
  sluice waf exclude 942100 --route '/notes/*' --argument json.note --reason "a forum about SQL"`
	a := newAPI(Group(cmd))
	cmd.AddCommand(
		firewallTest(oneOf(a, printVerdict)),
		firewallExclude(view[store.SecurityRule]{a, printSecurityRules}),
		newRule(),
	)
	return cmd
}

func firewallTest(a view[firewallapi.Verdict]) *cobra.Command {
	var t firewallapi.Request
	var headers []string
	var data string
	cmd := newCommand("test URL", "Show what the firewall would do with a request, without sending it")
	cmd.Long = `test describes a request with curl's options. URL is a path and a query as in a request. It
exits with 1 when the request would be rejected. Nothing is forwarded or counted.`
	f := cmd.Flags()
	f.StringVarP(&t.Method, "request", "X", "", "method (default GET, or POST with -d)")
	f.StringArrayVarP(&headers, "header", "H", nil, "header, such as 'Name: value'; can be repeated")
	f.StringVarP(&data, "data", "d", "", "body; @FILE reads it from a file, @- from the standard input")
	f.StringVar(&t.Host, "host", "", "host that the request is for")
	f.StringVar(&t.Tenant, "tenant", "", "test as a request of this tenant")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t.URL = args[0]
		if !strings.HasPrefix(t.URL, "/") {
			return Usagef("URL is a path and a query, such as /api/items?q=chair, not %q", t.URL)
		}
		t.Headers = make(map[string]string, len(headers))
		for _, h := range headers {
			name, value, ok := strings.Cut(h, ":")
			if !ok || name == "" {
				return Usagef("--header is written 'Name: value', not %q", h)
			}
			t.Headers[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
		body, err := dataOf(cmd.InOrStdin(), data)
		if err != nil {
			return err
		}
		t.Body = string(body)
		if !isText(body) {
			t.Body = base64.StdEncoding.EncodeToString(body)
			t.Base64 = true
		}
		var v firewallapi.Verdict
		if err := a.send(cmd, http.MethodPost, "/api/v1/waf:test", t, &v); err != nil {
			return err
		}
		if err := a.print(cmd, v); err != nil || !v.Refused {
			return err
		}
		return ErrReported
	}
	return cmd
}

// isText reports whether the API takes a body as a string, without Base64.
func isText(body []byte) bool {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) && !strings.ContainsRune("\t\r\n", r) }
	return utf8.Valid(body) && !strings.ContainsFunc(string(body), unprintable)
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

func printVerdict(w io.Writer, v *firewallapi.Verdict) {
	word := "passes"
	switch {
	case v.Mode == "off":
		word = "is not inspected"
	case v.Limit == "overload":
		word = "could not be inspected in time"
	case v.Refused:
		word = "is rejected"
	case v.Attack:
		word = "would be rejected in mode block; passes in detect"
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
		row(w, f.Rule, f.Family, f.Severity, f.Part, f.Message)
	}
}

func firewallExclude(a view[store.SecurityRule]) *cobra.Command {
	cmd := newCommand("exclude [RULE|TAG]", "Exclude a rule, all with a tag, or those that a valid request has matched")
	cmd.Long = `exclude creates a security rule on every node. sluice waf rule list shows it, and
sluice waf rule delete removes it. Without --name, its name is made from its conditions.

With --request it excludes all rules that match that request, on its route and only for the parts
in which they match. It tries the exclusions against the same request first, and shows which other
requests of the last 24 hours would have passed.`
	cmd.Example = `  sluice waf exclude --request 01JDCN3K5T8V7XQ2M4B6A9WZ0E --dry-run
  sluice waf exclude 942100 --route '/notes/*' --argument json.note --reason "a forum about SQL"`
	cmd.Args = excludeArgs
	f := cmd.Flags()
	name := f.String("name", "", "name of the exclusion")
	route := f.String("route", "", "only on the route with this name")
	tenant := f.String("tenant", "", "only for this tenant")
	argument := f.String("argument", "", "only for this argument, such as json.note")
	request := f.String("request", "", "in place of RULE: the id of a request that was taken for an attack")
	f.Bool("tenant-only", false, "with --request: only for the tenant of the request")
	f.String("reason", "", "reason, for other operators (required, except for --request with --dry-run)")
	addDryRun(addCreate(cmd))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if f.Changed("request") {
			return excludeForRequest(cmd, a.api, *request)
		}
		if !f.Changed("reason") {
			return Usagef("--reason is required")
		}
		body := given(cmd, "route", "tenant", "argument", "reason")
		tag := ""
		rule, err := strconv.Atoi(args[0])
		if err == nil {
			body["rule"] = rule
		} else {
			tag = args[0]
			body["tag"] = tag
		}
		warning := firewallapi.PathWarning(*route, tag, firewallapi.Exclusion{Rule: rule, Argument: *argument})
		if warning != "" {
			cmd.PrintErrln("warning:", warning)
		}
		id := cmp.Or(*name, exclusionName(args[0], *route, *tenant, *argument))
		return putExclusion(cmd, a, id, body)
	}
	return cmd
}

// putExclusion writes a security rule, and says on standard error which one it replaces.
func putExclusion(cmd *cobra.Command, a view[store.SecurityRule], name string, body members) error {
	path := resource("security-rules", name)
	var was store.SecurityRule
	if err := a.get(cmd.Context(), path, &was); err != nil && statusOf(err) != http.StatusNotFound {
		return err
	}
	err := a.show(cmd, http.MethodPut, path, body, unlessChanged(was.Revision)...)
	if err == nil && was.Revision != 0 {
		cmd.PrintErrln(noControls(fmt.Sprintf("This %s the security rule %s by %s, with the reason %q.",
			replacesWord(cmd), name, was.UpdatedBy, was.Reason)))
	}
	return err
}

// excludeArgs requires either a rule or --request, each with only its own flags.
func excludeArgs(cmd *cobra.Command, args []string) error {
	f := cmd.Flags()
	if !f.Changed("request") {
		if f.Changed("tenant-only") {
			return Usagef("--tenant-only needs --request; for a rule, use --tenant")
		}
		return exactlyOne("RULE|TAG, or --request REQUEST_ID")(cmd, args)
	}
	if len(args) > 0 {
		return Usagef("give either RULE|TAG or --request")
	}
	for _, name := range []string{"name", "route", "tenant", "argument", "create", "by-name"} {
		if f.Changed(name) {
			return Usagef("--%s does not go with --request: the request determines the exclusions", name)
		}
	}
	if textOf(cmd, "request") == "" {
		return Usagef("--request is empty; it takes the X-Request-ID of the response")
	}
	return nil
}

// exclusionName makes a name from the conditions of an exclusion, such as 942100-notes-json-note.
func exclusionName(parts ...string) string {
	separates := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	words := strings.FieldsFunc(strings.ToLower(strings.Join(parts, "-")), separates)
	name := strings.Join(words, "-")
	return strings.TrimRight(name[:min(len(name), 60)], "-")
}
