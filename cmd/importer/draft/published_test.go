package draft_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/traefik"
	"sluice/internal/testkit/long"
)

// folderWith writes files into a new folder. In their texts, ' stands for `.
func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	for name, text := range files {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "'", "`")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// published returns the hosts and paths that a draft lists as open, and its text.
func published(t *testing.T, d *draft.Draft, err error) (list, text string) {
	t.Helper()
	text = made(t, d, err)
	var all []string
	var pairs [][2]string
	for _, set := range d.OpenPaths() {
		for _, host := range set.Hosts {
			for _, p := range set.Paths {
				pairs = append(pairs, [2]string{host, p.Path})
			}
		}
	}
	slices.SortFunc(pairs, func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
	for _, pair := range pairs {
		all = append(all, pair[0]+pair[1])
	}
	return strings.Join(all, " "), text
}

func TestTheListHasEachSetOfHostsOnce(t *testing.T) {
	var names, locations strings.Builder
	for i := range 40 {
		fmt.Fprintf(&names, " h%d.test", i)
		fmt.Fprintf(&locations, "location /p%d/ { proxy_pass http://app; } ", i)
	}
	const other = "server { listen 80; server_name other.test; return 404; } "
	for name, c := range map[string]struct {
		before string
		hosts  int
	}{"the default server": {"", 41}, "another server": {other, 40}} {
		d, err := imported(t, c.before+"server { listen 80; server_name"+names.String()+"; "+locations.String()+"}")
		made(t, d, err)
		sets := d.OpenPaths()
		if len(sets) != 1 || len(sets[0].Hosts) != c.hosts || len(sets[0].Paths) != 40 {
			t.Errorf("%s: got %v, want %d hosts with 40 paths", name, sets, c.hosts)
		}
	}
}

// container returns a service of Compose with a router for NAME.test.
func container(name string, labels ...string) string {
	text := "  " + name + ":\n    labels:\n    - traefik.http.routers." + name + ".rule=Host('" + name + ".test')\n"
	for _, l := range labels {
		text += "    - " + l + "\n"
	}
	return text
}

func TestIngressRoutesOfSeveralClassesNeedAChoice(t *testing.T) {
	route := func(host, annotation, field string) string {
		return fmt.Sprintf("apiVersion: traefik.io/v1alpha1\nkind: IngressRoute\n"+
			"metadata: {name: %s, annotations: {kubernetes.io/ingress.class: %q}}\n"+
			"spec: {ingressClassName: %q, routes: [{match: Host('%[1]s.test'), services: [{name: a, port: 80}]}]}\n",
			host, annotation, field)
	}
	folder := folderWith(t, map[string]string{
		"1.yaml": route("a", "out", "") + "---\n" + route("b", "", "in"),
		"2.yaml": route("c", "", "out") + "---\n" + route("d", "", "") + "---\n" + route("e", "in", "out"),
	})
	for _, classes := range [][]string{nil, {"out", "other"}} {
		if _, err := traefik.Read(folder, classes); !errors.As(err, new(draft.ClassError)) {
			t.Errorf("%q: got %v, want an error about classes", classes, err)
		}
	}
	for classes, want := range map[string]string{
		"out": "a.test/* c.test/*", "in": "b.test/*", "": "d.test/*", "in,out": "a.test/* b.test/* c.test/* e.test/*",
	} {
		d, err := traefik.Read(folder, strings.Split(classes, ","))
		if got, text := published(t, d, err); got != want || strings.Contains(text, "ingressClassName") {
			t.Errorf("%q: got %s, want %s from\n%s", classes, got, want, text)
		}
	}
	d, err := traefik.Read(folder, []string{"out"})
	text := made(t, d, err)
	if got := fate(t, text, "e.test/"); got != "401" {
		t.Errorf("with one of its two classes, got %s, want 401 from\n%s", got, text)
	}
}

// randomConstraint returns an expression, and a function that evaluates it as Traefik's manual says.
func randomConstraint(r *rand.Rand, depth int) (string, func(labels map[string]string) bool) {
	name, value := pick(r, "zone", "team"), pick(r, "red", "green")
	switch kind := r.IntN(3 + 2*depth); kind {
	case 0:
		return "Label('" + name + "', '" + value + "')", func(l map[string]string) bool { return l[name] == value }
	case 1:
		return "!Label('" + name + "','" + value + "')", func(l map[string]string) bool { return l[name] != value }
	case 2:
		return "LabelRegex('" + name + "', '^gr.+')", func(l map[string]string) bool { return l[name] == "green" }
	default:
		left, a := randomConstraint(r, depth-1)
		right, b := randomConstraint(r, depth-1)
		if kind%2 == 0 {
			return "(" + left + " && " + right + ")", func(l map[string]string) bool { return a(l) && b(l) }
		}
		return "(" + left + " || " + right + ")", func(l map[string]string) bool { return a(l) || b(l) }
	}
}

// providerFile returns a file with one of the ways to give a provider its settings.
func providerFile(r *rand.Rand, exposed, constraint string) (ending, text string) {
	provider := pick(r, "docker", "swarm")
	const proxy = "services:\n  proxy:\n"
	forms := []string{
		"providers:\n  %s:\n    exposedByDefault: %s\n    constraints: \"%s\"\n",
		proxy + "    command: [\"--providers.%s.exposedbydefault=%s\", \"--providers.%[1]s.constraints=%[3]s\"]\n",
		proxy + "    command: --providers.%s.constraints=\"%[3]s\" \"--providers.%[1]s.exposedByDefault=%[2]s\"\n",
		proxy + "    environment:\n    - TRAEFIK_PROVIDERS_%s_EXPOSEDBYDEFAULT=%s\n" +
			"    - TRAEFIK_PROVIDERS_%[1]s_CONSTRAINTS=%[3]s\n",
		proxy + "    image: traefik\nconfigs:\n  static:\n    content: |\n" +
			"      providers: {%s: {exposedByDefault: %s, constraints: \"%s\"}}\n",
		"[providers.%s]\nexposedByDefault = %s\nconstraints = \"%s\"\n",
	}
	form := pick(r, forms...)
	if strings.HasPrefix(form, "[") {
		return ".toml", fmt.Sprintf(form, provider, exposed, constraint)
	}
	return ".yml", fmt.Sprintf(form, provider, exposed, constraint)
}

func TestContainersAreServedAsTraefikSelectsThem(t *testing.T) {
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 60}) {
		r := rand.New(rand.NewPCG(seed, 0))
		exposed := pick(r, "true", "false")
		constraint, meets := randomConstraint(r, 2)
		ending, settings := providerFile(r, exposed, constraint)
		containers := "services:\n"
		want := ""
		for i := range 6 {
			labels := map[string]string{
				"traefik.enable": pick(r, "", "", "true", "True", "false", "0", "${IMPORT_TEST_UNSET}"),
				"zone":           pick(r, "", "red", "green"),
				"team":           pick(r, "", "red", "green"),
			}
			var lines []string
			for _, name := range []string{"traefik.enable", "zone", "team"} {
				if labels[name] != "" {
					lines = append(lines, name+"="+labels[name])
				}
			}
			containers += container(fmt.Sprint("app", i), lines...)
			enable := strings.ToLower(labels["traefik.enable"])
			if (enable == "true" || enable == "" && exposed == "true") && meets(labels) {
				want += fmt.Sprintf("app%d.test/* ", i)
			}
		}
		want += "file.test/*"
		d, err := readTraefik(folderWith(t, map[string]string{
			pick(r, "a", "z", "proxy/p") + ending: settings,
			"compose.yml":                         containers,
			"dynamic.yml":                         traefikApp + `  routers: {file: {rule: "Host('file.test')", service: app}}`,
		}))
		if got, text := published(t, d, err); got != want {
			t.Errorf("seed %d: got %s, want %s from\n%s%s%s", seed, got, want, settings, containers, text)
		}
	}
}

