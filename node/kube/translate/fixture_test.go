package translate

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/node/kube/object"
	"sluice/proxy/router"
)

// cluster is a store with a translator, and the last result.
type cluster struct {
	t     testing.TB
	store *object.Store
	file  *conf.Document
	tr    *Translator
	added int
	*Result
}

// base has a Gateway for all namespaces, and two Services.
const base = `
GatewayClass sluice: {controllerName: sluice.dev/gateway-controller}
Gateway app/edge: {gatewayClassName: sluice, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}
Service app/a: {ipFamilies: [IPv4], ports: [{name: web, port: 80}, {name: other, port: 81}]}
Service app/b: {ports: [{port: 80}]}
`

func newCluster(t testing.TB, objects ...string) *cluster {
	file := conftest.Document(t, "kubernetes: {pods: {app: sluice}}")
	c := &cluster{t: t, store: object.NewStore(), file: file, tr: New(file.Kubernetes, "system", 128<<20)}
	c.apply(append([]string{base}, objects...)...)
	return c
}

func keyOf(name string) object.Key {
	kind, name, _ := strings.Cut(name, " ")
	key := object.Key{Name: name}
	key.Kind = object.Kinds[slices.IndexFunc(object.Kinds, func(k *object.Kind) bool { return k.Name == kind })]
	if namespace, name, ok := strings.Cut(name, "/"); ok {
		key.Namespace, key.Name = namespace, name
	}
	return key
}

// apply stores objects, each younger than the one before, and settles. They are written as "Kind namespace/name: spec",
// or with the whole object for kinds without a spec; null deletes one.
func (c *cluster) apply(texts ...string) {
	c.t.Helper()
	c.put(texts...)
	c.settle()
}

// put is apply without a translation.
func (c *cluster) put(texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		var root yaml.Node
		if err := yaml.Unmarshal([]byte(text), &root); err != nil {
			c.t.Fatal(err)
		}
		for pair := range slices.Chunk(root.Content[0].Content, 2) {
			var fields map[string]any
			if err := pair[1].Decode(&fields); err != nil {
				c.t.Fatal(err)
			}
			key := keyOf(pair[0].Value)
			if c.added++; fields == nil {
				c.store.Put(key, nil)
				continue
			}
			if key.Kind.IsCustom() || key.Kind == object.Services {
				fields = map[string]any{"spec": withDefaults(fields, "")}
			}
			o := c.decode(key, key.Kind.New(), fields)
			o.Metadata().Created, o.Metadata().Generation = fmt.Sprintf("%09d", c.added), 1
		}
	}
}

// withDefaults gives references their kinds, as the API server does.
func withDefaults(v any, key string) any {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			withDefaults(item, key)
		}
	case map[string]any:
		kinds := map[string]string{"parentRef": "Gateway", "backendRef": "Service", "certificateRef": "Secret"}
		if kind := kinds[strings.TrimSuffix(key, "s")]; kind != "" && v["kind"] == nil {
			v["kind"] = kind
		}
		for name, field := range v {
			withDefaults(field, name)
		}
	}
	return v
}

// decode stores o with the fields of all parts.
func (c *cluster) decode(key object.Key, o object.Object, parts ...any) object.Object {
	c.t.Helper()
	for _, part := range parts {
		text, err := json.Marshal(part)
		if err == nil {
			err = json.Unmarshal(text, o)
		}
		if err != nil {
			c.t.Fatalf("%s: %v", key, err)
		}
	}
	o.Metadata().Namespace, o.Metadata().Name = key.Namespace, key.Name
	c.store.Put(key, o)
	return o
}

// settle translates and carries out the writes until there are none, as the API server and a load balancer would.
func (c *cluster) settle() {
	c.t.Helper()
	for round := range 4 {
		c.Result = c.tr.Translate(c.store, nil, c.file, nil)
		writes := slices.Collect(c.Writes(time.Unix(int64(c.added*10+round), 0)))
		if len(writes) == 0 {
			return
		}
		for _, w := range writes {
			c.write(w)
		}
	}
	c.t.Fatalf("the writes do not end: %+v", slices.Collect(c.Writes(time.Now())))
}

