package pemtext

import (
	"bytes"
	"encoding/pem"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"sluice/internal/testkit/long"
)

// blocks returns the content of every block that encoding/pem finds.
func blocks(text []byte) (found []string) {
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			return found
		}
		found, text = append(found, block.Type+" "+string(block.Bytes)), rest
	}
}

func TestEveryBlockIsFound(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: bytes.Repeat([]byte("one"), 40)}))
	two := string(pem.EncodeToMemory(&pem.Block{
		Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES"}, Bytes: []byte("two"),
	}))
	want := blocks([]byte(one + two))
	if len(want) != 2 {
		t.Fatalf("the sample has %d blocks", len(want))
	}
	const mark = "\ufeff"
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(one+two, "\n", "\r\n"))) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, text := range map[string]string{
		"as it should be":          one + two,
		"byte-order marks":         mark + one + mark + two,
		"CRLF":                     strings.ReplaceAll(mark+one+two, "\n", "\r\n"),
		"CR":                       strings.ReplaceAll(one+two, "\n", "\r"),
		"UTF-16":                   string(wide),
		"Latin-1 between":          "# Z\xfcrich\r" + one + "friendlyName: \x00a\r" + two,
		"indented":                 "  " + strings.ReplaceAll(one+two, "\n", "\n  "),
		"no line break in between": strings.TrimSpace(one) + two,
		"text before each":         "subject=CN = a\n" + one + "issuer: -----\n" + two,
	} {
		if got := blocks(Clean([]byte(text))); strings.Join(got, "|") != strings.Join(want, "|") {
			t.Errorf("%s: found %q, want %q", name, got, want)
		}
	}
}

// The files come from OpenSSL, as those of CAs do.
func TestOtherFormatsBecomePEM(t *testing.T) {
	long.Needs(t, "openssl")
	dir := t.TempDir()
	openssl := func(args string) []byte {
		t.Helper()
		cmd := exec.Command("openssl", strings.Fields(args)...)
		cmd.Dir = dir
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("openssl %s: %v", args, err)
		}
		return out
	}
	for _, name := range []string{"a", "b"} {
		openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=" + name + " -keyout " + name + ".key -out " + name + ".crt")
	}
	a, b := openssl("x509 -in a.crt"), openssl("x509 -in b.crt")
	both := slices.Concat(a, b)
	const bundle = "crl2pkcs7 -nocrl -certfile a.crt -certfile b.crt"
	for name, c := range map[string]struct{ file, want []byte }{
		"DER":            {openssl("x509 -in a.crt -outform der"), a},
		"two in DER":     {slices.Concat(openssl("x509 -in a.crt -outform der"), openssl("x509 -in b.crt -outform der")), both},
		"PKCS #7":        {openssl(bundle), both},
		"PKCS #7 in DER": {openssl(bundle + " -outform der"), both},
		"PKCS #7 in BER": {openssl("cms -sign -stream -in b.crt -signer a.crt -inkey a.key -outform der"), a},
		"Microsoft's":    {bytes.ReplaceAll(openssl(bundle), []byte("PKCS7-"), []byte("CERTIFICATE-")), both},
		"base64 of PEM":  {openssl("base64 -A -in a.crt"), a},
		"no boundaries":  {regexp.MustCompile(`-.*\n`).ReplaceAll(a, nil), a},
		"from JSON":      {bytes.ReplaceAll(both, []byte("\n"), []byte(`\n`)), both},
		"from echo":      {bytes.ReplaceAll(both, []byte("\n"), []byte(" ")), both},
		"key in PKCS #8": {openssl("pkcs8 -topk8 -nocrypt -in a.key -outform der"), openssl("pkcs8 -topk8 -nocrypt -in a.key")},
		"key of SEC 1":   {openssl("ec -in a.key -outform der"), openssl("ec -in a.key")},
	} {
		if got, want := blocks(Clean(c.file)), blocks(c.want); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: %d blocks, want %d", name, len(got), len(want))
		}
	}
	// Neither may become a list of CAs: the first can say that a certificate is not trusted.
	for advice, file := range map[string][]byte{
		"openssl x509":   openssl("x509 -in a.crt -addreject serverAuth"),
		"openssl pkcs12": openssl("pkcs12 -export -in a.crt -inkey a.key -passout pass:x"),
	} {
		if _, err := Pool("f", file); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%v, want %s", err, advice)
		}
	}
}