func TestAContainerInDoubtIsNotServed(t *testing.T) {
	const on = "traefik.enable=true"
	const leftOut = "http://app" // A wider router gets the requests, as it did in Traefik.
	proxy := func(flag string) string { return "  proxy:\n    command: [\"--providers.docker." + flag + "\"]\n" }
	off := proxy("exposedbydefault=false")
	const guard = "  a:\n    labels: [traefik.http.routers.a.middlewares=m, " +
		"traefik.http.middlewares.m.basicauth.users=x]\n"
	for name, c := range map[string]struct{ first, second, secondFile, want string }{
		"no container of a file is enabled": {container("a"), off, "b.yml", leftOut},
		"exposedByDefault is unset": {container("a"), proxy("exposedbydefault=${IMPORT_TEST_UNSET}"),
			"b.yml", "401"},
		"a label is unset": {container("a", "zone=${IMPORT_TEST_UNSET}"), proxy("constraints=!Label('zone','in')"),
			"b.yml", "401"},
		"a constraint is unset": {container("a", "zone=in"), proxy("constraints=!Label('zone','${IMPORT_TEST_UNSET}')"),
			"b.yml", "401"},
		"a label of Docker": {container("a"), proxy("constraints=!Label('com.docker.compose.project','in')"),
			"b.yml", "401"},
		"an unknown constraint":   {container("a"), proxy("constraints=!Tag('in')"), "b.yml", "401"},
		"an override disables":    {container("a", on), "  a: {labels: [traefik.enable=false]}\n", "b.yml", "401"},
		"an override enables":     {container("a") + off, "  a: {labels: [" + on + "]}\n", "b.yml", "http://a:80"},
		"an override protects":    {container("a", on) + off, guard, "b.yml", "401"},
		"another folder protects": {container("a", on) + off, guard, "prod/b.yml", "401"},
		"a flag in entrypoint":    {container("a"), strings.Replace(off, "command", "entrypoint", 1), "b.yml", leftOut},
		"it extends another": {container("a") + "    extends: base\n", "  base: {labels: [traefik.enable=false]}\n",
			"b.yml", "401"},
		"an override has a label_file": {container("a", on), "  a: {label_file: l, labels: [" + on + "]}\n",
			"b.yml", "401"},
		"an env_file": {container("a"), "  p: {image: traefik, env_file: off.env}\n", "b.yml", leftOut},
		"an env_file with constraints": {container("a", on), "  p: {env_file: [{path: ../zone.env}], image: traefik}\n",
			"proxy/b.yml", leftOut},
		"a missing env_file": {container("a"), "  p: {image: traefik, env_file: [none.env]}\n", "b.yml", "401"},
		"enabled beside a missing env_file": {container("a", on), "  p: {image: traefik, env_file: none.env}\n", "b.yml",
			"http://a:80"},
		"other env_files": {container("a") + "    env_file: none.env\n", "  p: {image: traefik, env_file: token.env}\n",
			"b.yml", "http://a:80"},
		"exposedByDefault differs": {container("a") + off, proxy("exposedbydefault=true"), "b.yml", "401"},
		"constraints differ": {container("a", "zone=in") + proxy("constraints=Label('zone','in')"),
			proxy("constraints=Label('zone','out')"), "b.yml", "401"},
		"enable is unset":           {container("a", "traefik.enable=${IMPORT_TEST_UNSET}"), off, "b.yml", "401"},
		"only an override disables": {container("a"), "  a: {labels: [traefik.enable=false]}\n", "b.yml", "401"},
		"another folder enables":    {container("a") + off, "  a: {labels: [" + on + "]}\n", "prod/b.yml", "401"},
		"it may inherit enable":     {container("a") + "    extends: base\n", off, "b.yml", "401"},
		"disabled with extends": {container("a", "traefik.enable=false") + "    extends: base\n", off,
			"b.yml", leftOut},
		"Traefik extends another": {container("a"), "  traefik: {extends: base}\n", "b.yml", "401"},
		"off beside a missing env_file": {container("a") + off, "  p: {image: traefik, env_file: none.env}\n", "b.yml",
			leftOut},
		"configs without settings": {container("a"), "  b: {}\nconfigs: {c: {file: c}, d: {content: \"[\"}, " +
			"e: {content: traefik.enable}}", "b.yml", "http://a:80"},
		"a disabled twin": {container("a"), "  twin: {labels: [traefik.enable=false, traefik.http.routers.a.tls=true]}\n",
			"b.yml", "http://a:80"},
	} {
		d, err := readTraefik(folderWith(t, map[string]string{
			"a.yml":       "services:\n" + strings.Replace(c.first, "test')", "test') && PathPrefix('/a')", 1),
			c.secondFile:  "services:\n" + c.second,
			"off.env":     "TRAEFIK_PROVIDERS_DOCKER_EXPOSEDBYDEFAULT=false\n",
			"zone.env":    "TRAEFIK_PROVIDERS_DOCKER_CONSTRAINTS=Label('zone','out')\n",
			"token.env":   "DNS_TOKEN=x\n",
			"dynamic.yml": traefikApp + `  routers: {wide: {rule: "Host('a.test')", service: app}}`,
		}))
		text := made(t, d, err)
		got := fate(t, text, "a.test/a/x")
		named := d.LeftOut() == 1 && strings.Contains(text, "the container is left out")
		if got != c.want || got == leftOut && !named {
			t.Errorf("%s: got %s, want %s and a remark, from\n%s", name, got, c.want, text)
		}
		if warned := len(protection(d)) > 0; warned != (c.want == "401") {
			t.Errorf("%s: got a warning: %v, from\n%s", name, warned, text)
		}
	}
	_, err := imported(t, "services:\n"+container("a")+off)
	if err == nil || !strings.Contains(err.Error(), "traefik.enable=true") {
		t.Errorf("without any container, got %v, want the reason", err)
	}
}

