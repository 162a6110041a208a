package cli

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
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
}

// tableHead matches the first line of a table of keys.
var tableHead = regexp.MustCompile(`(?i)^\s*("?[\w ]+"?[,;\t])* *"?(key|hash)"? *([,;\t]|\r|\n|$)`)

// parseOldKeys returns the keys in a file. algorithm is that of hashes that name none.
func parseOldKeys(data []byte, algorithm string) (keys []oldKey, err error) {
	if tableHead.Match(data) {
		keys, err = parseKeyTable(data)
	} else {
		keys, err = parseKeyExport(data, algorithm)
	}
	if err == nil && len(keys) == 0 {
		err = errors.New("no keys found: expected are consumers of Kong or APISIX, the keys of Tyk, " +
			"or CSV whose first line names the columns tenant, name, and key or hash")
	}
	for i := range keys {
		if k := &keys[i]; k.hash != "" && algorithm != "" && !strings.Contains(k.hash, ":") {
			k.hash = algorithm + ":" + k.hash
		}
	}
	return keys, err
}

var keyColumns = []string{"tenant", "name", "key", "hash", "expires", "notes", "permissions", "routes", "addresses"}

// parseKeyTable reads CSV with commas, semicolons or tabs. A column that it does not know is an error, because it may
// restrict the keys.
func parseKeyTable(data []byte) (keys []oldKey, err error) {
	r := csv.NewReader(bytes.NewReader(data))
	head, _, _ := bytes.Cut(bytes.TrimSpace(data), []byte("\n"))
	if i := bytes.IndexAny(head, ",;\t"); i >= 0 {
		r.Comma = rune(head[i])
	}
	columns, err := r.Read()
	if err != nil {
		return nil, err
	}
	for i, name := range columns {
		columns[i] = strings.ToLower(strings.TrimSpace(name))
		if !slices.Contains(keyColumns, columns[i]) || slices.Contains(columns[:i], columns[i]) {
			return nil, fmt.Errorf("the column %q is unknown or repeated; there are %s",
				name, strings.Join(keyColumns, ", "))
		}
	}
	for {
		row, err := r.Read()
		if errors.Is(err, io.EOF) {
			return keys, nil
		}
		if err != nil {
			return nil, err
		}
		if strings.TrimSpace(strings.Join(row, "")) != "" { // spreadsheets end with empty rows
			line, _ := r.FieldPos(0)
			keys = append(keys, keyOfRow(line, columns, row))
		}
	}
}

func keyOfRow(line int, columns, row []string) oldKey {
	k := oldKey{place: fmt.Sprintf("line %d", line), settings: map[string]any{}}
	own := map[string]*string{"tenant": &k.tenant, "name": &k.name, "key": &k.text, "hash": &k.hash}
	for i, column := range columns {
		switch value := strings.TrimSpace(row[i]); {
		case value == "":
		case own[column] != nil:
			*own[column] = value
		case column == "expires" || column == "notes":
			k.settings[column] = value
		case column == "addresses":
			k.settings[column], k.problem = parseNetworks(strings.Fields(value))
		default:
			k.settings[column] = strings.Fields(value)
		}
	}
	return k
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
