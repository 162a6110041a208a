package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/internal/resources"
	"sluice/internal/yamlsize"
)

// oldKey is an API key of another gateway.
type oldKey struct {
	place        string // where the file has it
	tenant, name string
	text, hash   string
	settings     map[string]any // further members for the admin API
	problem      error          // why it must not be imported

	id      string // that the gateway gives it; "": it has not said so
	exists  bool   // the gateway has it already
	revoked bool   // it was revoked at the gateway, and stays so
}

// parseOldKeys returns the keys in a file, and the columns of a table that it has left out. algorithm is that of hashes
// that name none. ignored are columns that restrict nothing.
func parseOldKeys(data []byte, algorithm string, ignored []string) (keys []oldKey, leftOut []string, err error) {
	table := findKeyTable(data)
	if table == nil || table.line > 1 { // a line of YAML may look like a header
		keys, err = parseKeyExport(data, algorithm)
	}
	if table != nil && len(keys) == 0 {
		keys, leftOut, err = table.keys(ignored)
	}
	if err == nil && len(keys) == 0 {
		err = errors.New("no keys found: expected are consumers of Kong or APISIX, the keys of Tyk, " +
			"or CSV whose header names the columns tenant, name, and key or hash")
	}
	for i := range keys {
		if k := &keys[i]; k.hash != "" && algorithm != "" && !strings.Contains(k.hash, ":") {
			k.hash = algorithm + ":" + k.hash
		}
	}
	return keys, leftOut, err
}

// keyExport has the places in which Kong, APISIX and Tyk write keys.
type keyExport struct {
	Consumers []oldConsumer // Kong and APISIX

	KeyAuths []kongEntity `yaml:"keyauth_credentials"`
	ACLs     []kongEntity
	Plugins  []kongEntity
	Data     []kongEntity // a page of Kong's admin API
	Next     string

	List []struct { // APISIX's admin API
		Key   string
		Value oldConsumer
	}

	Keys []string // Tyk
}

type oldConsumer struct {
	ID, Username string
	CustomID     string       `yaml:"custom_id"`
	KeyAuths     []kongEntity `yaml:"keyauth_credentials"`
	ACLs         []kongEntity
	Plugins      consumerPlugins
	Credentials  []struct { // APISIX's declarative command line
		Type   string
		Config struct{ Key string }
	}
}

// kongEntity is a key, a group or a plugin.
type kongEntity struct {
	Key, Group, Name string
	TTL              int64
	Consumer         kongReference
}

// kongReference names a consumer, by a text or by a mapping.
type kongReference string

func (r *kongReference) UnmarshalYAML(n *yaml.Node) error {
	c := struct{ ID, Username string }{ID: n.Value}
	if n.Kind == yaml.MappingNode {
		if err := n.Decode(&c); err != nil {
			return err
		}
	}
	*r = kongReference(cmp.Or(c.Username, c.ID))
	return nil
}

// consumerPlugins are plugins by name. Kong has a list of them, and APISIX a mapping.
type consumerPlugins map[string]struct{ Key yaml.Node }

func (p *consumerPlugins) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.SequenceNode {
		return n.Decode((*map[string]struct{ Key yaml.Node })(p))
	}
	var list []kongEntity
	err := n.Decode(&list)
	*p = consumerPlugins{}
	for _, plugin := range list {
		(*p)[plugin.Name] = struct{ Key yaml.Node }{}
	}
	return err
}

// keyOwner is a consumer with all that the file says about it, wherever it stands.
type keyOwner struct {
	name            string
	keys            []kongEntity
	groups, plugins []string
}

