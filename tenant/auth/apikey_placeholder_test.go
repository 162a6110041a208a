package auth

import (
	"math/rand/v2"
	"testing"

	"sluice/internal/testkit/race"
)

func TestPlaceholdersAreRecognised(t *testing.T) {
	for _, text := range []string{
		"NULL", "null", "(null)", "<nil>", `\N`, "None", "NaN", "N/A", "n.a.", "undefined", "not set", "FALSE", "'NULL'",
		"[REDACTED]", "[redacted:field]", "<your key here>", "__hidden__", "-", "???", `""`, "0", "00000000",
		"#NAME?", "#N/A", "#DIV/0!", "#VALUE!", "Err:502", "########",
		"1.23456789012346E+31", "1,23457E+31", "1E+31", "1.2e31",
		"********************************", "sk_live_****************c5d6", "sk-...c5d6", "XXXXXXXXXXXXc5d6",
		"$2b$12$abcdefghijklmnopqrstuuJ8q7Zk9yYxVb0cD1eF2gH3iJ4kL5mN6", "$argon2id$v=19$m=65536,t=3,p=4$c2FsdA$aGFzaA",
		"pbkdf2_sha256$600000$salt$aGFzaA==", "scrypt:32768:8:1$salt$6861", "{SSHA}aGFzaHNhbHQ=",
	} {
		if Placeholder(text) == "" {
			t.Errorf("%q is taken for a key", text)
		}
	}
}

func TestKeysAreNoPlaceholders(t *testing.T) {
	race.Skip(t)
	keys := []string{
		"one", "0012345", "my-api-key", "nullable-7", "1e31", "{8a4b9c5d-1f2e-4d3c-9b8a-7f6e5d4c3b2a}", "a.b.c", fox,
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, alphabet := range []string{"0123456789", "0123456789abcdef", keyAlphabet, keyAlphabet + "+/=", keyAlphabet + "-_"} {
		for range 2000 {
			key := make([]byte, 8+random.IntN(57))
			for i := range key {
				key[i] = alphabet[random.IntN(len(alphabet))]
			}
			keys = append(keys, string(key))
		}
	}
	for _, key := range keys {
		if kind := Placeholder(key); kind != "" {
			t.Errorf("%q is taken for %s", key, kind)
		}
	}
}
