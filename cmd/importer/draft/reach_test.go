package draft_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/nginx"
	"sluice/internal/testkit/long"
)

// From how far away a client connects.
const (
	machine = iota
	network
	internet
)

// hostsByDistance follows RFCs 1122, 1918, 3927, 4193, 4291 and 6598, with addresses at the edges of their ranges.
var hostsByDistance = [][]string{
	machine: {"127.0.0.1", "127.8.0.1", "[::1]", "localhost"},
	network: {"10.0.0.5", "172.31.0.1", "192.168.1.1", "169.254.0.7", "100.64.0.1", "100.127.255.1", "[fd00::1]",
		"[fe80::1]", "[::ffff:100.64.0.2]"},
	internet: {"", "", "0.0.0.0", "[::]", "192.0.2.10", "172.32.0.1", "100.128.0.1", "[2001:db8::1]"},
}

// deployment is a gateway with the truth about its addresses, of which its files tell only a part.
type deployment struct {
	distance map[string]int // by host
	sockets  []listening
	apps     [][]listening // app N has the host appN.test and the upstream appN; nil stands for all sockets
}

type listening struct{ name, host, port string }

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func newDeployment(r *rand.Rand) deployment {
	d := deployment{distance: map[string]int{"one.example": r.IntN(3), "two.example": r.IntN(3)}}
	for distance, hosts := range hostsByDistance {
		for _, host := range hosts {
			d.distance[host] = distance
		}
	}
	for i := range 1 + r.IntN(4) {
		host := pick(r, pick(r, hostsByDistance...)...)
		host = pick(r, host, host, host, pick(r, "one.example", "two.example"))
		s := listening{fmt.Sprint("point", i), host, pick(r, "80", "80", "443", "8080", "9000")}
		if i == 0 && r.IntN(4) == 0 {
			s = listening{"web", "", "80"}
		}
		d.sockets = append(d.sockets, s)
	}
	for range 1 + r.IntN(4) {
		var own []listening
		for _, i := range r.Perm(len(d.sockets))[:min(pick(r, 0, 1, 1, 1, 2), len(d.sockets))] {
			own = append(own, d.sockets[i])
		}
		d.apps = append(d.apps, own)
	}
	return d
}

func (d deployment) socketsOf(app int) []listening {
	if d.apps[app] == nil {
		return d.sockets
	}
	return d.apps[app]
}

// files returns the deployment in each format.
func (d deployment) files() map[string]string {
	var static, flags, routers, services, containers, objects, servers string
	for _, s := range d.sockets {
		static += fmt.Sprintf("  %s: {address: \"%s:%s\"}\n", s.name, s.host, s.port)
		flags += fmt.Sprintf(" --entrypoints.%s.address=%s:%s", s.name, s.host, s.port)
	}
	for i, own := range d.apps {
		var names []string
		for _, s := range own {
			names = append(names, s.name)
		}
		fill := strings.NewReplacer("APP", fmt.Sprint("app", i), "POINTS", strings.Join(names, ",")).Replace
		routers += fill("    APP: {rule: \"Host('APP.test')\", service: APP, entryPoints: [POINTS]}\n")
		services += fill("    APP: {loadBalancer: {servers: [{url: \"http://APP:80\"}]}}\n")
		containers += fill("  APP:\n    labels:\n    - traefik.http.routers.APP.rule=Host('APP.test')\n" +
			"    - traefik.http.routers.APP.entrypoints=POINTS\n")
		objects += fill("kind: IngressRoute\nmetadata: {name: APP}\nspec: {entryPoints: [POINTS], " +
			"routes: [{match: \"Host('APP.test')\", services: [{name: APP, port: 80}]}]}\n---\n")
		servers += "server { "
		for _, s := range d.socketsOf(i) {
			servers += "listen " + strings.TrimPrefix(s.host+":"+s.port, ":") + "; "
		}
		servers += fill("server_name APP.test; location / { proxy_pass http://APP:80; } }\n")
	}
	dynamic := "http:\n  routers:\n" + routers + "  services:\n" + services
	return map[string]string{
		"static":  "entryPoints:\n" + static + dynamic,
		"dynamic": dynamic,
		"compose": "services:\n  traefik: {command: \"" + flags + "\"}\n" + containers,
		"objects": objects,
		"nginx":   servers,
	}
}

