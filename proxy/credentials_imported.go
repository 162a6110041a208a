package proxy

import (
	"net/http"
	"strings"

	"sluice/auth"
	"sluice/wire/header"
)

// isImportedKey reports whether a credential that has not the form of an API key is one that was imported. What may be
// a token of an issuer is not looked up.
func (s *snapshot) isImportedKey(text string) bool {
	return s.acceptsImportedKeys() && (len(s.doc.Auth.Issuers) == 0 || !auth.LooksLikeToken(text)) &&
		s.overrides.keys.IsImported(text)
}

func (s *snapshot) acceptsImportedKeys() bool {
	return s.keyPrefix != "" && s.overrides.keys.HasImported()
}

// importedKeyIn returns the imported key in Authorization, after Bearer or alone as Tyk takes it, or "".
func (s *snapshot) importedKeyIn(h http.Header) string {
	if !s.acceptsImportedKeys() {
		return ""
	}
	text, bearer, _ := auth.BearerToken(h) // with an error there is no text
	if !bearer {
		text = header.Single(h["Authorization"])
	}
	if strings.Contains(text, " ") || !s.isImportedKey(text) {
		return ""
	}
	return text
}

// stripImportedKeys removes imported keys from the two fields in which they count.
func (req *request) stripImportedKeys() {
	snap, h := req.snapshot, req.r.Header
	if !snap.acceptsImportedKeys() || snap.overrides.keys.Len() == 0 { // before they are loaded, none is known
		return
	}
	if snap.importedKeyIn(h) != "" {
		req.stripKey("Authorization", snap.keyPrefix)
	}
	if len(h[snap.keyHeader]) > 0 {
		req.stripKey(snap.keyHeader, snap.keyPrefix)
	}
}
