package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// thirdPartyLicenses returns the licences of all components as one text.
func thirdPartyLicenses(components []component) ([]byte, error) {
	text := []byte("sluice contains these works of others, each under the licence below its name.\n")
	rule := strings.Repeat("=", 80)
	for _, c := range components {
		licenses, err := c.licenses()
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", c.name, c.version, err)
		}
		text = fmt.Appendf(text, "\n%s\n%s %s\n%s\n\n%s\n", rule, c.name, c.version, rule, strings.Join(licenses, "\n\n"))
	}
	return text, nil
}

func writeLicenses(w io.Writer, r *release) error {
	_, err := w.Write(r.licenses)
	return err
}

// bom is a bill of materials in CycloneDX 1.6.
type bom struct {
	Format      string `json:"bomFormat"`
	SpecVersion string `json:"specVersion"`
	Version     int    `json:"version"`
	Metadata    struct {
		Timestamp time.Time    `json:"timestamp"`
		Component bomComponent `json:"component"`
	} `json:"metadata"`
	Components []bomComponent `json:"components"`
}

type bomComponent struct {
	Type     string       `json:"type"`
	Name     string       `json:"name"`
	Version  string       `json:"version"`
	PURL     string       `json:"purl,omitempty"`
	Hashes   []bomHash    `json:"hashes,omitempty"`
	Licenses []bomLicense `json:"licenses,omitempty"`
}

type bomHash struct {
	Algorithm string `json:"alg"`
	Content   string `json:"content"`
}

type bomLicense struct {
	Expression string `json:"expression"`
}

// writeBOM writes the bill of materials of the program.
func writeBOM(w io.Writer, r *release) error {
	b := bom{Format: "CycloneDX", SpecVersion: "1.6", Version: 1}
	b.Metadata.Timestamp = r.time
	b.Metadata.Component = bomComponent{
		Type:     "application",
		Name:     "sluice",
		Version:  r.version,
		Hashes:   []bomHash{{"SHA-256", fmt.Sprintf("%x", sha256.Sum256(r.program))}},
		Licenses: []bomLicense{{"Apache-2.0"}},
	}
	for _, c := range r.components {
		b.Components = append(b.Components, bomComponent{Type: "library", Name: c.name, Version: c.version, PURL: c.purl})
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(b)
}
