package admin

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit/apicontract"
	"sluice/internal/testkit/pgtest"
	"sluice/node/admin/api"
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
		for pattern := range documentedRoles() {
			if !contract.Seen(pattern) {
				fmt.Printf("FAIL: no test has seen a response of %s\n", pattern)
				code = 1
			}
		}
	}
	os.Exit(code)
}

// documentedRoles returns the x-role of every operation in the document, by the pattern of its route.
func documentedRoles() map[string]string {
	var document struct {
		Paths map[string]map[string]struct {
			Role string `json:"x-role"`
		}
	}
	must.Do(json.Unmarshal(Document(), &document))
	roles := map[string]string{}
	for path, operations := range document.Paths {
		for method, o := range operations {
			roles[strings.ToUpper(method)+" "+path] = o.Role
		}
	}
	return roles
}

// do serves r and checks the response against the document.
func do(t testing.TB, s *fixture, r *http.Request) *httptest.ResponseRecorder {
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
	documented := documentedRoles()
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
		if needed == api.RoleNone {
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
