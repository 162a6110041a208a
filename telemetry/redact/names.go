package redact

import (
	"bytes"
	"slices"
	"strings"
)

// names decides how to handle a value by its name.
type names struct {
	exact map[string]verdict
	parts [256][]namePart // by first letter
}

// namePart is a word that decides about a name anywhere in it.
type namePart struct {
	word    string
	verdict verdict
}

type verdict uint8

const (
	unknown    verdict = iota
	secret             // the value is redacted
	plural             // plural of a secret's name: values are redacted, except numbers, which are counts
	ambiguous          // the value is redacted when it could be a credential
	safe               // detectors leave the value alone
	opaque             // the value is random but no secret: no entropy detector
	identifier         // as opaque, unless the value is very long
	personal           // a person's name or a part of a postal address: the value is redacted
	postal             // as personal, but not in free text, where the name is an ordinary word
	anyName            // the value is redacted when it looks like a person's name
)

// isSecret reports whether the value is redacted, whatever it is.
func (v verdict) isSecret() bool { return v == secret || v == plural || v == personal || v == postal }

// isOfPerson reports whether the verdict comes from the names of personal data.
func (v verdict) isOfPerson() bool { return v == personal || v == postal || v == anyName }

// secretParts mark every name that contains one of them as a secret's, without regard to case, dashes, dots,
// underscores and blanks. They are whole words that hardly mean anything else.
const secretParts = `password passwort passwd passphrase passcode motdepasse contrasena wachtwoord
	secret apikey accesskey privatekey secretkey signingkey encryptionkey sharedkey masterkey licensekey authkey
	credential authorization cookie sessionid sessionkey accesstoken refreshtoken idtoken authtoken
	bearertoken csrftoken xsrftoken sessiontoken resettoken devicetoken bottoken usertoken apitoken
	creditcard cardnumber ccnumber cardno securitycode cardverification cvv cvc2
	socialsecurity taxid taxnumber nationalid nationalinsurance passportn driverslicense drivinglicen licencenumber
	iban accountnumber routingnumber sortcode bankaccount codicefiscale personnummer
	webhookurl connectionstring mnemonic seedphrase
	onetimecode otpcode verificationcode recoverycode backupcode mfacode totp
	phonenumber mobilenumber emailaddress dateofbirth birthdate`

// secretNames mark a value as a secret when they are its whole name.
const secretNames = `token jwt pwd pswd pw pass pin otp pan cvc csc cvn ssn bsn cpf dni pesel nino aadhaar passport
	phone mobile telephone tel fax email mail dsn xauthtoken xapikey codeverifier samlresponse clientassertion`

// ambiguousNames are used for secrets and for harmless values. The value is redacted when it looks like a
// credential.
const ambiguousNames = `code state nonce key session sid sig signature xsignature xhubsignature256 assertion auth ticket
	cert pem salt hmac`

// opaqueNames have values of high entropy that identify something but give no access.
const opaqueNames = `requestid xrequestid correlationid traceid spanid parentid traceparent tracestate etag ifnonematch
	ifmatch checksum digest sha1 sha256 sha512 md5 hash commit contentmd5 integrity boundary contenttype accept secchua`

// identifierNames are names of identifiers, as are all names whose last word is id.
const identifierNames = "id uid uuid guid revision version cursor after before kid"

func compileNames(fields, safeNames []string) names {
	n := names{exact: make(map[string]verdict)}
	for v, list := range map[verdict]string{
		opaque: opaqueNames, identifier: identifierNames, ambiguous: ambiguousNames, secret: secretNames,
		personal: personalNames, postal: postalNames, anyName: "name",
	} {
		for s := range strings.FieldsSeq(list) {
			n.exact[s] = v
		}
	}
	for s := range strings.FieldsSeq(secretParts) {
		n.parts[s[0]] = append(n.parts[s[0]], namePart{s, secret})
	}
	for s := range strings.FieldsSeq(personalParts) {
		n.parts[s[0]] = append(n.parts[s[0]], namePart{s, personal})
	}
	for _, s := range safeNames {
		n.exact[foldString(s)] = safe
	}
	for _, s := range fields {
		if name := foldString(s); name != "" {
			n.exact[name] = secret
		}
	}
	return n
}

// maxName is how much of a name is evaluated, in bytes from its end.
const maxName = 64

// fold appends name in lower case, without separators and brackets.
func fold(dst, name []byte) []byte {
	for _, c := range name {
		switch {
		case 'A' <= c && c <= 'Z':
			dst = append(dst, c|0x20)
		case c == '_' || c == '-' || c == '.' || c == ' ' || c == '[' || c == ']' || c == '$':
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

func foldString(s string) string { return string(fold(nil, []byte(s))) }

// of returns the verdict for a value with this name.
func (n *names) of(name []byte) verdict {
	if len(name) > maxName {
		name = name[len(name)-maxName:]
	}
	var buf [maxName]byte
	folded := fold(buf[:0], name)
	if v, ok := n.exact[string(folded)]; ok {
		return v
	}
	if l := len(folded) - 1; l > 2 && folded[l] == 's' && n.exact[string(folded[:l])] == secret {
		return plural
	}
	found := unknown
	for i, c := range folded {
		for _, part := range n.parts[c] {
			if len(folded)-i < len(part.word) || string(folded[i:i+len(part.word)]) != part.word {
				continue
			}
			if part.verdict == secret {
				return secret
			}
			found = part.verdict
		}
	}
	// In user.email, billing_phone and X-Acme-Token, the last word decides.
	if w := lastWord(name); len(w) < len(name) {
		last := fold(buf[:0], w)
		switch v := n.exact[string(last)]; {
		case v == secret && lastWordSecret(last):
			return secret
		case v == opaque, v == identifier:
			return v
		case found == unknown && v.isOfPerson():
			return v
		}
	}
	return found
}

// ofPair returns the verdict for a value whose name is the text of another, as in {"name": "password", "value": …}.
func (n *names) ofPair(name []byte) verdict {
	if v := n.of(name); v == secret || v == ambiguous || v == personal || v == postal {
		return v
	}
	return unknown
}

// lastWordSecret reports whether a name that ends in this word is a secret's. The other secretNames must be
// the whole name.
func lastWordSecret(word []byte) bool {
	switch string(word) {
	case "token", "jwt", "pwd", "pw", "pass", "pin", "otp", "pan", "passport", "phone", "mobile", "email", "mail",
		"dsn", "credentials", "cvc", "ssn", "fax", "telephone", "msisdn":
		return true
	}
	return false
}

// couldBeCredential reports whether the value of an ambiguous name is redacted.
func couldBeCredential(value []byte) bool {
	return len(value) >= 8 && slices.Min(value) > ' ' && bytes.ContainsAny(value, "0123456789")
}

// lastWord returns the part after the last dash, dot or underscore, or from the last capital that begins a
// word.
func lastWord(name []byte) []byte {
	for i := len(name) - 1; i > 0; i-- {
		switch c := name[i]; {
		case c == '_' || c == '-' || c == '.' || c == '[':
			return name[i+1:]
		case c == ']':
			name = name[:i]
		case 'A' <= c && c <= 'Z' && 'a' <= name[i-1] && name[i-1] <= 'z':
			return name[i:]
		}
	}
	return name
}