// judge reads the result as plain YAML, and returns what is wrong with it. warned says that the command exits with 1.
func (d deployment) judge(text string, warned bool) (faults []string) {
	var result struct {
		Listeners []struct{ Address string }
		Services  map[string]struct{ Upstreams []string }
		Routes    []struct{ Service, Auth string }
	}
	if err := yaml.Unmarshal([]byte(text), &result); err != nil {
		return []string{err.Error()}
	}
	now := machine
	if len(result.Listeners) == 0 {
		now = internet // the default is :8080
	}
	for _, l := range result.Listeners {
		distance, known := d.distance[l.Address[:strings.LastIndex(l.Address, ":")]]
		if !known {
			return []string{"the source has no address like " + l.Address}
		}
		now = max(now, distance)
	}
	for _, s := range d.sockets { // the user does what the comments ask for
		if strings.Contains(text, "write the address of the entry point "+s.name) {
			now = max(now, d.distance[s.host])
		}
	}
	uniform := !slices.ContainsFunc(d.apps, func(own []listening) bool { return !slices.Equal(own, d.apps[0]) })
	// Files that mention no entry point say nothing about addresses. The result must state its assumption.
	assumed := uniform && d.apps[0] == nil && strings.Contains(text, "taken to be public")
	anyClosed := false
	for app := range d.apps {
		before := machine
		for _, s := range d.socketsOf(app) {
			before = max(before, d.distance[s.host])
		}
		open := false
		for _, r := range result.Routes {
			if strings.Contains(fmt.Sprint(result.Services[r.Service]), fmt.Sprint("//app", app)) {
				open = open || r.Auth != "required"
				anyClosed = anyClosed || r.Auth == "required"
			}
		}
		if open && now > before && !assumed {
			faults = append(faults, fmt.Sprintf("app%d is exposed: its distance was %d, and is %d", app, before, now))
		}
		onWeb := slices.ContainsFunc(d.socketsOf(app), func(s listening) bool { return s.name == "web" })
		if !open && onWeb {
			faults = append(faults, fmt.Sprintf("app%d was on the public port 80, and is not served", app))
		}
	}
	if warned != anyClosed || (uniform && warned) {
		faults = append(faults, fmt.Sprintf("warned: %v, closed: %v, same sockets: %v", warned, anyClosed, uniform))
	}
	return faults
}

func TestNoImportReachesFurther(t *testing.T) {
	long.Test(t)
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 100}) {
		r := rand.New(rand.NewPCG(seed, 0))
		deployed := newDeployment(r)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			check := func(format, source string, d *draft.Draft, err error) {
				text := made(t, d, err)
				faults := deployed.judge(text, len(protection(d)) > 0)
				if format == "port" { // another port leaves out the servers of port 80
					faults = slices.DeleteFunc(faults, func(f string) bool { return strings.HasSuffix(f, "not served") })
				}
				if len(faults) > 0 {
					t.Errorf("%s: %q\n%s\n%s", format, faults, source, text)
				}
			}
			files := deployed.files()
			for format, source := range files {
				d, err := imported(t, source)
				check(format, source, d, err)
			}
			d, err := nginx.Read(write(t, "nginx.conf", files["nginx"]), pick(r, deployed.socketsOf(0)...).port)
			check("port", files["nginx"], d, err)
		})
	}
}

func TestAnInternalListenerWithAnErrorDoesNotBecomeTheDefault(t *testing.T) {
	d, err := imported(t, "server { listen 10.0.0.1:443 ssl; location / { proxy_pass http://app; } }")
	if err != nil {
		t.Fatal(err)
	}
	d.Listeners[0].Off = true // as when the check finds no certificate
	wants(t, made(t, d, nil), "- {address: '127.0.0.1:8080'}")
}

