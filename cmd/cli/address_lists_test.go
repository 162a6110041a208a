package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNetworksAreReadFromWordsAndFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "n.txt")
	if err := os.WriteFile(file, []byte("# feed\n192.0.2.0/24\n\n2001:db8::1 # one\n198.51.100.77/24\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := readNetworks(strings.NewReader("\ufeff203.0.113.7\r\n"), []string{"203.0.113.7", "@-", "@" + file}, "deny")
	if want := "[203.0.113.7/32 192.0.2.0/24 2001:db8::1/128 198.51.100.0/24]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("%v %v, want %s", got, err, want)
	}
	if err := os.WriteFile(file, []byte("192.0.2.0/24\n192.0.2.0/33\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readNetworks(nil, []string{"@" + file}, "deny"); err == nil || err.Error() != file+`:2: "192.0.2.0/33" is neither an address nor a network, such as 203.0.113.0/24` {
		t.Error(err)
	}
	if _, err := readNetworks(nil, []string{"here"}, "deny"); err == nil {
		t.Error("a word was accepted as a network")
	}
	if _, err := readNetworks(strings.NewReader("# none\n"), []string{"@-"}, "allow"); err == nil {
		t.Error("an empty list was accepted")
	}
}

func TestAListInAnotherEncodingIsRejected(t *testing.T) {
	for list, want := range map[string]string{
		"192.0.2.1\n# B\xfcro\n": "read standard input: line 2: the byte 0xFC is not UTF-8; save the file as UTF-8 text",
		":\x00:\x001\x00":        "read standard input: line 1: a NUL byte is not text; save the file as UTF-8 text",
	} {
		if got, err := readNetworks(strings.NewReader(list), []string{"@-"}, "deny"); fmt.Sprint(err) != want {
			t.Errorf("%q: %v %v, want %s", list, got, err, want)
		}
	}
}
