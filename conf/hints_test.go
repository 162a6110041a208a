package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommonGuessesGetTheirOwnHint(t *testing.T) {
	const socket = "unix:///run/app/app.sock"
	for text, want := range map[string]string{
		"tiers: {standard: unlimited}":                                "requests: 1000000000",
		"tiers: {standard: {requests: Unlimited}}":                    "requests: 1000000000",
		"limits: {anonymous: none}":                                   "requests: 1000000000",
		"auth: {cache_tokens: unlimited}":                             "write digits only",
		"services: {a: {upstreams: [/run/a.sock]}}":                   socket,
		"services: {a: {upstreams: ['http://unix:/run/a.sock']}}":     socket,
		"services: {a: {upstreams: [unix//run/a.sock]}}":              socket,
		"services: {a: {upstreams: ['http+unix://%2Frun%2Fa.sock']}}": socket,
	} {
		path := filepath.Join(t.TempDir(), "sluice.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, problems := Load(path); problems.Err() == nil || !strings.Contains(problems.Err().Error(), want) {
			t.Errorf("%s: %v; want the hint %q", text, problems.Err(), want)
		}
	}
}
