package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
	adminapi "sluice/node/admin/api"
	"sluice/node/admin/tenantapi"
	"sluice/tenant/store"
)

// policyFile is the file that export writes and apply reads: the policies by name, in the format of the
// API. It has no keys, because their texts are secrets.
type policyFile struct {
	Tiers         bodies `json:"tiers,omitempty" yaml:"tiers"`
	Tenants       bodies `json:"tenants,omitempty" yaml:"tenants"`
	AddressLists  bodies `json:"address_lists,omitempty" yaml:"address_lists"`
	SecurityRules bodies `json:"security_rules,omitempty" yaml:"security_rules"`
	AlertRules    bodies `json:"alert_rules,omitempty" yaml:"alert_rules"`

	empty    bool // the file has no kind at all, not even an empty one
	warnings conf.Problems
}

// bodies are the objects of one kind, by name.
type bodies = map[string]map[string]any

// policyKind is one kind of a policyFile.
type policyKind struct {
	collection, id string // the API's collection, and the member that has the name
	bodies         bodies
	body           reflect.Type
}

// groups returns the kinds in the order in which they are created: tiers before tenants. All that export and apply know
// of a kind follows from this table.
func (f *policyFile) groups() []policyKind {
	return []policyKind{
		kindOf[tenantapi.Tier]("tiers", "name", &f.Tiers),
		kindOf[store.Tenant]("tenants", "id", &f.Tenants),
		kindOf[store.AddressList]("address-lists", "name", &f.AddressLists),
		kindOf[store.SecurityRule]("security-rules", "name", &f.SecurityRules),
		kindOf[store.AlertRule]("alert-rules", "name", &f.AlertRules),
	}
}

func kindOf[T any](collection, id string, all *bodies) policyKind {
	if *all == nil {
		*all = bodies{}
	}
	return policyKind{collection: collection, id: id, bodies: *all, body: reflect.TypeFor[T]()}
}

// key returns the name of the kind in the file.
func (k policyKind) key() string { return strings.ReplaceAll(k.collection, "-", "_") }

// normalize writes the members of body as the API returns them, such as 24h as 1d. A
// body that cannot be decoded does not change, so that the API reports what is wrong.
func (k policyKind) normalize(body map[string]any) {
	v := reflect.New(k.body).Interface()
	dec := json.NewDecoder(bytes.NewReader(must.JSON(body)))
	dec.DisallowUnknownFields()
	if dec.Decode(v) != nil {
		return
	}
	if tier, isTier := v.(*tenantapi.Tier); isTier {
		tier.Separate()
		body["limits"], body["side_limits"] = nil, nil // a limit may have moved to a list that the body lacks
	}
	spelt := membersOf(v)
	for name := range body {
		if value, found := spelt[name]; found {
			body[name] = value
		} else { // the value is empty
			delete(body, name)
		}
	}
}

// readValues writes the times and networks of body as the API reads them.
func (k policyKind) readValues(body map[string]any) {
	pattern := "PUT /api/v1/" + k.collection + "/{" + k.id + "}"
	must.Do(json.Unmarshal(adminapi.Canonical(pattern, must.JSON(body)), &body))
}

// called returns an object's name for messages.
func (k policyKind) called(id string) string {
	return k.key() + "." + id
}

// strip removes the members that the API adds.
func (k policyKind) strip(body map[string]any) {
	for _, name := range []string{k.id, "revision", "source", "replaces_file", "updated_at", "updated_by"} {
		delete(body, name)
	}
	if list, ok := body["limits"].([]any); ok && len(list) > 0 { // a tier repeats its first limit beside the list
		first, _ := list[0].(map[string]any)
		maps.DeleteFunc(body, func(name string, value any) bool { return reflect.DeepEqual(first[name], value) })
	}
}

// policyFileType returns a struct type with the types of the values in a policy file.
func policyFileType() reflect.Type {
	var fields []reflect.StructField
	for _, kind := range new(policyFile).groups() {
		fields = append(fields, reflect.StructField{
			Name: kind.body.Name(),
			Type: reflect.MapOf(reflect.TypeFor[string](), kind.body),
			Tag:  reflect.StructTag(fmt.Sprintf("json:%q", kind.key())),
		})
	}
	return reflect.StructOf(fields)
}

// checkStructure returns an error unless the file has kinds of policies, with names, with members.
func checkStructure(path string, root *yaml.Node) error {
	var kinds []string
	for _, kind := range new(policyFile).groups() {
		kinds = append(kinds, kind.key())
	}
	var check func(n *yaml.Node, depth int) error
	check = func(n *yaml.Node, depth int) error {
		if n.Kind == yaml.AliasNode {
			n = n.Alias
		}
		if n.Kind != yaml.MappingNode {
			if n.ShortTag() == "!!null" {
				return nil
			}
			right := []string{"tenants: {acme: {tier: gold}}", "{acme: {tier: gold}}", "{tier: gold}"}[depth]
			return fmt.Errorf("%s:%d: these are not names with what belongs to them; write it as %s", path, n.Line,
				right)
		}
		for i := 0; i < len(n.Content); i += 2 {
			key, value := n.Content[i], n.Content[i+1]
			if depth == 0 && !slices.Contains(kinds, key.Value) {
				return fmt.Errorf("%s:%d: %q is not a kind of policy; %s", path, key.Line, key.Value,
					conf.DidYouMean(key.Value, "kinds", kinds))
			}
			if depth < 2 && key.ShortTag() != "!!merge" {
				if err := check(value, depth+1); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return check(root, 0)
}

func parsePolicies(path string, text []byte) (*policyFile, error) {
	root, problems := conf.ParseTree(path, text)
	if err := problems.Err(); err != nil {
		return nil, err
	}
	if err := checkStructure(path, root); err != nil {
		return nil, err
	}
	values, problems := conf.Plain(path, root, policyFileType())
	if err := problems.Err(); err != nil {
		return nil, err
	}
	// Convert the values to JSON and back, so that they compare with the API's responses.
	text, err := json.Marshal(values)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f := new(policyFile)
	if err := json.Unmarshal(text, f); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f.empty = reflect.DeepEqual(f, new(policyFile))
	f.warnings = problems
	for _, g := range f.groups() {
		for name, body := range g.bodies {
			if body == nil {
				body = map[string]any{}
				g.bodies[name] = body
			}
			written := maps.Clone(body)
			g.readValues(body)
			g.normalize(body)
			g.strip(body)
			if g.collection == "tenants" {
				markRemovals(body, written)
			}
		}
	}
	return f, nil
}
