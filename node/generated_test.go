package node

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/node/configtest"
	"sluice/node/upgrade"
	"sluice/tenant/store"
)

const generatedBase = `
auth: {api_keys: {}, issuers: [{issuer: "http://127.0.0.1:1/", audience: a, tenant_claim: org_id}]}
waf: {mode: "off"}
tiers: {a: {requests: 10}, b: {limits: [{name: a, requests: 5}, {name: b, budget: 5, unit: a, per: month}]}}
limits: {default_tier: a}
authorizers: {a: {service: a}}
services: {a: {upstreams: [{url: "http://127.0.0.1:1"}]}, b: {upstreams: [{url: "http://127.0.0.1:2"}]}}
tests: [{request: GET /a/x/y, as: {tenant: a}, expect: {service: a}}]
routes:
  - {name: a, path: "/a/{a}/*", service: a, limit: {requests: 3}}
  - {name: b, path: /b, service: b, cost: {from: "header:a", unit: a}}
`

// A node that has not started gets valid files, each with one setting more than the one before, and between them
// policies. Both are made from their types, so new settings take part. No step may meet a bug.
func TestValidFilesAndPoliciesMeetNoBug(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	for seed := range long.Seeds(t, long.Plan{Count: 1, Share: 0.4}) {
		playEdits(t, seed)
	}
}

func playEdits(t *testing.T, seed uint64) {
	edits := long.Size(500, 2000)
	var bugs strings.Builder // package step logs them
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&bugs, &slog.HandlerOptions{Level: slog.LevelError})))
	dir := t.TempDir()
	load := func(text []byte) *conf.Document {
		doc, _ := conf.LoadText(filepath.Join(dir, "sluice.yaml"), text, func(string) (string, bool) { return "", false })
		return doc
	}
	inForce, problems := conf.LoadText(filepath.Join(dir, "sluice.yaml"), fmt.Appendf(nil, "%snode: {data_dir: %q}", generatedBase, dir), nil)
	must.Do(problems.Err())
	a := must.Get(newApp(inForce, slog.New(slog.DiscardHandler), new(slog.LevelVar), Options{Chain: &upgrade.Chain{}}))
	defer a.policies.Store.Close()
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	must.Do(json.Unmarshal(conf.Schema(), &g.schema))

	var file, last []byte
	var objects []store.Object
	defer func() {
		if cause := recover(); cause != nil || bugs.Len() > 0 {
			t.Errorf("with the file\n%s\nand the policies %s:\n%v\n%s", last, must.JSON(objects), cause, &bugs)
			panic(cause)
		}
	}()
	applied, settings := 0, map[string]bool{}
	for i := 0; i < edits && bugs.Len() == 0; i++ {
		if i%200 == 0 {
			file = []byte(generatedBase)
		}
		var tree any
		must.Do(yaml.Unmarshal(file, &tree))
		g.path = ""
		last = must.Get(yaml.Marshal(g.edit(tree, g.schema)))
		doc := load(last)
		if doc == nil {
			continue
		}
		conf.Changes(inForce, doc)
		compiled, _ := a.gateway.Compile(doc)
		if compiled == nil {
			continue
		}
		configtest.New(compiled).Run(nil)
		a.gateway.Apply(compiled)
		a.alerts.apply(doc)
		file, inForce = last, doc
		settings[g.path] = true
		applied++

		objects = []store.Object{g.policy(), g.policy(), g.policy(), g.policy()}
		all := g.IntN(20) == 0
		a.gateway.UsePolicies(objects, all)
		a.alerts.useObjects(objects, all)
		a.notices.Follow(objects, all)
		a.certs.ACME.UseObjects(objects, all)
		for _, tenant := range generatedNames { // a tenant's limits are compiled when they are first needed
			a.gateway.Buckets(tenant, oneOf(g, generatedNames...))
		}
	}
	t.Logf("seed %d: %d valid files with %d different settings, and %d policies", seed, applied, len(settings), 4*applied)
	if applied < edits/5 {
		t.Errorf("only %d of %d files were valid", applied, edits)
	}
}

type schema = map[string]any

type generator struct {
	*rand.Rand
	schema schema
	path   string // of the last edit
}

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

var (
	generatedNames   = []string{"a", "b", "c"}
	generatedNumbers = []int64{0, 1, 1, 2, 3, 31, 100, 404, 1000, 65535, math.MaxInt32, 1 << 53, math.MaxInt64, -1}
	generatedUnits   = strings.Fields(`0s 1ns 1ms 1s 90s 1h 24h 31d 36500d day week month 0B 1B 1KiB 1MiB 4GiB 8000000GiB
		0% 0.001% 50% 100% 1/s 1/h 999999999/s 0.000001 1e15 0.0.0.0/0 ::/0 127.0.0.1 127.0.0.0/8`)
	generatedTexts = append(strings.Fields(`a a a b b c / /* /a /a/* /{a} /{a}/{b}/* /%2f * *.localhost localhost X-A GET 5xx 404
		http://127.0.0.1:1 https://127.0.0.1:1/a?b 127.0.0.1:1 {tenant} {path.a} {claim.a} header:a json:a usage bytes a.b ^(a|b)*$ () true
		UTC Pacific/Apia text/* deny allow block detect off fixed sliding ä 💥 .`), "", "a b", "> 0 for 1m", strings.Repeat("a", 300))
)

