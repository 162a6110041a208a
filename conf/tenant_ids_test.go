package conf

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// withoutTenantID has the settings that mention tenants and that TenantIDs leaves out, with the reason.
var withoutTenantID = map[string]string{
	"Ban.Target":        "tenantref.IDsIn parses it",
	"Route.Allow":       "proxy.Gateway.TenantsInRules has its tenants",
	"TestCaller.Tenant": "the caller of a test is made up, and the examples call it acme",
	"TestCaller.Claims": "as TestCaller.Tenant",
}

// notATenant has the settings that mention tenants, and whose value is something else.
var notATenant = strings.Fields(`ACME.Addresses ACME.Domains ACME.Target ACMEDNS.Delegation Authorizer.CopyHeaders
	Issuer.Issuer Issuer.TenantClaim Kubernetes.ChargeDomains Limits.DefaultTier Login.Audience Login.TenantClaim
	MCPRule.Tiers MailOAuth.TokenURL Route.Tiers RouteLimit.Tiers SelfService.Require SelfServiceDomains.Reserved
	Service.HashOn TenantHeader.Name TestCaller.Tier TierLimit.Name`)

// tenantWithin has the settings in which a tenant is a part of the text, with an example.
var tenantWithin = map[string]string{"Alerts.Rules": "error_rate of tenant acme > 5%"}

// A name in place of an id selects nobody, and a reload rejects that only for the settings that TenantIDs knows.
func TestTenantIDsHasEverySettingThatTakesATenant(t *testing.T) {
	exempt := slices.Concat(notATenant, slices.Collect(maps.Keys(withoutTenantID)))
	seen := map[string]bool{}
	for _, steps := range textSettings(reflect.TypeFor[Document](), nil) {
		f := steps[len(steps)-1]
		name := f.owner + "." + f.name
		mentionsTenants := strings.Contains(strings.ToLower(f.key+fieldComments()[name]), "tenant")
		if !mentionsTenants && tenantWithin[name] == "" {
			continue
		}
		seen[name] = true
		if slices.Contains(exempt, name) {
			continue
		}
		var doc Document
		path := plantText(reflect.ValueOf(&doc).Elem(), "", steps, cmp.Or(tenantWithin[name], "acme"))
		got := doc.TenantIDs()
		if !slices.Contains(got, TenantID{path, "acme"}) {
			t.Errorf("with acme in %s, TenantIDs returns %v: add the setting there, or %s to notATenant", path, got, name)
		}
	}
	for _, name := range slices.Concat(exempt, slices.Collect(maps.Keys(tenantWithin))) {
		if !seen[name] {
			t.Errorf("%s is no setting that mentions tenants", name)
		}
	}
}

// textSettings returns the settings below a section that take any text, as a value or as the key of a table. Each comes
// as the fields that lead to it.
func textSettings(section reflect.Type, above []field) (all [][]field) {
	for _, f := range fieldsOf(section) {
		steps := append(slices.Clip(above), f)
		takesText := innermost(f.typ).Kind() == reflect.String || f.typ.Kind() == reflect.Map
		if takesText && f.enum == nil {
			all = append(all, steps)
		}
		all = append(all, textSettings(innermost(f.typ), steps)...)
	}
	return all
}

// plantText sets the setting to which the steps lead from v, and returns its path. Each list on the way gets one
// element, and each table the key acme.
func plantText(v reflect.Value, path string, steps []field, text string) string {
	switch {
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return plantText(v.Elem(), path, steps, text)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		return plantText(v.Index(0), path+"[0]", steps, text)
	case v.Kind() == reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		path = plantText(element, path+".acme", steps, text)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("acme"), element)
	case len(steps) > 0:
		return plantText(v.FieldByIndex(steps[0].index), keyPath(path, steps[0].key), steps[1:], text)
	case v.Kind() == reflect.String:
		v.SetString(text)
	}
	return path
}
