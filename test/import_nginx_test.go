//go:build integration

package test

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/txtar"

	"sluice/internal/testkit"
)

// TestImportFromNginx_SideBySide runs nginx with each configuration in testdata/import, and sluice with what is
// imported from it, and sends both the same requests: for the paths and hosts that the configuration names, and some
// others.
//
// APP, API and NEXT are the addresses of services, DEAD one where nothing listens, and DIR a folder. Comments say more:
//
//	#> METHOD [HOST]/PATH [HEADER=VALUE] [from=ADDRESS] [size=BYTES]   a further request
//	#= TEXT                                                            the result has this text
//	#! DIFFERENCE PLACE…                                               see declared; a place is a path or a host
//
// Whatever is declared, no request that nginx refuses may reach a service.
func TestImportFromNginx_SideBySide(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/import/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal("no configurations:", err)
	}
	words := importNeighbours(t)
	var mu sync.Mutex // guards counts
	counts := map[string]int{}
	t.Cleanup(func() { t.Log(counts) })
	for _, file := range files {
		archive, err := txtar.ParseFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range archive.Files {
			t.Run(f.Name, func(t *testing.T) {
				t.Parallel()
				found := compareWithNginx(t, words.Replace(string(f.Data)))
				mu.Lock()
				defer mu.Unlock()
				counts["configurations"]++
				for name, n := range found {
					counts[name] += n
					counts["requests"] += n
				}
			})
		}
	}
}

// importNeighbours starts the services and writes the files of the configurations. It returns what their words stand
// for.
func importNeighbours(t *testing.T) *strings.Replacer {
	dir := t.TempDir()
	writeCert(t, dir, "site", 1, "example.com")
	for name, text := range map[string]string{"passwords": "ann:{PLAIN}unknown\n",
		"sign-in.conf": "auth_request /_check;\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	words := []string{
		"DIR", dir, "DEAD", testkit.FreeAddr(t),
		"CERTIFICATE", fmt.Sprintf("ssl_certificate %s/site.pem; ssl_certificate_key %[1]s/site-key.pem;", dir),
	}
	for _, name := range []string{"APP", "API", "NEXT"} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // a broken one shows in the answer
			w.Header().Set("X-Seen-Own", "1")
			w.Header().Set("X-Service", fmt.Sprint(name, " ", r.Method, " ", r.Host, " ", r.RequestURI))
			for name, values := range r.Header {
				if strings.HasPrefix(name, "X-Set-") || strings.HasPrefix(name, "X-Forwarded-") || name == "X-Real-Ip" {
					w.Header()["X-Got-"+name] = values
				}
			}
			if location := r.Header.Get("X-Location"); location != "" {
				http.Redirect(w, r, location, http.StatusFound)
			} else if r.URL.Path == "/refuse" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}))
		t.Cleanup(s.Close)
		words = append(words, name, strings.TrimPrefix(s.URL, "http://"))
	}
	return strings.NewReplacer(words...)
}

// sample is a request for both gateways.
type sample struct {
	scheme, method, host, target string
	fields                       []string
}

func (s sample) path() string { return strings.Split(s.target, "?")[0] }

// reply is what became of a request.
type reply struct {
	status            int // 444 when the connection was closed
	location, service string
	got               map[string]string // headers at the service
	seen              string            // headers and text at the client
}

func (r reply) refused() bool {
	return r.service == "" && slices.Contains([]int{400, 401, 403, 405, 413, 429, 444}, r.status)
}

