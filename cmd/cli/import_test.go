package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/conf"
)

// runImport imports a text, and returns what the command prints.
func runImport(t *testing.T, product, text string, flags ...string) (stdout, stderr string, err error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "source")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, said bytes.Buffer
	cmd := newImport(func(*conf.Document) conf.Problems { return nil })
	cmd.SilenceUsage = true
	cmd.SetOut(&out)
	cmd.SetErr(&said)
	cmd.SetArgs(append([]string{product, file, "--config", "-"}, flags...))
	err = cmd.Execute()
	return out.String(), said.String(), err
}

func TestEveryImportPrintsWhatItServesWithoutACredential(t *testing.T) {
	for product, c := range map[string]struct{ text, want string }{
		"nginx": {`server { location = /old { return 301 /new; } location = /ok { return 200; }
			location /no/ { return 403; } location /lan/ { allow 10.0.0.0/8; deny all; proxy_pass http://app; } }`,
			"  * /lan/* (service app; not for all addresses)\n  * /ok (fixed response)\n  * /old (redirect)\n"},
		"kong": {`{_format_version: "3.0", services: [{name: app, url: "http://app", routes: [
			{paths: [/a/], hosts: [b.test, a.test], methods: [POST], headers: {x-key: [do-not-print]}},
			{paths: [/b/], plugins: [{name: key-auth}]}]}]}`,
			"  a.test, b.test:\n    /a/* (service app; only POST; only with x-key)\n"},
		"ingress": {"kind: Ingress\nmetadata: {name: a}\nspec: {tls: [{hosts: [a.test], secretName: s}], " +
			"rules: [{host: a.test, http: {paths: [{path: /a, pathType: Exact, " +
			"backend: {service: {name: app, port: {number: 80}}}}]}}]}",
			"  a.test /a (service app)\n"},
		"traefik": {"http:\n  routers: {a: {rule: 'Host(`a.test`)', service: app, middlewares: [sso]}, " +
			"b: {rule: 'Host(`b.test`)', service: missing}}\n  middlewares: {sso: {forwardAuth: {address: 'http://sso'}}}\n" +
			"  services: {app: {loadBalancer: {servers: [{url: 'http://app'}]}}}",
			"  a.test /* (service app; if the authorizer sso allows it)\n"},
	} {
		stdout, stderr, err := runImport(t, product, c.text)
		_, list, _ := strings.Cut(stderr, "who could reach a port:\n")
		if err != nil || list != c.want || strings.Contains(stdout, "Compare them") {
			t.Errorf("%s: got %v and\n%swant no error, and only on standard error\n%s", product, err, stderr, c.want)
		}
	}
}

func TestAnImportPrintsTheTextsOfItsSourceAsText(t *testing.T) {
	_, stderr, _ := runImport(t, "traefik", "http:\n  routers:\n"+
		`    a: {rule: "Path('/a\u202eb')", service: app}`+"\n"+
		`    b: {rule: "Path('/b')", service: app, middlewares: ["m\e[2J\nforged"]}`+"\n"+
		"  services: {app: {loadBalancer: {servers: [{url: 'http://app'}]}}}")
	misleads := strings.ContainsAny(stderr, "\x1b\u202e") || strings.Contains(stderr, "\nforged")
	if misleads || !strings.Contains(stderr, "forged") {
		t.Errorf("got %q", stderr)
	}
}

func TestAnImportAsksForAClassEvenBesideAnIngress(t *testing.T) {
	const route = "---\nkind: IngressRoute\nmetadata: {name: NAME}\nspec: {ingressClassName: NAME, " +
		"routes: [{match: Host(`NAME.test`), services: [{name: app, port: 80}]}]}\n"
	text := "kind: Ingress\n" + strings.ReplaceAll(route, "NAME", "in") + strings.ReplaceAll(route, "NAME", "out")
	if _, _, err := runImport(t, "traefik", text); err == nil || !strings.Contains(err.Error(), "--class") {
		t.Errorf("got %v, want the advice to choose a class", err)
	}
	stdout, _, err := runImport(t, "traefik", text, "--class", "out")
	if err != nil || !strings.Contains(stdout, "out.test") || strings.Contains(stdout, "in.test") {
		t.Errorf("got %v and\n%swant only out.test", err, stdout)
	}
}