func TestAContainerInDoubtOpensNoRouteOfAnother(t *testing.T) {
	const doubtful = "services:\n  b:\n    extends: base\n    labels:\n"
	for name, c := range map[string]struct{ first, second, want string }{
		"its middleware": {doubtful + "    - traefik.http.middlewares.m.ipallowlist.sourcerange=0.0.0.0/0\n",
			container("a", "traefik.http.routers.a.middlewares=m"), "401"},
		"its middleware beside a harmless one": {doubtful + "    - traefik.http.middlewares.m.basicauth.users=a:b\n",
			container("a", "traefik.http.routers.a.middlewares=m", "traefik.http.middlewares.m.compress=true"), "401"},
		"its router beside a namesake": {doubtful + "    - traefik.http.routers.r.rule=Host('a.test') && Path('/')\n" +
			"  c: {extends: base, labels: [traefik.http.routers.r.rule=Host('c.test')]}\n", container("a"), "401"},
		"its service": {doubtful + "    - traefik.http.services.s.loadbalancer.server.port=81\n",
			container("a", "traefik.http.routers.a.service=s"), "404"},
		"it displaces no rule": {doubtful + "    - traefik.http.routers.a.rule=Host('b.test')\n", container("a"), "401"},
		"it displaces no server": {doubtful + "    - traefik.http.services.a.loadbalancer.server.port=81\n",
			container("a"), "http://a:80"},
	} {
		d, err := readTraefik(folderWith(t, map[string]string{"1.yml": c.first, "2.yml": "services:\n" + c.second}))
		text := made(t, d, err)
		if got := fate(t, text, "a.test/"); got != c.want {
			t.Errorf("%s: got %s, want %s from\n%s", name, got, c.want, text)
		}
		if strings.Contains(c.first, ".middlewares.") && !strings.Contains(text, "middleware m: the container b is in doubt") {
			t.Errorf("%s: want a remark that names the middleware and its container, from\n%s", name, text)
		}
	}
	for _, inherits := range []string{"label_file: b.labels", "extends: {file: ../base.yml, service: b}"} {
		d, err := imported(t, "services:\n  b: {"+inherits+"}\n"+container("a"))
		if text := made(t, d, err); len(protection(d)) == 0 {
			t.Errorf("%s: want a warning about routers that only that file has, from\n%s", inherits, text)
		}
	}
}