// compareWithNginx returns how many requests had the same result, and how many each difference.
func compareWithNginx(t *testing.T, config string) map[string]int {
	comments := map[string][][]string{}
	var text strings.Builder
	for line := range strings.Lines(config) {
		if words := strings.Fields(line); strings.HasPrefix(line, "#") {
			comments[words[0]] = append(comments[words[0]], words[1:])
		} else {
			text.WriteString(line)
		}
	}
	protection := slices.ContainsFunc(comments["#!"], func(w []string) bool {
		return w[0] == "closed" || w[0] == "remark"
	})
	made := importNginx(t, text.String(), protection)
	defer func() {
		if t.Failed() {
			t.Logf("the configuration:\n%s", made)
		}
	}()
	for _, words := range comments["#="] {
		if want := strings.Join(words, " "); !strings.Contains(strings.Join(strings.Fields(strings.ReplaceAll(made, "#",
			"")), " "), want) {
			t.Errorf("%q is missing", want)
		}
	}
	nginx, gateway := startNginxWith(t, text.String()), startImported(t, made)
	counts, closed := map[string]int{}, false
	for _, p := range samplesFor(text.String(), comments["#>"]) {
		want, got := nginx.send(t, p), gateway.send(t, p)
		name := differenceOf(p, want, got, config, comments["#!"])
		closed = closed || got.status == http.StatusUnauthorized
		if counts[name]++; name == "" || want.refused() && got.service != "" {
			t.Errorf("%+v\nnginx:  %+v\nsluice: %+v", p, want, got)
		}
	}
	for _, words := range comments["#!"] {
		if words[0] != "remark" && counts[words[0]] == 0 && (words[0] != "closed" || !closed) {
			t.Errorf("there is no difference %s", words[0])
		}
	}
	return counts
}

