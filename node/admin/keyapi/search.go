package keyapi

import (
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
	ids := g.possibleIDs(text)
	if body.Exact && keyID.MatchString(text) {
		ids = append(ids, text)
	}
	for _, id := range ids {
		_, err := c.Get(store.KindKey, id)
		if err == nil {
			return g.list(c, id, id)
		}
		if !api.HasStatus(err, http.StatusNotFound) {
			return err
		}
	}
	if body.Exact {
		return c.OK(api.List[Key]{Items: []Key{}})
	}
	runes := []rune(text)
	return g.list(c, text, string(runes[:min(len(runes), hintRunes)]))
}

var (
	keyID = regexp.MustCompile(`^[0-9A-Za-z]{12}$`)
	// wrappedKey captures a key without what people copy with it: quotes, a header's name, and Bearer.
	wrappedKey = regexp.MustCompile(`(?is)^["'\x60]*(?:[\w-]+["']?:\s+)?["']?(?:bearer\s+)?["']?(.*?)["'\x60,;\s]*$`)
)

// possibleIDs returns the ids under which a key with this secret may be stored.
func (g *Group) possibleIDs(text string) (ids []string) {
	prefix, _ := g.Prefix() // keys stay stored while the gateway accepts none
	bare := wrappedKey.ReplaceAllString(text, "$1")
	for _, secret := range slices.Compact([]string{text, bare}) { // an imported key may itself have quotes
		ids = append(ids, auth.PossibleKeyIDs(prefix, secret)...)
	}
	return ids
}
