package mcp

import (
	"encoding/base64"
	"encoding/binary"
	"strings"

	"sluice/proxy/caller"
)

// session is a session of the server. Its client has it as a sealed id:
//
//	"1." base64url(nonce, AES-256-GCM(endpoint, the server's id), tag)
//
// The owner is the associated data, so the id is of no use to anybody else.
type session struct {
	endpoint uint64
	id       string // the server's; "": there is no session
}

const (
	sessionFormat = "1."
	endpointBytes = 8
)

var sessionEncoding = base64.RawURLEncoding.Strict()

// ownerOf returns who may use the sessions that a caller begins. It is the same after a token was renewed.
func ownerOf(who *caller.Caller) []byte {
	var issuer string
	if who.Identity != nil {
		issuer = who.Identity.Issuer
	}
	tenant, _ := who.Routed()
	return appendTexts(make([]byte, 0, 128), tenant, issuer, who.Subject(), who.KeyID())
}

// appendTexts appends each text after its length, so that no character of one can shift it into the next.
func appendTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = binary.AppendUvarint(b, uint64(len(text)))
		b = append(b, text...)
	}
	return b
}

func (n *Node) seal(s session, who *caller.Caller) string {
	plain := append(binary.BigEndian.AppendUint64(nil, s.endpoint), s.id...)
	return sessionFormat + sessionEncoding.EncodeToString(n.sealer().Seal(nil, nil, plain, ownerOf(who)))
}

// open returns the session with a sealed id, if that was sealed for this caller.
func (n *Node) open(id string, who *caller.Caller) (s session, ok bool) {
	encoded, ok := strings.CutPrefix(id, sessionFormat)
	sealed, err := sessionEncoding.DecodeString(encoded)
	if !ok || err != nil {
		return s, false
	}
	plain, err := n.sealer().Open(sealed[:0], nil, sealed, ownerOf(who))
	if err != nil {
		return s, false
	}
	return session{binary.BigEndian.Uint64(plain), string(plain[endpointBytes:])}, true
}