func TestAHostThatLosesTheDefaultServerOfHTTPSIsNamed(t *testing.T) {
	d, err := imported(t, "server { listen 443 ssl; server_name _; location / { proxy_pass http://shop; } }\n"+
		"server { listen 80; server_name shop.test; location = /health { return 200; } }")
	if text := made(t, d, err); !strings.Contains(text, "only the routes of this server are kept") {
		t.Errorf("want a remark about shop.test, from\n%s", text)
	}
}

func TestAnUnrelatedFileDoesNotFailTheImport(t *testing.T) {
	d, err := readTraefik(folderWith(t, map[string]string{
		"compose.yml":  "services:\n" + container("a"),
		"template.yml": "# behind traefik\nservices:\n  {% if x %}\n  db:\n    env_file: .env\n",
		"workflow.yml": "name: traefik\njobs: {a: {env_file: .env}}\n",
	}))
	got, text := published(t, d, err)
	if got != "a.test/*" || !strings.Contains(text, "template.yml") || strings.Contains(text, "workflow.yml") {
		t.Errorf("got %s, want a.test/* and a remark only about the template, from\n%s", got, text)
	}
}

func TestAnEnvFileIsReadAsComposeReadsIt(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.env")
	for line, want := range map[string]string{
		"A=b # c": "b", "A=b# c": "b# c", `A="b # c"`: "b # c", `A="b" # "c"`: "b", "A='b'# c": "b", "# A=b": "",
		"export A = b\r\n": "b", "A: b": "b", "A=b:c=d": "b:c=d", "\uFEFFA=b": "b", `A=f("b")`: `f("b")`,
	} {
		if err := os.WriteFile(file, []byte(line), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := draft.ReadEnvFile(file); err != nil || got["A"] != want {
			t.Errorf("%q: got %q and %v, want %q", line, got["A"], err, want)
		}
	}
}

func TestARouterThatOnlyRedirectsForwardsNothing(t *testing.T) {
	const (
		redirect = `r: {rule: "Host('a.test')", service: app, middlewares: [up], entryPoints: [web]}, `
		secure   = `s: {rule: "Host('b.test')", service: app, entryPoints: [websecure], tls: {certResolver: le}}, `
		static   = "\nentryPoints: {web: {address: \":80\"}, websecure: {address: \":443\"}}"
	)
	everywhere := strings.Replace(redirect, ", entryPoints: [web]", "", 1)
	for name, c := range map[string]struct {
		routers, static, want string
		named                 bool // a comment says that a.test has no route
	}{
		"behind a balancer":   {redirect, "", "a.test/*", false},
		"beside a TLS router": {redirect + secure, "", "b.test/*", true},
		"beside the dashboard": {redirect + `s: {rule: "Host('a.test')", service: api@internal, tls: {}, ` +
			`entryPoints: [websecure]}`, "", "", true},
		"with its TLS router": {redirect + strings.Replace(secure, "b.test", "a.test", 1), "", "a.test/*", false},
		"on all entry points": {everywhere + secure, static, "b.test/*", true},
		"before a protected TLS router": {everywhere + `s: {rule: "Host('a.test')", service: app, tls: {}, ` +
			`middlewares: [password]}`, static, "", false},
		"on an entry point that adds TLS": {everywhere + secure,
			strings.Replace(static, `443"`, `443", http: {tls: {}}`, 1), "a.test/* b.test/*", false},
		"by its entry point": {strings.Replace(redirect, "[up]", "[]", 1) + secure,
			strings.Replace(static, `80"`, `80", http: {redirections: {entryPoint: {to: websecure}}}`, 1), "b.test/*", true},
	} {
		d, err := imported(t, traefikApp+"  middlewares: {up: {redirectScheme: {scheme: https}}, password: "+
			"{basicAuth: {}}}\n  routers: {"+c.routers+"}"+c.static)
		got, text := published(t, d, err)
		named := strings.Contains(text, "a.test has no route")
		if got != c.want || named != c.named || named && strings.Contains(text, "domains: [a.test") {
			t.Errorf("%s: got %q, want %q and a comment: %v, from\n%s", name, got, c.want, c.named, text)
		}
	}
}

func TestAPlainServerOfNginxIsNotServedWithTLS(t *testing.T) {
	const (
		shop = "server { listen 443 ssl; server_name shop.test; location / { proxy_pass http://shop; } }\n"
		wiki = "server { listen 80; server_name wiki.test; location / { proxy_pass http://wiki; } "
	)
	for name, c := range map[string]struct {
		text, want string
		warned     bool
	}{
		"without TLS":      {wiki + "}", "*/* wiki.test/*", false},
		"beside TLS":       {shop + wiki + "}", "shop.test/*", true},
		"without a listen": {shop + strings.Replace(wiki, "listen 80;", "", 1) + "}", "shop.test/*", true},
		"with a redirect": {shop + wiki + "location = /old { return 301 /new; } }",
			"*/old shop.test/* wiki.test/old", true},
		"with TLS, too":      {shop + wiki + "listen 443 ssl; }", "*/* shop.test/* wiki.test/*", false},
		"a twin without TLS": {shop + strings.Replace(shop, "443 ssl", "80", 1), "*/* shop.test/*", false},
		"a further path": {shop + "server { server_name shop.test; location /ops/ { proxy_pass http://ops; } }",
			"*/* shop.test/*", true},
		"a path of both": {shop + "server { server_name shop.test; location /api/ { proxy_pass http://shop; } }",
			"*/* */api/* shop.test/* shop.test/api/*", false},
		"all that is well known": {shop + "server { server_name shop.test; location /.well-known/ { " +
			"proxy_pass http://certbot; } }",
			"*/* */.well-known/acme-challenge/* shop.test/* shop.test/.well-known/acme-challenge/*", true},
		"for certbot": {shop + "server { location /.well-known/acme-challenge/ { proxy_pass http://certbot; } " +
			"location / { return 301 https://$host$request_uri; } }",
			"*/* */.well-known/acme-challenge/* shop.test/* shop.test/.well-known/acme-challenge/*", false},
	} {
		d, err := imported(t, c.text)
		got, text := published(t, d, err)
		if warned := len(protection(d)) > 0; got != c.want || warned != c.warned {
			t.Errorf("%s: got %q, want %q and a warning: %v, from\n%s", name, got, c.want, c.warned, text)
		}
	}
}

func TestTheWarningNamesWhatPort80Loses(t *testing.T) {
	d, err := imported(t, `server { listen 443 ssl; server_name shop.test; location / { proxy_pass http://shop; } }
		server { server_name wiki.test; location /pages/ { proxy_pass http://wiki; } }
		server { server_name shop.test; location /ops/ { proxy_pass http://ops; } }`)
	text := made(t, d, err)
	for _, want := range []string{"server wiki.test: /pages/* was only on", "server shop.test: /ops/* of port 80"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}

// randomLocations returns locations of nginx, and the fate of a path in them by the longest prefix.
func randomLocations(r *rand.Rand, upstreams ...string) (text string, fateOf func(path string) string) {
	fates := map[string]string{}
	prefixes := []string{"/", "/a/", "/a/b/", "/c/", "/.well-known/"} // A longer one comes later.
	for _, prefix := range prefixes {
		upstream := "http://" + pick(r, upstreams...)
		action := "proxy_pass " + upstream + ";"
		switch r.IntN(9) {
		case 0, 1, 2:
			continue
		case 3:
			action, upstream = "auth_basic x; "+action, "401"
		case 4:
			action, upstream = "return 302 http://elsewhere/;", "http://elsewhere/"
		case 5:
			action, upstream = "return 403;", "403"
		}
		fates[prefix] = upstream
		text += "location " + prefix + " { " + action + " } "
	}
	return text, func(path string) (found string) {
		for _, prefix := range prefixes {
			if fates[prefix] != "" && strings.HasPrefix(path, prefix) {
				found = fates[prefix]
			}
		}
		return found
	}
}

func TestPort80KeepsItsRedirectsAndGuardsBesideADefaultServer(t *testing.T) {
	const (
		forward  = "location / { proxy_pass http://shop; } "
		redirect = "return 301 https://shop.test$request_uri; "
		certbot  = "location /.well-known/acme-challenge/ { proxy_pass http://certbot; } "
	)
	for _, c := range []struct{ plain, want string }{
		{redirect, "https://shop.test"},
		{certbot + "location / { " + redirect + "}", "https://shop.test"},
		{"auth_basic x; " + forward, "401"},
		{"location /admin/ { deny all; } " + forward, "403"},
		{"location /admin/ { allow 10.0.0.0/8; deny all; proxy_pass http://shop; } " + forward, "403"},
		{forward, "http://shop"},
	} {
		for _, name := range []string{"shop.test", "_"} {
			d, err := imported(t, "server { listen 443 ssl; server_name "+name+"; "+forward+"}\n"+
				"server { listen 80; server_name shop.test old.test; "+c.plain+"}")
			text := made(t, d, err)
			if got := fate(t, text, "old.test/admin/x"); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s beside %s: got %s, want %s from\n%s", c.plain, name, got, c.want, text)
			}
		}
	}
}

func TestPort80ChangesNothingThatNginxServedWithTLS(t *testing.T) {
	protectsOrRedirects := regexp.MustCompile(`auth_basic|return 403|location / \{ return 302`)
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 200}) {
		r := rand.New(rand.NewPCG(seed, 2))
		secure, fateOf := randomLocations(r, "shop", "api")
		plain, _ := randomLocations(r, "shop", "ops")
		const upgrade = "location / { return 301 https://$host$request_uri; }"
		if !strings.Contains(plain, "location / ") {
			plain += pick(r, "", upgrade)
		}
		name := pick(r, "shop.test", "_")
		if name == "_" && (!strings.Contains(plain, "proxy_pass") || protectsOrRedirects.MatchString(plain)) {
			name = "shop.test" // Such a server gives way only to one that names its host.
		}
		source := "server { listen 443 ssl; server_name " + name + "; " + secure +
			"location /always/ { proxy_pass http://shop; } }\n" +
			"server { listen 80; server_name shop.test; " + plain + "}"
		d, err := imported(t, source)
		text := made(t, d, err)
		for _, path := range []string{"/x", "/a/x", "/a/b/x", "/c/x", "/.well-known/x"} {
			got := strings.TrimPrefix(fate(t, text, "shop.test"+path), "https ")
			want := fateOf(path)
			if !strings.HasPrefix(got, want) || want == "" && (got == "http://shop" || got == "http://ops") {
				t.Errorf("seed %d, %s: got %s, want %q from\n%s\n%s", seed, path, got, want, source, text)
			}
		}
	}
}

