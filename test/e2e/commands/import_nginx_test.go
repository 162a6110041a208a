package commands

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/txtar"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/sidebyside"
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
	catest.WriteCert(t, dir, "site", 1, "example.com")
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
	nginx, gateway := sidebyside.StartNginxWith(t, text.String()), sidebyside.StartImported(t, made)
	counts, closed := map[string]int{}, false
	for _, p := range samplesFor(text.String(), comments["#>"]) {
		want, got := nginx.Send(t, p), gateway.Send(t, p)
		name := differenceOf(p, want, got, config, comments["#!"])
		closed = closed || got.Status == http.StatusUnauthorized
		if counts[name]++; name == "" || want.Refused() && got.Service != "" {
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
	made, said, code := cli.Run(t, "config", "import", "nginx", file, "--config", "-")
	if code != map[bool]int{true: 1}[protection] || strings.Contains(made, "PROTECTION") != protection || made == "" {
		t.Fatalf("exit code %d; want a remark about protection: %v\n%s%s", code, protection, said, made)
	}
	if strings.Contains(made+said, "do-not-print") {
		t.Errorf("a credential is in\n%s%s", said, made)
	}
	return made
}

var (
	pathsInConfig = regexp.MustCompile(`(?:location|rewrite|~|=) +"?[=^~* ]*(/[\w./-]*)|; (/\w+) `)
	hostsInConfig = regexp.MustCompile(`server_name ([\w .*]+);`)
)

// samplesFor returns at least thirty requests.
func samplesFor(config string, named [][]string) (all []sidebyside.Sample) {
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
			all = append(all, sidebyside.Sample{
				Scheme: scheme, Method: r[0], Host: cmp.Or(host, hosts[0]), Target: "/" + target, Fields: r[2:],
			})
		}
		for _, host := range hosts {
			for _, r := range requests {
				all = append(all, sidebyside.Sample{Scheme: scheme, Method: r[0], Host: host, Target: r[1], Fields: r[2:]})
			}
		}
	}
	return all
}

// differenceOf returns "same", the name of a difference that docs/guides/import.md has, or "".
func differenceOf(p sidebyside.Sample, nginx, got sidebyside.Reply, config string, declarations [][]string) string {
	// sluice always sends forwarding headers; those that nginx sends must be the same.
	got.Got = maps.Clone(got.Got)
	maps.DeleteFunc(got.Got, func(name, _ string) bool {
		return !strings.HasPrefix(name, "X-Set-") && nginx.Got[name] == ""
	})
	for _, field := range p.Fields { // nginx passes them on, and sluice only from trusted proxies
		if name, _, _ := strings.Cut(field, "="); strings.HasPrefix(name, "X-Forwarded-") {
			delete(nginx.Got, name)
			delete(got.Got, name)
		}
	}
	same := func(a, b sidebyside.Reply) bool {
		return a.Status == b.Status && a.Location == b.Location && a.Service == b.Service && a.Seen == b.Seen &&
			maps.Equal(a.Got, b.Got)
	}
	slashed, err := url.Parse(nginx.Location)
	upgraded := got.Status == 308 && got.Location == "https://"+p.Host+p.Target
	switch {
	case same(nginx, got):
		return "same"
	case nginx.Status == 444 && got.Status == 403:
		return "403 for 444"
	case nginx.Status == 301 && nginx.Service == "" && err == nil && slashed.Path == p.Path()+"/" && got.Status < 500:
		return "no redirect to a trailing slash"
	case upgraded && nginx.Status == 301 && strings.HasPrefix(nginx.Location, "https://") &&
		strings.HasSuffix(nginx.Location, p.Target):
		return "308 for 301"
	case upgraded && (nginx.Status == 404 || nginx.Status == 405):
		return "308 for 404"
	case nginx.Status == 405 && got.Status == 404: // where nginx looks for files
		return "404 for 405"
	case strings.Contains(config, p.Path()+"/") && p.Path() != "/" &&
		(nginx.Status == 404 || got.Status == 403 || got.Status == 404):
		return "/a/* has /a"
	}
	noQuery := func(r sidebyside.Reply) sidebyside.Reply {
		r.Service, r.Location = strings.Split(r.Service, "?")[0], strings.Split(r.Location, "?")[0]
		return r
	}
	for _, words := range declarations {
		at := func(place string) bool {
			return place == p.Host || place == p.Path() ||
				strings.HasPrefix(p.Path(), strings.TrimSuffix(place, "/")+"/")
		}
		declared := map[string]bool{
			"closed":     got.Status == 401,                          // by a protection that is not understood
			"credential": got.Status == 401 && nginx.Refused(),       // without a certificate
			"absent":     got.Status == 404 && nginx.Refused(),       // nginx checks callers where there is nothing
			"bare":       slices.Contains(words[1:], p.Path()),       // /a/* has /a
			"query":      same(noQuery(nginx), noQuery(got)),         // that of the client is always kept
			"pattern":    nginx.Status == 404 && got.Service != "",   // {name} has every segment
			"schemes":    p.Scheme == "https" || nginx.Status == 301, // plain routes answer on every listener
		}
		if declared[words[0]] && slices.ContainsFunc(words[1:], at) {
			return words[0]
		}
	}
	return ""
}