// edit returns a value of a schema. It differs from old, which may be nil, in one setting and those that this needs.
func (g *generator) edit(old any, s schema) any {
	if ref, ok := s["$ref"].(string); ok {
		return g.edit(old, g.schema["$defs"].(schema)[strings.TrimPrefix(ref, "#/$defs/")].(schema))
	}
	if forms, ok := s["anyOf"].([]any); ok {
		forms = slices.DeleteFunc(slices.Clone(forms), func(f any) bool { return f.(schema)["$ref"] == "#/$defs/Variable" })
		if _, isSection := old.(schema); isSection {
			return g.edit(old, forms[len(forms)-1].(schema))
		}
		return g.edit(old, oneOf(g, forms...).(schema))
	}
	switch {
	case s["enum"] != nil:
		return oneOf(g, s["enum"].([]any)...)
	case s["pattern"] != nil:
		pattern := regexp.MustCompile(s["pattern"].(string))
		return oneOf(g, append(slices.DeleteFunc(slices.Clone(generatedUnits), func(u string) bool { return !pattern.MatchString(u) }), "1")...)
	case s["type"] == "object":
		return g.editMapping(old, s)
	case s["type"] == "array":
		list, _ := old.([]any)
		if len(list) == 0 || g.IntN(6) == 0 {
			return append(list, g.edit(nil, s["items"].(schema)))
		}
		at := g.IntN(len(list))
		list[at] = g.edit(list[at], s["items"].(schema))
		return list
	case s["type"] == "boolean":
		return g.IntN(2) == 0
	case s["type"] == "integer", s["type"] == "number", s["const"] != nil:
		limit, _ := oneOf(g, s["minimum"], s["maximum"]).(float64)
		return oneOf(g, int64(limit), oneOf(g, generatedNumbers...))
	}
	return oneOf(g, generatedTexts...)
}

func (g *generator) editMapping(old any, s schema) any {
	m, _ := old.(schema)
	if m == nil {
		m = schema{}
	}
	properties, isSection := s["properties"].(schema)
	if !isSection {
		name := oneOf(g, "a", "a", "b", oneOf(g, generatedTexts...))
		m[name] = g.edit(m[name], s["additionalProperties"].(schema))
		return m
	}
	path := g.path
	required, _ := s["required"].([]any)
	for _, key := range required {
		if key := key.(string); m[key] == nil {
			m[key] = g.edit(nil, properties[key].(schema))
		}
	}
	key := oneOf(g, slices.Sorted(maps.Keys(properties))...)
	if path == "" { // most settings that are compiled are in these sections, and no other file may be read
		key = oneOf(g, "routes", "routes", "routes", "services", "tiers", strings.Replace(key, "include", "auth", 1))
	}
	g.path = path + "." + key
	m[key] = g.edit(m[key], properties[key].(schema))
	return m
}

var policyTypes = map[string]any{
	store.KindTenant: store.Tenant{}, store.KindTier: store.Tier{}, store.KindKey: store.Key{},
	store.KindAccount: store.Account{}, store.KindAddressList: store.AddressList{}, store.KindDomain: store.Domain{},
	store.KindSecurityRule: store.SecurityRule{}, store.KindAlertRule: store.AlertRule{},
}

// policy returns an object with values that its type allows, whether or not the admin API of this version does.
func (g *generator) policy() store.Object {
	o := store.Object{ID: oneOf(g, generatedNames...), Revision: g.Int64(), UpdatedMS: g.time().UnixMilli()}
	o.Kind = oneOf(g, slices.Sorted(maps.Keys(policyTypes))...)
	if g.IntN(10) > 0 {
		body := reflect.New(reflect.TypeOf(policyTypes[o.Kind]))
		g.fill(body.Elem())
		o.Body = must.JSON(body.Interface())
	}
	return o
}

func (g *generator) time() time.Time {
	return oneOf(g, time.Unix(0, 0), time.Now(), time.Now().Add(time.Hour), time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC))
}

func (g *generator) fill(v reflect.Value) {
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = g.time()
		return
	case *netip.Prefix:
		*p = oneOf(g, netip.Prefix{}, netip.MustParsePrefix("::/0"), netip.MustParsePrefix("::ffff:127.0.0.1/100"), netip.MustParsePrefix("127.0.0.1/8"))
		return
	case *[]byte:
		*p = make([]byte, oneOf(g, 1, 32, 32, 32))
		return
	case interface{ UnmarshalText([]byte) error }:
		for try := 0; try < 50 && p.UnmarshalText([]byte(oneOf(g, generatedUnits...))) != nil; try++ {
		}
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			isNeeded := field.Anonymous || slices.Contains([]string{"Hash", "Tenant", "Requests", "Limit"}, field.Name)
			if field.IsExported() && (g.IntN(4) == 0 || (isNeeded && g.IntN(8) > 0)) {
				g.fill(value)
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), g.IntN(3), 2))
		for i := range v.Len() {
			g.fill(v.Index(i))
		}
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		g.fill(key)
		g.fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString(oneOf(g, oneOf(g, generatedNames...), oneOf(g, generatedTexts...)))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(oneOf(g, generatedNumbers...))
	case reflect.Float64:
		v.SetFloat(oneOf(g, 0.000001, 1, 5, 1e15, 1e300, -1))
	}
}
