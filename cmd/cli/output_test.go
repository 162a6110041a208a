package cli

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestAnExportHoldsEveryCharacter: texts that earlier versions accepted, or another program wrote into the
// database, can still be exported and applied.
func TestAnExportHoldsEveryCharacter(t *testing.T) {
	var all []rune
	for r := range rune(0x110) {
		all = append(all, r)
	}
	name := string(append(all, 0x2028, 0x202e, 0xfeff, 0xfffd, 0xfffe, 0xffff, 0x1f600))
	file := policyFile{Tenants: bodies{"acme": {"name": name, "notes": "0500\n2026-12-31\ttrue"}}}
	var text bytes.Buffer
	if err := printYAML(&text, file); err != nil {
		t.Fatal(err)
	}
	back, err := parsePolicies("export.yaml", text.Bytes())
	if err != nil {
		t.Fatalf("%v in\n%s", err, text.String())
	}
	if diff := cmp.Diff(file.Tenants, back.Tenants); diff != "" {
		t.Errorf("read back (-want +got):\n%s", diff)
	}
}