func parseKeyExport(data []byte, algorithm string) (keys []oldKey, err error) {
	if most := resources.Share(256, maxKeyFile); int64(yamlsize.Nodes(data)) > most {
		return nil, fmt.Errorf("the file has more than %d values: split it", most/2)
	}
	var file keyExport
	if err := yaml.Unmarshal(data, &file); err != nil {
		if _, otherShape := errors.AsType[*yaml.TypeError](err); otherShape {
			return nil, nil // its text would quote keys
		}
		return nil, err
	}
	switch {
	case file.Next != "":
		return nil, errors.New("this is only one page of Kong's keys: use deck gateway dump, or ask with a larger size")
	case len(file.Keys) > 0 && algorithm == "":
		return nil, errors.New("the list does not say whether it has keys or hashes: add --hash with Tyk's " +
			"hash_key_function (murmur32 if that is not set), or --hash none without hash_keys")
	}
	for i, entry := range file.Keys {
		k := oldKey{place: fmt.Sprintf("keys[%d]", i), hash: entry}
		if algorithm == "none" {
			k = oldKey{place: k.place, text: entry}
		}
		keys = append(keys, k)
	}
	for _, owner := range file.owners() {
		keys = append(keys, owner.oldKeys()...)
	}
	return keys, nil
}

// owners returns the consumers of the file, in its order.
func (e *keyExport) owners() (all []*keyOwner) {
	known := map[string]*keyOwner{}
	owner := func(name string) *keyOwner {
		if known[name] == nil {
			known[name] = &keyOwner{name: name}
			all = append(all, known[name])
		}
		return known[name]
	}
	for _, item := range e.List {
		item.Value.ID = strings.TrimPrefix(item.Key, "/apisix/consumers/")
		e.Consumers = append(e.Consumers, item.Value)
	}
	for _, c := range e.Consumers {
		id, _, _ := strings.Cut(c.ID, "/credentials/") // APISIX lists those like consumers
		o := owner(cmp.Or(c.Username, c.CustomID, id))
		if id != "" && known[id] == nil {
			known[id] = o
		}
		o.add(&c)
	}
	for _, k := range slices.Concat(e.KeyAuths, e.Data) {
		o := owner(string(k.Consumer))
		o.keys = append(o.keys, k)
	}
	for _, acl := range e.ACLs {
		o := owner(string(acl.Consumer))
		o.groups = append(o.groups, acl.Group)
	}
	for _, p := range e.Plugins {
		if p.Consumer != "" {
			o := owner(string(p.Consumer))
			o.plugins = append(o.plugins, p.Name)
		}
	}
	return all
}

func (o *keyOwner) add(c *oldConsumer) {
	o.keys = append(o.keys, c.KeyAuths...)
	if p, ok := c.Plugins["key-auth"]; ok {
		o.keys = append(o.keys, kongEntity{Key: p.Key.Value})
	}
	for _, credential := range c.Credentials {
		if credential.Type == "key-auth" {
			o.keys = append(o.keys, kongEntity{Key: credential.Config.Key})
		}
	}
	for _, acl := range c.ACLs {
		o.groups = append(o.groups, acl.Group)
	}
	o.plugins = append(o.plugins, slices.Sorted(maps.Keys(c.Plugins))...)
}

// harmlessPlugin matches the plugins of a consumer without which its key opens nothing more.
var harmlessPlugin = regexp.MustCompile(`-auth$|^limit-|rate-?limiting|-transformer|-rewrite$|-log(ger)?$`)

func (o *keyOwner) oldKeys() (keys []oldKey) {
	for _, entity := range o.keys {
		k := oldKey{place: "consumer " + orDash(o.name), tenant: o.name, text: entity.Key, settings: map[string]any{}}
		if entity.TTL > 0 {
			k.settings["for"] = fmt.Sprintf("%ds", entity.TTL)
		}
		if len(o.groups) > 0 {
			k.settings["permissions"] = o.groups
		}
		if i := slices.IndexFunc(o.plugins, func(p string) bool { return !harmlessPlugin.MatchString(p) }); i >= 0 {
			k.problem = fmt.Errorf("its plugin %s may restrict the key: import it from CSV, "+
				"with its addresses and routes", o.plugins[i])
		}
		keys = append(keys, k)
	}
	return keys
}