// importNginx returns the configuration that is made from text.
func importNginx(t *testing.T, text string, protection bool) string {
	file := filepath.Join(t.TempDir(), "site.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	made, said, code := run(t, "import", "nginx", file, "--config", "-")
	if code != map[bool]int{true: 1}[protection] || strings.Contains(made, "PROTECTION") != protection || made == "" {
		t.Fatalf("exit code %d; want a remark about protection: %v\n%s%s", code, protection, said, made)
	}
	if strings.Contains(made+said, "do-not-print") {
		t.Errorf("a credential is in\n%s%s", said, made)
	}
	return made
}

// doors are the addresses of a gateway by scheme, and its clients.
type doors struct {
	addresses map[string]string
	clients   map[string]*http.Client // by their address
}

func newDoors(t *testing.T) *doors {
	return &doors{map[string]string{"http": testkit.FreeAddr(t), "https": testkit.FreeAddr(t)},
		map[string]*http.Client{}}
}

// nginxTempPaths keeps nginx in its own folder. By default, it creates these folders in /var/lib/nginx.
const nginxTempPaths = "client_body_temp_path body; proxy_temp_path proxy; " +
	"fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;\n"

func startNginxWith(t *testing.T, text string) *doors {
	d, dir := newDoors(t), t.TempDir()
	text = strings.NewReplacer("listen 80", "listen "+d.addresses["http"], "listen 443",
		"listen "+d.addresses["https"]).Replace(text)
	for name, text := range map[string]string{
		"proxy_params": "proxy_set_header Host $http_host;\n",
		"nginx.conf": "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}\n" +
			"http { access_log off; " + nginxTempPaths + text + "}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := testkit.Start(t, testkit.Command{Path: "nginx", Args: []string{"-e", "stderr", "-p", dir, "-c", "nginx.conf"}})
	p.Eventually(testkit.Timeout, func() error {
		_, err := os.Stat(filepath.Join(dir, "nginx.pid")) // it is written when nginx listens
		return err
	})
	return d
}

func startImported(t *testing.T, config string) *doors {
	d := newDoors(t)
	config = strings.NewReplacer("':80'", d.addresses["http"], "':443'", d.addresses["https"], "{{",
		`{{"{{"}}`).Replace(config)
	// The firewall only logs by default, and would take most of the time of this test to start.
	g := testkit.StartGateway(t, config+"\nwaf: {mode: off}\nadmin: {address: \"{{.Admin}}\"}\nnode: {data_dir: "+
		"\"{{.Dir}}/data\"}\n", nil)
	t.Cleanup(g.Kill) // there is nothing to drain
	return d
}

var (
	pathsInConfig = regexp.MustCompile(`(?:location|rewrite|~|=) +"?[=^~* ]*(/[\w./-]*)|; (/\w+) `)
	hostsInConfig = regexp.MustCompile(`server_name ([\w .*]+);`)
)

// samplesFor returns at least thirty requests.
func samplesFor(config string, named [][]string) (all []sample) {
	var hosts, schemes []string
	for _, found := range hostsInConfig.FindAllStringSubmatch(config, -1) {
		for name := range strings.FieldsSeq(found[1]) {
			if name = strings.Replace(strings.TrimPrefix(name, "."), "*", "any", 1); name != "_" &&
				!slices.Contains(hosts, name) {
				hosts = append(hosts, name)
			}
		}
	}
	hosts = append(hosts, "other.example.org")
	for scheme, listen := range map[string]string{"http": "listen 80", "https": "listen 443"} {
		if strings.Contains(config, listen) {
			schemes = append(schemes, scheme)
		}
	}
	var requests [][]string
	paths := []string{""}
	for _, found := range pathsInConfig.FindAllStringSubmatch(config, -1) {
		if path := strings.TrimRight(found[1]+found[2], "/."); !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	for _, path := range paths {
		requests = append(requests, []string{"GET", cmp.Or(path, "/index")}, []string{"GET", path + "/"},
			[]string{"GET", path + "/x/y?a=b&c=%2F"}, []string{"POST", path + "/x", "size=10"}, []string{"DELETE",
				path + "/x/7"})
	}
	ends := []string{"/a%20b", "/x/", "/x;y", "/caf%C3%A9", "/a.b/c.json", "/x?q=a+b", "/a,b", "/a:b/@c", "/1/2/3/4/5",
		"/X"}
	for i := 0; len(requests)*len(hosts)*len(schemes) < 30; i++ {
		method := []string{"GET", "HEAD", "PUT"}[i/len(ends)%3]
		requests = append(requests, []string{method, paths[(i+1)%len(paths)] + ends[i%len(ends)]})
	}
	for _, scheme := range schemes {
		for _, r := range named {
			host, target, _ := strings.Cut(r[1], "/")
			all = append(all, sample{scheme, r[0], cmp.Or(host, hosts[0]), "/" + target, r[2:]})
		}
		for _, host := range hosts {
			for _, r := range requests {
				all = append(all, sample{scheme, r[0], host, r[1], r[2:]})
			}
		}
	}
	return all
}

func (d *doors) client(t *testing.T, from string) *http.Client {
	if d.clients[from] == nil {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		transport := &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // one certificate stands for all hosts
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				return dialer.DialContext(ctx, network,
					d.addresses[map[bool]string{true: "https", false: "http"}[strings.HasSuffix(address, ":443")]])
			},
		}
		t.Cleanup(transport.CloseIdleConnections)
		d.clients[from] = &http.Client{Transport: transport, Timeout: testkit.Timeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	}
	return d.clients[from]
}

func (d *doors) send(t *testing.T, p sample) reply {
	header, from, size := http.Header{}, "127.0.0.1", 0
	for _, field := range p.fields {
		switch name, value, _ := strings.Cut(field, "="); name {
		case "from":
			from = value
		case "size":
			size, _ = strconv.Atoi(value) // 0 shows in the test's result
		default:
			header.Set(name, value)
		}
	}
	r, err := http.NewRequest(p.method, p.scheme+"://"+p.host+p.target, strings.NewReader(strings.Repeat("x", size)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header = header
	resp, err := d.client(t, from).Do(r)
	if errors.Is(err, io.EOF) || err != nil && strings.Contains(err.Error(), "reset by peer") {
		return reply{status: 444}
	} else if err != nil {
		t.Fatalf("%+v: %v", p, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%+v: %v", p, err)
	}
	a := reply{status: resp.StatusCode, service: resp.Header.Get("X-Service"), got: map[string]string{}}
	if to, err := resp.Location(); err == nil {
		to.Host = to.Hostname() // the gateways have different ports
		a.location = to.String()
	}
	for name, values := range resp.Header {
		if name, ok := strings.CutPrefix(name, "X-Got-"); ok {
			a.got[name] = strings.Join(values, ", ")
		}
	}
	if a.service != "" || a.status < 300 {
		for _, name := range []string{"X-Seen-A", "X-Seen-Own", "Cache-Control", "Access-Control-Allow-Origin"} {
			if name[0] == 'X' || name[0] == 'C' && a.service != "" || name[0] == 'A' && header.Get("Origin") != "" {
				a.seen += resp.Header.Get(name) + "|"
			}
		}
	}
	if a.service == "" && a.status < 300 {
		a.seen += string(body)
	}
	return a
}

// differenceOf returns "same", the name of a difference that docs/guides/import.md has, or "".
func differenceOf(p sample, nginx, got reply, config string, declarations [][]string) string {
	// sluice always sends forwarding headers; those that nginx sends must be the same.
	got.got = maps.Clone(got.got)
	maps.DeleteFunc(got.got, func(name, _ string) bool {
		return !strings.HasPrefix(name, "X-Set-") && nginx.got[name] == ""
	})
	for _, field := range p.fields { // nginx passes them on, and sluice only from trusted proxies
		if name, _, _ := strings.Cut(field, "="); strings.HasPrefix(name, "X-Forwarded-") {
			delete(nginx.got, name)
			delete(got.got, name)
		}
	}
	same := func(a, b reply) bool {
		return a.status == b.status && a.location == b.location && a.service == b.service && a.seen == b.seen &&
			maps.Equal(a.got, b.got)
	}
	slashed, err := url.Parse(nginx.location)
	upgraded := got.status == 308 && got.location == "https://"+p.host+p.target
	switch {
	case same(nginx, got):
		return "same"
	case nginx.status == 444 && got.status == 403:
		return "403 for 444"
	case nginx.status == 301 && nginx.service == "" && err == nil && slashed.Path == p.path()+"/" && got.status < 500:
		return "no redirect to a trailing slash"
	case upgraded && nginx.status == 301 && strings.HasPrefix(nginx.location, "https://") &&
		strings.HasSuffix(nginx.location, p.target):
		return "308 for 301"
	case upgraded && (nginx.status == 404 || nginx.status == 405):
		return "308 for 404"
	case nginx.status == 405 && got.status == 404: // where nginx looks for files
		return "404 for 405"
	case strings.Contains(config, p.path()+"/") && p.path() != "/" &&
		(nginx.status == 404 || got.status == 403 || got.status == 404):
		return "/a/* has /a"
	}
	noQuery := func(r reply) reply {
		r.service, r.location = strings.Split(r.service, "?")[0], strings.Split(r.location, "?")[0]
		return r
	}
	for _, words := range declarations {
		at := func(place string) bool {
			return place == p.host || place == p.path() ||
				strings.HasPrefix(p.path(), strings.TrimSuffix(place, "/")+"/")
		}
		declared := map[string]bool{
			"closed":     got.status == 401,                          // by a protection that is not understood
			"credential": got.status == 401 && nginx.refused(),       // without a certificate
			"absent":     got.status == 404 && nginx.refused(),       // nginx checks callers where there is nothing
			"bare":       slices.Contains(words[1:], p.path()),       // /a/* has /a
			"query":      same(noQuery(nginx), noQuery(got)),         // that of the client is always kept
			"pattern":    nginx.status == 404 && got.service != "",   // {name} has every segment
			"schemes":    p.scheme == "https" || nginx.status == 301, // plain routes answer on every listener
		}
		if declared[words[0]] && slices.ContainsFunc(words[1:], at) {
			return words[0]
		}
	}
	return ""
}