func TestAPortThatIsPublishedAsBothTakesPlainRequests(t *testing.T) {
	for _, ports := range []string{`"80:8000", "443:8000"`, `"443:8000", "80:8000"`} {
		d, err := imported(t, "services:\n  proxy: {command: --entrypoints.web.address=:8000, ports: ["+ports+"]}\n"+
			container("a", "traefik.http.routers.a.entrypoints=web"))
		text := made(t, d, err)
		if got := fate(t, text, "a.test/"); got != "http://a:80" || strings.Contains(text, "tls") {
			t.Errorf("%s: got %s, want a listener without TLS, from\n%s", ports, got, text)
		}
	}
}

func TestAPortCountsAsComposePublishesIt(t *testing.T) {
	const both = "a.test/* b.test/*"
	for name, c := range map[string]struct{ a, b, ports, want string }{
		"both":                   {"8080", "8443", `"80:8080", "443:8443"`, both},
		"the long form":          {"8080", "8443", `{published: 80, target: 8080}, {published: 443, target: 8443}`, both},
		"a range":                {"8080", "8443", `"79-80:8079-8080", "443:8443"`, both},
		"one of them":            {"80", "8443", `"80:80", "443:8443"`, both},
		"beside another port":    {"8080", "8443", `"8080:8080", "443:8443"`, "b.test/*"},
		"on loopback":            {"8080", "8443", `"127.0.0.1:80:8080", "443:8443"`, "b.test/*"},
		"as 80 only on loopback": {"8080", "8443", `"127.0.0.1:80:8080", "8080:8080", "443:8443"`, "b.test/*"},
		"in place of port 80":    {"80", "8080", `"8000:80", "80:8080"`, "b.test/*"},
	} {
		d, err := imported(t, "services:\n  proxy: {command: --entrypoints.one.address=:"+c.a+
			" --entrypoints.two.address=:"+c.b+", ports: ["+c.ports+"]}\n"+
			container("a", "traefik.http.routers.a.entrypoints=one")+container("b", "traefik.http.routers.b.entrypoints=two"))
		if got, text := published(t, d, err); got != c.want {
			t.Errorf("%s: got %q, want %q from\n%s", name, got, c.want, text)
		}
	}
}