func (c *cluster) write(w Write) {
	switch {
	case w.Request.Method == http.MethodDelete:
		c.store.Put(w.Key, nil)
	case w.Key.Kind == object.Services:
		c.decode(w.Key, new(object.Service), w.Request.Body, json.RawMessage(`{"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}}`))
	default:
		old := c.store.Get(w.Key)
		var fields map[string]any
		text, _ := json.Marshal(old)
		json.Unmarshal(text, &fields)
		delete(fields, "status")
		c.decode(w.Key, w.Key.Kind.New(), fields, w.Request.Body)
	}
}

// wantStatus checks the conditions of an object that are not as with a good one, with the name of their listener.
func (c *cluster) wantStatus(name, want string) {
	c.t.Helper()
	text, _ := json.Marshal(c.store.Get(keyOf(name)))
	var o struct {
		Status struct {
			object.ListenersStatus
			Parents, Ancestors []object.ParentStatus
		}
	}
	json.Unmarshal(text, &o)
	var got []string
	seen := 0
	add := func(prefix string, conditions []object.Condition) {
		for _, x := range conditions {
			if seen++; x.Reason != x.Type && x.Reason != "NoConflicts" {
				got = append(got, prefix+x.Type+"="+x.Status+"/"+x.Reason)
			}
		}
	}
	add("", o.Status.Conditions)
	for _, l := range o.Status.Listeners {
		add(l.Name+".", l.Conditions)
	}
	for _, p := range append(o.Status.Parents, o.Status.Ancestors...) {
		add("", p.Conditions)
	}
	if seen == 0 {
		got = []string{"none"}
	}
	if strings.Join(got, " ") != want {
		c.t.Errorf("status of %s: %q, want %q\n%s", name, got, want, text)
	}
}

// route returns the route for a request such as "GET example.com/path?query" at port 80 of the oldest Gateway, or nil.
func (c *cluster) route(request string, header ...string) *conf.Route {
	c.t.Helper()
	for _, r := range c.Objects.Routes {
		if err := r.CheckConditions(); err != nil {
			c.t.Fatal(err)
		}
	}
	all := router.Compile(c.Objects.Routes)
	method, target, _ := strings.Cut(request, " ")
	u, _ := url.Parse("http://" + target)
	var scopes router.Hosts[string]
	for host, scope := range c.Objects.Listeners[0].Gateway.Scopes {
		scopes.Add(host, scope)
	}
	h := http.Header{}
	for pair := range slices.Chunk(header, 2) {
		h.Add(pair[0], pair[1])
	}
	m := router.Match{Scope: scopes.Find(u.Host), Query: u.RawQuery}
	switch outcome := all.Match(u.Host, u.EscapedPath(), method, h, &m); outcome {
	case router.Found:
		return &c.Objects.Routes[m.Candidates()[0]]
	case router.NotFound:
	default:
		c.t.Errorf("%s: %v", request, outcome)
	}
	return nil
}

// wantRoute checks the name of a request's route, without its namespace; "" means 404.
func (c *cluster) wantRoute(want, request string, header ...string) {
	c.t.Helper()
	got := ""
	if r := c.route(request, header...); r != nil {
		_, got, _ = strings.Cut(r.Name, "/")
	}
	if got != want {
		c.t.Errorf("%s %q has the route %q, want %q", request, header, got, want)
	}
}

// secret returns a Secret with a certificate for a host, which is also its ca.crt.
func secret(name, host string) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{host}, NotAfter: time.Now().Add(time.Hour)}
	cert, _ := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	encode := func(kind string, der []byte) string {
		return base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return fmt.Sprintf("Secret %s: {data: {tls.crt: %s, ca.crt: %[2]s, tls.key: %s}}", name, encode("CERTIFICATE", cert), encode("PRIVATE KEY", key))
}
