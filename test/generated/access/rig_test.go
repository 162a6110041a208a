package access

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/issuer/providertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/generated/access/model"
)

// object is a mapping of JSON.
type object = map[string]any

func encode(v any) []byte { return must.JSON(v) }

// asObject returns the members that a value has in JSON.
func asObject(v any) object {
	o := object{}
	if err := json.Unmarshal(encode(v), &o); err != nil {
		panic(err)
	}
	return o
}

const (
	audience   = "https://api.example.test"
	operator   = "the-operator-of-this-test"
	loginHosts = ".login.invalid" // where callers log in, whatever routes a case has
	// openFiles is so low that a few idle ports would take the connections of others.
	openFiles = 1024
)

// plenty is a limit that no run reaches.
var plenty = object{"requests": 2_000_000_000, "per": "366d"}

var loginPaths = map[string]string{model.Shop: "/oauth2", model.Wiki: "/wiki-oauth2"}

// rig is one gateway with its neighbours and callers. It plays one case after the other.
type rig struct {
	t           *testing.T
	gateway     *testkit.Gateway
	provider    *providertest.Provider
	ownProvider *issuertest.Issuer // of globex
	cluster     *cluster           // nil: the gateway has only its file
	bind        string             // the address of the ports of Gateways
	base        object             // what all files have
	loads       int
	credentials map[string]http.Header // by caller
	plain       *http.Transport
	secure      *http.Transport
}

func startRig(t *testing.T, withCluster bool) *rig {
	g := &rig{t: t, provider: providertest.Start(t), credentials: map[string]http.Header{}}
	g.ownProvider = issuertest.Start(t, issuer.Options{})
	g.bind = fmt.Sprintf("127.78.%d.%d", rand.N(256), 1+rand.N(254))
	g.plain = &http.Transport{DisableCompression: true, ResponseHeaderTimeout: testkit.Timeout}
	g.secure = g.plain.Clone()
	g.secure.TLSClientConfig = &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
	g.secure.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, g.bind+address[strings.LastIndex(address, ":"):])
	}
	g.base = g.baseFile()
	if withCluster {
		g.cluster = startCluster(t)
		g.base["kubernetes"] = g.cluster.settings(g.bind)
	}
	limit := "--nofile=" + strconv.Itoa(openFiles)
	limited := testkit.Command{Path: "prlimit", Args: []string{limit, testkit.Sluice(t)}}
	g.gateway = testkit.StartGatewayWith(t, limited, g.render(model.File{SelfService: &model.SelfService{}}), nil)
	t.Cleanup(g.plain.CloseIdleConnections)
	t.Cleanup(g.secure.CloseIdleConnections)

	for tenant, tier := range model.Tiers {
		g.mustCall(http.MethodPatch, "/tenants/"+tenant, object{"tier": tier}, nil)
	}
	g.mustCall(http.MethodPost, "/tenants/"+model.Suspended+"/suspend", object{"reason": "test"}, nil)
	for name, tenant := range model.Domains {
		g.mustCall(http.MethodPost, "/domains", object{"name": name, "tenant": tenant}, nil)
	}
	for _, c := range callers {
		if c.MadeBy != "" {
			g.credentials[c.Name] = http.Header{"X-Api-Key": {g.selfMadeKey(c)}}
		} else {
			g.credentials[c.Name] = credentials[c.Credential](g, c)
		}
	}
	if withCluster {
		g.awaitPorts()
	}
	return g
}

func (g *rig) baseFile() object {
	upstream := func(handler http.HandlerFunc) object {
		return object{"upstreams": []string{"http://" + serve(g.t, handler).String()}}
	}
	upstreams := object{"authorizer": upstream(authorize)}
	for _, name := range services {
		upstreams[name] = upstream(service(name))
	}
	authorizers := object{}
	for name, settings := range authorizerSettings {
		entry := object{"service": "authorizer", "copy_headers": []string{"X-User"}}
		maps.Copy(entry, settings)
		authorizers[name] = entry
	}
	return object{
		"node":  object{"data_dir": "{{.Dir}}/data", "drain_delay": "0s"},
		"admin": object{"address": "{{.Admin}}", "token": operator},
		"listeners": []object{{
			"address": "{{.Listen}}", "trusted_proxies": []string{"127.0.0.0/8"},
			"trusted_headers": []string{"X-Forwarded-For", "X-Forwarded-Proto"},
		}},
		"tiers":       object{"standard": plenty, "gold": plenty},
		"limits":      object{"anonymous": plenty, "durable": false},
		"waf":         object{"mode": "off"},
		"logs":        object{"level": "error", "access": object{"file": "off"}},
		"services":    upstreams,
		"authorizers": authorizers,
	}
}