// TestTheListHasWhatStrangersReach compares the list with what the router does with the text of the result.
func TestTheListHasWhatStrangersReach(t *testing.T) {
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 20}) {
		for format, source := range newDeployment(rand.New(rand.NewPCG(seed, 1))).files() {
			d, err := imported(t, source)
			list, text := published(t, d, err)
			for _, host := range []string{"app0.test", "app1.test", "app2.test", "app3.test", "*"} {
				reached := strings.Contains(fate(t, text, strings.Replace(host, "*", "other", 1)+"/"), "http://")
				listed := strings.Contains(list, host+"/*")
				if listed && !reached || reached && !listed && !strings.Contains(list, "*/*") {
					t.Errorf("seed %d, %s: %s is reached: %v, but the list is %q, from\n%s", seed, format, host,
						reached, list, text)
				}
			}
		}
	}
}

// TestTextsOfTheSourceStayInTheirComments has the characters that end a line in YAML.
func TestTextsOfTheSourceStayInTheirComments(t *testing.T) {
	const places = `  routers:
    good: {rule: "Host('good.test')", service: app}
    "nameEND": {rule: "Host('a.test')", service: "serviceEND"}
    host: {rule: "Host('hostEND')", service: app, entryPoints: [inside]}
    path: {rule: "Path('/pathEND') && Query('q', 'END')", service: app}
    header: {rule: "Header('X-A', 'valueEND')", service: app, entryPoints: [inside]}
    redirect: {rule: "Host('hostEND')", service: app, middlewares: [up], entryPoints: [web]}
    secure: {rule: "Host('b.test')", service: app, entryPoints: [websecure]}
  middlewares: {up: {redirectScheme: {scheme: https}}}
`
	for _, end := range []string{`\n`, `\r`, `\u0085`, `\u2028`, `\u2029`, `\e[2J`} {
		d, err := imported(t, traefikApp+strings.ReplaceAll(places, "END", end+"x: y"))
		text := made(t, d, err)
		if strings.ContainsAny(text, "\r\u0085\u2028\u2029\x1b") || fate(t, text, "good.test/") != "http://app" {
			t.Errorf("%s: got\n%s", end, text)
		}
	}
}
