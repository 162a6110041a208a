package crs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A rule set without the file, or with an empty list in its place, would let pass what the operator denies.
func TestAFileInAWrongEncodingGivesNoRuleSet(t *testing.T) {
	for _, broken := range []string{"own.conf", "words.txt"} {
		dir := t.TempDir()
		files := map[string]string{
			"own.conf": `SecRule REMOTE_ADDR "@ipMatchFromFile addresses.txt" "id:1,phase:1,deny"` + "\n" +
				`SecRule ARGS "@pmFromFile words.txt" "id:2,phase:1,deny"` + "\n",
			"addresses.txt": "192.0.2.1\n",
			"words.txt":     "swordfish\n",
		}
		files[broken] = "\n# B\xfcro\n" + files[broken]
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		rules := []string{filepath.Join(dir, "own.conf")}
		set, err := NewRuleSet(Profile{Paranoia: 1, Rules: rules, Files: ReadFiles(rules, nil).Texts})
		if err == nil {
			set.Close()
		}
		if want := broken + ": line 2: the byte 0xFC is not UTF-8"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestAListOfAddressesLoadsWhateverElseItHas(t *testing.T) {
	for text, want := range map[string]ListCount{
		"# \xa9 a feed\n192.0.2.1\n":               {Entries: 1},
		":\x00:\x001\x00\r\x00\n\x00#\x00\xa9\x00": {Entries: 1}, // UTF-16 without a mark
		"\x00\x00\x00\x00":                         {BadLines: 1, FirstBad: 1},
		"<p>\xa9 Not found</p>\n":                  {BadLines: 1, FirstBad: 1},
		"\x1f\x8b\x08\x00\x00\x00\x03":             {BadLines: 1, FirstBad: 1},
	} {
		dir := t.TempDir()
		rules, list := []string{filepath.Join(dir, "own.conf")}, filepath.Join(dir, "addresses.txt")
		rule := `SecRule REMOTE_ADDR "@ipMatchFromFile addresses.txt" "id:1,phase:1,deny"`
		if err := errors.Join(os.WriteFile(rules[0], []byte(rule), 0o600), os.WriteFile(list, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		read := ReadFiles(rules, nil)
		set, err := NewRuleSet(Profile{Paranoia: 1, Rules: rules, Files: read.Texts})
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		set.Close()
		if got := read.Lists[list].Count(); got != want {
			t.Errorf("%q has %+v, want %+v", text, got, want)
		}
	}
}
