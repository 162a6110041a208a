package auth

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"strings"
)

// Credential is what authenticates the sender of a request.
type Credential struct {
	Text string // "": none
	Key  bool   // an API key, not a token
}

// FindCredential returns the only credential in a request's header. It is a bearer token, or an API key in the
// header for keys or in Authorization with any scheme. prefix is "" when no keys are accepted. tokens says
// whether tokens of any issuer are accepted.
//
// When a key is in its own header, Authorization belongs to the service. But FindCredential refuses the request
// if Authorization has another key or a possible token of a configured issuer. No rule says which of the two
// would count, and the gateway forwards only verified tokens.
func FindCredential(h http.Header, header, prefix string, tokens bool) (Credential, error) {
	token, bearer, err := BearerToken(h)
	c := Credential{Text: token}
	if err != nil || prefix == "" {
		return c, err
	}
	if bearer {
		c.Key = len(token) > len(prefix) && token[len(prefix)] == '_' && strings.HasPrefix(token, prefix)
	} else if key := keyOfAuthorization(h, prefix); key != "" {
		c = Credential{key, true}
	}
	values := h[header]
	if len(values) == 0 {
		return c, nil
	}
	key := strings.Trim(values[0], " ")
	otherKey := c.Key && c.Text != key
	possibleToken := !c.Key && tokens && strings.Count(c.Text, ".") == 2
	if len(values) > 1 || otherKey || possibleToken {
		return Credential{}, invalidRequest(ReasonManyCredentials, "More than one credential")
	}
	return Credential{key, true}, nil
}

// keyOfAuthorization returns the API key in an Authorization field with another scheme than Bearer, or "". The
// key may be the user or the password of Basic, which is how curl -u sends it, or follow any other word or
// none.
func keyOfAuthorization(h http.Header, prefix string) string {
	values := h["Authorization"]
	if len(values) != 1 {
		return ""
	}
	value := values[0]
	if at := findKey(value, prefix); at >= 0 {
		return value[at:]
	}
	key, _, _ := strings.Cut(keyOfBasic(value, prefix), ":")
	return key
}

// maxBasic bounds the length of Basic credentials that are searched, in bytes.
const maxBasic = 512

// keyOfBasic returns the user:password of Basic credentials (RFC 7617) from the start of a key on, or "". It
// allocates only when there is a key.
func keyOfBasic(value, prefix string) string {
	const scheme = "basic "
	if len(value) < len(scheme) || len(value) > maxBasic || !strings.EqualFold(value[:len(scheme)], scheme) {
		return ""
	}
	var text, pair [maxBasic]byte
	n := copy(text[:], strings.TrimRight(strings.Trim(value[len(scheme):], " "), "="))
	n, err := base64.RawStdEncoding.Decode(pair[:], text[:n])
	if err != nil || !bytes.Contains(pair[:n], []byte(keyEnvironment)) {
		return "" // text that is not Base64 has no key
	}
	plain := string(pair[:n])
	if at := findKey(plain, prefix); at >= 0 {
		return plain[at:]
	}
	return ""
}

// ContainsKey reports whether text contains an API key with this prefix, even a mistyped one. It also decodes
// Basic credentials. The public id of a key alone does not count.
func ContainsKey(text, prefix string) bool {
	return findKey(text, prefix) >= 0 || keyOfBasic(text, prefix) != ""
}

// WithoutSecrets returns text with each API key cut to its public beginning: the prefix and the id.
func WithoutSecrets(text, prefix string) string {
	var public strings.Builder
	for at := findKey(text, prefix); at >= 0; at = findKey(text, prefix) {
		end := at + len(prefix) + len(keyEnvironment) + keyIDLen
		public.WriteString(text[:end])
		text = strings.TrimLeft(text[end:], keyAlphabet)
	}
	if public.Len() == 0 {
		return text
	}
	return public.String() + text
}

// findKey returns the position of a key in text, or -1.
func findKey(text, prefix string) int {
	if len(text) <= len(prefix)+len(keyEnvironment)+keyIDLen {
		return -1
	}
	for from := 0; ; {
		i := strings.Index(text[from:], keyEnvironment)
		if i < 0 {
			return -1
		}
		i += from
		from = i + len(keyEnvironment)
		n := 0
		for from+n < len(text) && inKeyAlphabet(text[from+n]) {
			n++
		}
		if n > keyIDLen && strings.HasSuffix(text[:i], prefix) {
			return i - len(prefix)
		}
	}
}