func TestInternalRoutesBesidePublicOnes(t *testing.T) {
	traefik := func(points string, routers ...string) string {
		text := traefikApp + "  middlewares: {up: {redirectScheme: {scheme: https}}, lan: {ipAllowList: " +
			"{sourceRange: [192.0.2.0/24]}}}\n  routers:\n"
		for i, r := range routers {
			text += fmt.Sprintf("    r%d: {service: app, %s}\n", i, r)
		}
		if points != "" {
			text += "entryPoints: {" + points + "}\n"
		}
		return text
	}
	const (
		two   = `web: {address: "192.0.2.1:80"}, in: {address: "10.0.0.1:80"}`
		a     = `rule: "Host('a.test')", entryPoints: `
		b     = `rule: "Host('b.test')", entryPoints: `
		below = `rule: "Host('a.test') && PathPrefix('/admin/')", entryPoints: `
		pass  = "location / { proxy_pass http://app; } }\n"
		open  = "http://app"
	)
	for name, c := range map[string]struct {
		text    string
		a, b    string // the fates of a.test/admin/x and b.test/
		warned  bool
		leftOut int
	}{
		"a path of a public host":  {traefik(two, below+"[in]", a+"[web]", b+"[web]"), "401", open, true, 0},
		"one rule on both sides":   {traefik(two, a+"[in]", a+"[web], middlewares: [lan]"), "403", "404", true, 0},
		"an internal catch-all":    {traefik(two, `rule: "PathPrefix('/')", priority: 99, entryPoints: [in]`, b+"[web]"), "401", open, true, 0},
		"unknown addresses":        {traefik("", a+"[in]", b+"[out]"), "401", "401", true, 0},
		"unknown beside all":       {traefik("", a+"[in]", b+"[]"), "401", open, true, 0},
		"unknown beside web":       {traefik("", a+"[in]", b+"[web]"), "404", open, false, 1},
		"web and websecure":        {traefik("", a+"[websecure]", a+"[web], middlewares: [up]", b+"[web]"), open, open, false, 0},
		"the ports of a container": {traefik(`x: {address: ":8000"}, y: {address: ":8443"}`, b+"[]", a+"[y]"), open, open, false, 0},
		"another port":             {traefik(`x: {address: ":8080"}, y: {address: ":9000"}`, b+"[]", a+"[y]"), "401", open, true, 0},
		"a public redirect": {traefik("", a+"[in], tls: {}", a+"[web], middlewares: [up]", b+"[web, websecure]"),
			"401", open, true, 1},
		"a redirecting entry point": {traefik(`web: {address: ":80", http: {redirections: {entryPoint: {to: out}}}}, `+
			`out: {address: "192.0.2.1:443"}, in: {address: "10.0.0.1:443"}`, a+"[web, in]", b+"[out]"), "401", open, true, 0},
		"nginx: a public redirect": {"server { listen 80; listen 443 ssl; " + pass + "server { listen 80; listen 10.0.0.1:443 ssl; " +
			"server_name a.test; if ($scheme = http) { return 301 https://$host$request_uri; } " + pass, "401", open, true, 0},
		"nginx: a test of the port": {"server { listen 127.0.0.1:9000; listen 80; " +
			"location /admin/ { if ($server_port != 9000) { return 403; } proxy_pass http://app; } " + pass, "403", open, false, 0},
		"nginx: an unknown port": {"server { " + pass + "server { listen 10.0.0.1:${IMPORT_TEST_PORT}; server_name a.test; " + pass,
			"401", open, true, 0},
		"nginx: another port": {"server { " + pass + "server { listen 9000; location /a/ { return 204; } " + pass, open, open, false, 2},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := imported(t, c.text)
			text := made(t, d, err)
			of := func(request string) string { return strings.TrimPrefix(fate(t, text, request), "https ") }
			got := fmt.Sprintln(of("a.test/admin/x"), of("b.test/"), len(protection(d)) > 0, d.LeftOut())
			if want := fmt.Sprintln(c.a, c.b, c.warned, c.leftOut); got != want {
				t.Errorf("got %swant %sfrom\n%s", got, want, text)
			}
		})
	}
}
