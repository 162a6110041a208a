package admin

import (
	"errors"
	"net/http"

	"sluice/auth"
	"sluice/store"
)

// newKeyBody has the properties of a new key and, for one that another gateway has made, its text or its hash.
type newKeyBody struct {
	keyBody
	Text *string `json:"key,omitempty"`
	Hash *string `json:"hash,omitempty"`
}

// KeyExists begins the response to the import of a key that the gateway has. The id of the key follows.
const KeyExists = "This key exists already, with the id "

// importKey stores k with the text or the hash in body.
func (c *call) importKey(k *store.Key, prefix string, body *newKeyBody) error {
	var (
		id      string
		hash    auth.KeyHash
		err     error
		pointer = "#/hash"
	)
	switch {
	case body.Text == nil:
		id, hash, err = auth.ImportHash(*body.Hash)
	case body.Hash == nil:
		pointer = "#/key"
		id, hash, err = auth.ImportKey(prefix, *body.Text)
	default:
		err = errors.New("give either key or hash")
	}
	if err != nil {
		return badMember(pointer, asSentence(err))
	}
	k.Hash = hash[:]
	err = c.addKey(id, "", k)
	if hasStatus(err, http.StatusPreconditionFailed) {
		return conflict(KeyExists + id + ".")
	}
	return err
}
