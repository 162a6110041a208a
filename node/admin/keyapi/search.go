package keyapi

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// searchBody has a text that may be a secret. No response, error or log repeats it.
type searchBody struct {
	Text  string `json:"q"`
	Exact bool   `json:"exact"`
}

// hintRunes is how much of the text the database gets to narrow a search by name. It may log its queries.
const hintRunes = 6

// search responds with the key whose secret is in the body, or else like [Group.List].
func (g *Group) search(c *api.Call, body searchBody) error {
	text := strings.TrimSpace(body.Text)
	if body.Exact {
		return g.searchInMemory(c, text)
	}
	for _, id := range g.possibleIDs(text) {
		_, err := c.Get(store.KindKey, id)
		if err == nil {
			return g.list(c, id, id)
		}
		if !api.HasStatus(err, http.StatusNotFound) {
			return err
		}
	}
	runes := []rune(text)
	return g.list(c, text, string(runes[:min(len(runes), hintRunes)]))
}

// searchInMemory responds with the key that has this secret or id. Every search of the admin UI waits for it, so it
// leaves out what needs the database: the key's state and last use.
func (g *Group) searchInMemory(c *api.Call, text string) error {
	ids := g.possibleIDs(text)
	if keyID.MatchString(text) {
		ids = append(ids, text)
	}
	tenant := c.Query("tenant")
	for _, id := range ids {
		o, err := g.Store.LastKnown(c.R.Context(), store.KindKey, id)
		if errors.Is(err, store.ErrAbsent) {
			continue
		}
		if err != nil {
			return api.StoreError(store.KindKey, o, "", err)
		}
		k, err := keyOf(o)
		if err != nil {
			return err
		}
		if tenant == "" || k.Tenant == tenant {
			return c.OK(api.List[Key]{Items: []Key{k}})
		}
	}
	return c.OK(api.List[Key]{Items: []Key{}})
}

var (
	keyID = regexp.MustCompile(`^[0-9A-Za-z]{12}$`)
	// wrappedKey captures a key without what people copy with it: quotes, a header's name, and Bearer.
	wrappedKey = regexp.MustCompile(`(?is)^["'\x60]*(?:[\w-]+["']?:\s+)?["']?(?:bearer\s+)?["']?(.*?)["'\x60,;\s]*$`)
	// leadingName matches what is in front of the value in API_KEY=value and apikey:value.
	leadingName = regexp.MustCompile(`^[^:=]*[:=]\s*`)
	// begunKey captures the prefix and the id of a key of sluice's format, whatever follows them.
	begunKey = regexp.MustCompile(`([0-9A-Za-z]+)_live_([0-9A-Za-z]{12})`)
)

// possibleIDs returns the ids under which a key with this secret may be stored.
func (g *Group) possibleIDs(text string) (ids []string) {
	prefix, _ := g.Prefix() // keys stay stored while the gateway accepts none
	bare := wrappedKey.ReplaceAllString(text, "$1")
	value := leadingName.ReplaceAllString(text, "")
	value = wrappedKey.ReplaceAllString(value, "$1")
	for _, secret := range slices.Compact([]string{text, bare, value}) { // an imported key may have quotes, : and =
		ids = append(ids, auth.PossibleKeyIDs(prefix, secret)...)
	}
	if begun := begunKey.FindStringSubmatch(text); begun != nil && begun[1] == prefix {
		ids = append(ids, begun[2])
	}
	return ids
}
