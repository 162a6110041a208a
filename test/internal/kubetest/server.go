// Package kubetest is a Kubernetes API server for tests. It lists, watches and patches objects as the real one does,
// without validation and defaults. The real one takes minutes to build, so only test/external/conformance uses it.
package kubetest

import (
	"encoding/json"
	"encoding/pem"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/must"
)

// Object is an object of the API, as encoding/json decodes it.
type Object = map[string]any

// Key names an object. Resource is the plural of its kind, such as httproutes.
type Key struct{ Resource, Namespace, Name string }

type event struct {
	resource string
	line     []byte
}

// keptEvents is how far back a watch can begin.
const keptEvents = 20_000

const token = "secret"

// Server is a running API server. All goroutines may use it.
type Server struct {
	URL       string
	TokenFile string
	CAFile    string

	mu        sync.Mutex // guards the fields below
	objects   map[Key]Object
	events    []event
	version   int             // of the last event
	changed   chan struct{}   // closed and replaced at each change
	lists     map[string]list // by the token that continues them
	watching  map[string]int  // open watches by resource
	trouble   Trouble
	away      bool
	unknown   []string // resources without a CustomResourceDefinition
	forbidden string   // the resource for which the client has no permission
}

// list is the remaining pages of a list.
type list struct {
	version int
	items   []Object
}

// Trouble is what happens to the watch of a resource.
type Trouble struct {
	Resource string `json:"resource"`
	Fault    string `json:"fault"`
}

// What may happen to a watch. Until the trouble is over, new watches and lists are refused, except after Late.
const (
	Failed  = "fails"   // it ends with an error
	Expired = "expires" // it ends with 410, so that the client must list again
	Ended   = "ends"    // it ends as at its timeout
	Late    = "is late" // it stays open, and its events wait
)

// Start runs a server until the test ends. It responds with 404 for the unknown resources, as a cluster without their
// CustomResourceDefinitions does.
func Start(t testing.TB, unknown ...string) *Server {
	dir := t.TempDir()
	s := &Server{
		TokenFile: filepath.Join(dir, "token"), CAFile: filepath.Join(dir, "ca.crt"), unknown: unknown,
		objects: map[Key]Object{}, changed: make(chan struct{}), lists: map[string]list{}, watching: map[string]int{},
	}
	server := httptest.NewUnstartedServer(s)
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	s.URL = server.URL
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	must.Do(os.WriteFile(s.CAFile, ca, 0o600))
	must.Do(os.WriteFile(s.TokenFile, []byte(token+"\n"), 0o600))
	return s
}

// Metadata returns the member metadata of an object.
func Metadata(o Object) Object {
	m, _ := o["metadata"].(Object)
	return m
}

// Apply creates or changes an object. One with another creationTimestamp is a new object of the same name.
func (s *Server) Apply(k Key, o Object) {
	var copied Object
	must.Do(json.Unmarshal(must.JSON(o), &copied))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyLocked(k, copied)
}

func (s *Server) applyLocked(k Key, o Object) {
	meta := Object{"name": k.Name, "uid": strconv.Itoa(s.version), "generation": 1}
	maps.Copy(meta, Metadata(o))
	if k.Namespace != "" {
		meta["namespace"] = k.Namespace
	}
	o["metadata"] = meta
	old := s.objects[k]
	if old != nil && Metadata(old)["creationTimestamp"] != meta["creationTimestamp"] {
		s.deleteLocked(k)
		old = nil
	}
	if old == nil {
		s.storeLocked(k, "ADDED", o)
		return
	}
	meta["uid"] = Metadata(old)["uid"]
	meta["generation"] = Metadata(old)["generation"]
	if !reflect.DeepEqual(old["spec"], o["spec"]) {
		meta["generation"] = meta["generation"].(int) + 1
	}
	o["status"] = old["status"]
	s.storeLocked(k, "MODIFIED", o)
}

// Delete deletes an object, if it exists.
func (s *Server) Delete(k Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deleteLocked(k)
}

func (s *Server) deleteLocked(k Key) {
	if o := s.objects[k]; o != nil {
		s.storeLocked(k, "DELETED", o)
		delete(s.objects, k)
	}
}

// storeLocked stores a copy with the next version. Stored objects never change.
func (s *Server) storeLocked(k Key, change string, o Object) {
	s.version++
	meta := maps.Clone(Metadata(o))
	meta["resourceVersion"] = strconv.Itoa(s.version)
	o = maps.Clone(o)
	o["metadata"] = meta
	s.objects[k] = o
	if len(s.events) == 2*keptEvents {
		s.events = slices.Clone(s.events[keptEvents:])
	}
	s.events = append(s.events, event{k.Resource, append(must.JSON(Object{"type": change, "object": o}), '\n')})
	s.wakeLocked()
}

func (s *Server) wakeLocked() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// Disturb begins a trouble. The zero value ends it.
func (s *Server) Disturb(t Trouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trouble = t
	s.wakeLocked()
}

// Forbid rejects new requests for a resource with 403. An empty name ends that.
func (s *Server) Forbid(resource string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forbidden = resource
}

// SetAway ends all watches and rejects all requests with 503, or ends that.
func (s *Server) SetAway(away bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = away
	s.wakeLocked()
}

