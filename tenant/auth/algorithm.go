package auth

import "github.com/golang-jwt/jwt/v5"

// ed25519Name is the name of the algorithm of Ed25519 keys in RFC 9864. RFC 8037 called it EdDSA. Both are in
// use and mean the same signatures.
const ed25519Name = "Ed25519"

func init() {
	jwt.RegisterSigningMethod(ed25519Name, func() jwt.SigningMethod { return jwt.SigningMethodEdDSA })
}

// canonicalAlgorithm returns the name under which an algorithm is compared.
func canonicalAlgorithm(name string) string {
	if name == ed25519Name {
		return "EdDSA"
	}
	return name
}