// render returns the text of a file. Its routes come first, so that warnings have their numbers.
func (g *rig) render(f model.File, tests ...object) string {
	var routes []object
	named := map[string][]string{}
	for _, route := range f.Routes {
		entry := asObject(route)
		delete(entry, "login")
		delete(entry, "beta")
		if route.Beta {
			entry["headers"] = object{"X-Beta": "1"}
		}
		routes = append(routes, deliberate(entry, route))
		named[route.Login] = append(named[route.Login], route.Name)
	}
	if f.SelfService != nil {
		named[f.SelfService.Login] = append(named[f.SelfService.Login], "self-service")
	}
	logins := map[string]object{}
	for name, path := range loginPaths {
		login := object{"name": name, "host": name + loginHosts, "path": "/*", "service": services[0]}
		routes = append(routes, withOptOuts(login))
		logins[name] = object{
			"issuer": g.provider.URL(), "client_id": providertest.ClientID, "client_secret": providertest.ClientSecret,
			"path": path, "routes": append(named[name], name), "idle_timeout": "30d", "max_age": "30d",
		}
	}
	logins[model.Wiki]["send_token"] = "none"
	if f.ShopEverywhere {
		delete(logins[model.Shop], "routes")
	}
	g.loads++ // makes each file a new one
	routes = append(routes, object{"host": "load.invalid", "path": "/", "respond": "load " + strconv.Itoa(g.loads)})

	file := maps.Clone(g.base)
	file["routes"] = routes
	file["auth"] = object{
		"api_keys": object{}, "logins": logins,
		"issuers": []object{
			{"issuer": g.provider.URL(), "audience": audience, "tier_claim": "tier"},
			{"issuer": g.ownProvider.URL(), "audience": audience, "tier_claim": "tier", "tenants": []string{"globex"}},
		},
	}
	if tests != nil {
		file["tests"] = tests
	}
	if f.CORS != nil {
		file["cors"] = f.CORS
	}
	if f.SelfService != nil {
		file["self_service"] = selfServiceSettings(f.SelfService)
	}
	return string(encode(file))
}

// problem is a warning or an error about a file.
type problem struct{ Path, Severity, Message, Hint string }

// load applies a file, and returns what the gateway says about it.
func (g *rig) load(f model.File, tests ...object) (problems []problem, applied bool) {
	return g.loadText(g.render(f, tests...))
}

func (g *rig) loadText(text string) (problems []problem, applied bool) {
	g.gateway.WriteConfig(g.t, text, nil)
	var reloaded struct{ Problems []problem }
	status, _ := g.call(http.MethodPost, "/config:reload", nil, &reloaded)
	return reloaded.Problems, status == http.StatusOK
}

// address returns where the Gateway of a namespace listens, or the listener of the file.
func (g *rig) address(gateway string, secure bool) string {
	if gateway == "" {
		return strings.TrimPrefix(g.gateway.URL, "http://")
	}
	return net.JoinHostPort(g.bind, g.cluster.podPort(gateway, portOf(secure)))
}

// awaitPorts waits until the ports of all Gateways are open.
func (g *rig) awaitPorts() {
	for _, namespace := range gatewayOwners {
		for _, secure := range []bool{false, true} {
			g.gateway.Eventually(testkit.Timeout, func() error {
				conn, err := net.Dial("tcp", g.address(namespace, secure))
				if err != nil {
					return err
				}
				return conn.Close()
			})
		}
	}
}

func (g *rig) newRequest(method, address string, body []byte) *http.Request {
	r, err := http.NewRequestWithContext(g.t.Context(), method, address, bytes.NewReader(body))
	if err != nil {
		g.t.Fatal(err)
	}
	return r
}

// call calls the admin API, and decodes its response into out unless that is nil.
func (g *rig) call(method, path string, in object, out any) (status int, body []byte) {
	if in != nil {
		body = encode(in)
	}
	r := g.newRequest(method, g.gateway.AdminURL+"/api/v1"+path, body)
	r.Header = http.Header{"Authorization": {"Bearer " + operator}, "Content-Type": {"application/json"}}
	response, body, err := exchange(g.plain, r)
	if err == nil && out != nil {
		err = json.Unmarshal(body, out)
	}
	if err != nil {
		g.t.Fatalf("%s %s: %v: %s", method, path, err, body)
	}
	return response.StatusCode, body
}

func (g *rig) mustCall(method, path string, in object, out any) {
	if status, body := g.call(method, path, in, out); status >= 300 {
		g.t.Fatalf("%s %s: %d: %s", method, path, status, cmp.Or(string(body), "no body"))
	}
}

// used returns how much of its quota a tenant has used.
func (g *rig) used(tenant string) int64 {
	var usage struct{ Items []struct{ Used int64 } }
	g.mustCall(http.MethodGet, "/tenants/"+tenant+"/usage", nil, &usage)
	return usage.Items[0].Used
}