// Get returns an object, or nil. The caller must not change it.
func (s *Server) Get(k Key) Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.objects[k]
}

// List returns all objects of a resource. The caller must not change them.
func (s *Server) List(resource string) []Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.allLocked(resource)
}

func (s *Server) allLocked(resource string) (all []Object) {
	for k, o := range s.objects {
		if k.Resource == resource {
			all = append(all, o)
		}
	}
	return all
}

// Watches returns the number of open watches of a resource.
func (s *Server) Watches(resource string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.watching[resource]
}

// Await checks a condition after each change of the server. It reports whether the condition held in time.
func (s *Server) Await(within time.Duration, condition func() bool) bool {
	deadline := time.NewTimer(within)
	defer deadline.Stop()
	for {
		s.mu.Lock()
		changed := s.changed
		s.mu.Unlock()
		if condition() {
			return true
		}
		select {
		case <-changed:
		case <-deadline.C:
			return false
		}
	}
}

// keyOf reads a path such as /apis/GROUP/v1/namespaces/shop/httproutes/web/status.
func keyOf(path string) (k Key, isStatus bool) {
	path, isStatus = strings.CutSuffix(path, "/status")
	parts := strings.Split(path, "/")[3:]
	if strings.HasPrefix(path, "/apis/") {
		parts = parts[1:]
	}
	if len(parts) > 2 {
		k.Namespace = parts[1]
		parts = parts[2:]
	}
	k.Resource = parts[0]
	if len(parts) > 1 {
		k.Name = parts[1]
	}
	return k, isStatus
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var sent Object
	body, err := io.ReadAll(r.Body)
	if err != nil || (len(body) > 0 && json.Unmarshal(body, &sent) != nil) {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	k, isStatus := keyOf(r.URL.Path)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.away:
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.Header.Get("Authorization") != "Bearer "+token:
		w.WriteHeader(http.StatusUnauthorized)
	case s.forbidden != "" && k.Resource == s.forbidden:
		w.WriteHeader(http.StatusForbidden)
	case slices.Contains(s.unknown, k.Resource):
		w.WriteHeader(http.StatusNotFound)
	case k.Resource == "leases": // nobody holds it
		io.WriteString(w, "{}")
	case isStatus:
		w.WriteHeader(s.setStatusLocked(k, sent))
	case r.Method == http.MethodPatch:
		sent["spec"].(Object)["clusterIP"] = "192.0.2.1"
		s.applyLocked(k, sent)
	case r.Method == http.MethodDelete:
		s.deleteLocked(k)
	case s.trouble.Resource == k.Resource && s.trouble.Fault != Late:
		w.WriteHeader(http.StatusTooManyRequests)
	case r.FormValue("watch") == "true":
		s.watchLocked(w, r, k.Resource)
	case k.Name != "" && s.objects[k] == nil:
		w.WriteHeader(http.StatusNotFound)
	case k.Name != "":
		w.Write(must.JSON(s.objects[k]))
	default:
		s.listLocked(w, r, k.Resource)
	}
}

func (s *Server) listLocked(w http.ResponseWriter, r *http.Request, resource string) {
	rest, begun := s.lists[r.FormValue("continue")]
	if !begun {
		rest = list{s.version, s.allLocked(resource)}
	}
	meta := map[string]string{"resourceVersion": strconv.Itoa(rest.version)}
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	if 0 < limit && limit < len(rest.items) {
		meta["continue"] = strconv.Itoa(len(s.lists))
		s.lists[meta["continue"]] = list{rest.version, rest.items[limit:]}
		rest.items = rest.items[:limit]
	}
	w.Write(must.JSON(Object{"metadata": meta, "items": rest.items}))
}

func (s *Server) setStatusLocked(k Key, sent Object) (status int) {
	o := maps.Clone(s.objects[k])
	if o == nil {
		return http.StatusNotFound
	}
	if Metadata(o)["resourceVersion"] != Metadata(sent)["resourceVersion"] {
		return http.StatusConflict
	}
	o["status"] = sent["status"]
	s.storeLocked(k, "MODIFIED", o)
	return http.StatusOK
}

func (s *Server) watchLocked(w http.ResponseWriter, r *http.Request, resource string) {
	s.watching[resource]++
	s.wakeLocked()
	defer func() {
		s.watching[resource]--
		s.wakeLocked()
	}()
	seen, _ := strconv.Atoi(r.FormValue("resourceVersion"))
	for r.Context().Err() == nil {
		fault := ""
		if s.trouble.Resource == resource {
			fault = s.trouble.Fault
		}
		next := len(s.events) - (s.version - seen)
		var lines []byte
		switch {
		case s.away || fault == Ended:
			return
		case fault == Failed:
			w.Write(must.JSON(Object{"type": "ERROR", "object": Object{"code": http.StatusInternalServerError}}))
			return
		case fault == Expired || next < 0:
			w.Write(must.JSON(Object{"type": "ERROR", "object": Object{"code": http.StatusGone}}))
			return
		case fault != Late:
			for _, e := range s.events[next:] {
				if e.resource == resource {
					lines = append(lines, e.line...)
				}
			}
			seen = s.version
		}
		changed := s.changed
		s.mu.Unlock()
		w.Write(lines)
		http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-r.Context().Done():
		}
		s.mu.Lock()
	}
}
