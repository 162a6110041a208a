package admin

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"sluice/internal/testkit/apicontract"
	"sluice/internal/testkit/pgtest"
)

// contract checks every response in these tests against the document.
var contract struct {
	sync.Mutex
	*apicontract.Contract
}

// TestMain fails when no test has seen a response of some operation, because its schema was then never checked.
func TestMain(m *testing.M) {
	var err error
	if contract.Contract, err = apicontract.New(Document()); err != nil {
		panic(err)
	}
	code := pgtest.Main(m)
	if only := flag.Lookup("test.run").Value.String(); code == 0 && only == "" && flag.Lookup("test.list").Value.String() == "" {
		for o := range openAPI().operations {
			if !contract.Seen(o.pattern()) {
				fmt.Printf("FAIL: no test has seen a response of %s\n", o.pattern())
				code = 1
			}
		}
	}
	os.Exit(code)
}

// do serves r and checks the response against the document.
func do(t testing.TB, s *Server, r *http.Request) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	if strings.HasPrefix(r.URL.Path, "/debug/") {
		return w
	}
	contract.Lock()
	defer contract.Unlock()
	if err := contract.Check(r.Method, r.URL.EscapedPath(), w.Code, w.Header().Get("Content-Type"), w.Body.Bytes()); err != nil {
		t.Errorf("not as documented: %v\n%s", err, w.Body)
	}
	return w
}

// Invariant 6.
func TestEveryRouteIsInTheDocumentAndNothingElse(t *testing.T) {
	s, _ := newServer(t, new(bool))
	documented := map[string]string{}
	for o := range openAPI().operations {
		documented[o.pattern()], _ = o.tree["x-role"].(string)
	}
	for pattern, needed := range s.routes {
		if strings.Contains(pattern, " /debug/") {
			continue
		}
		role, ok := documented[pattern]
		if !ok {
			t.Errorf("%s is not in the document", pattern)
			continue
		}
		want := needed.String()
		if needed == RoleNone {
			want = ""
		}
		if role != want {
			t.Errorf("%s needs the role %s; the document says x-role: %s", pattern, needed, role)
		}
		delete(documented, pattern)
	}
	for pattern := range documented {
		t.Errorf("%s is in the document, but the server does not have it", pattern)
	}
}

func TestEveryOperationIsDescribed(t *testing.T) {
	tags := map[any]bool{}
	list, _ := openAPI().tree["tags"].([]any)
	for _, tag := range list {
		m, _ := tag.(map[string]any)
		tags[m["name"]] = true
	}
	for o := range openAPI().operations {
		if summary, _ := o.tree["summary"].(string); summary == "" {
			t.Errorf("%s has no summary", o.pattern())
		}
		of, _ := o.tree["tags"].([]any)
		if len(of) != 1 || !tags[of[0]] {
			t.Errorf("%s has tags %v, want one of those at the top", o.pattern(), of)
		}
		for _, segment := range strings.Split(o.path, "/") {
			if name, ok := strings.CutPrefix(segment, "{"); ok && !openAPI().hasParameter(o, strings.TrimSuffix(name, "}")) {
				t.Errorf("%s does not describe %s", o.pattern(), segment)
			}
		}
	}
}

func (d *document) hasParameter(o operation, name string) bool {
	list, _ := o.tree["parameters"].([]any)
	for _, p := range list {
		if m := d.resolve(p); m["in"] == "path" && m["name"] == name {
			return true
		}
	}
	return false
}

// TestTheContractIsHeld shows that do notices responses that do not match the document.
func TestTheContractIsHeld(t *testing.T) {
	for _, c := range []struct {
		what, path, body string
		status           int
	}{
		{"a member of another type", "/healthz", `{"healthy":"yes"}`, 200},
		{"a member missing", "/api/v1/cluster", `{"node":"a"}`, 200},
		{"an undocumented success", "/api/v1/cluster", `{}`, 201},
		{"an undocumented path", "/api/v1/nothing", `{}`, 200},
		{"no JSON", "/healthz", `healthy`, 200},
	} {
		contract.Lock()
		err := contract.Check("GET", c.path, c.status, "application/json", []byte(c.body))
		contract.Unlock()
		if err == nil {
			t.Errorf("%s is not noticed", c.what)
		}
	}
}
