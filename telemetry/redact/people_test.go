package redact

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// inEachFormat returns bodies with one named value, by media type.
func inEachFormat(name, value string) [][2]string {
	return [][2]string{
		{"application/json", fmt.Sprintf(`{"user":{%q:%q},"n":1}`, name, value)},
		{"application/x-www-form-urlencoded", url.Values{"user[" + name + "]": {value}}.Encode()},
		{"application/xml", fmt.Sprintf("<user><%s>%s</%[1]s></user>", name, value)},
		{"multipart/form-data; boundary=b",
			fmt.Sprintf("--b\r\nContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n--b--\r\n", name, value)},
	}
}

func redactedBody(r *Redactor, media, body string) string {
	s := r.Stream(media, 1<<20)
	defer s.Release()
	s.Write([]byte(body))
	out, _, _ := s.Finish(true)
	return string(out)
}

func TestNamesAndAddressesOfPeopleAreRedacted(t *testing.T) {
	r := mustNew(t, Options{Safe: []string{"pickup_city"}})
	for _, c := range []struct {
		name, value string
		stays       bool
	}{
		{"full_name", "Annika Beispiel", false}, {"firstName", "annika", false}, {"family_name", "Beispiel", false},
		{"LastName", "Beispiel", false}, {"name", "Åsa van der Beispiel", false}, {"owner_name", "Jo Beispiel", false},
		{"street_address", "12 Beispiel Road", false}, {"address", "Beispielweg 3", false},
		{"address_line_2", "c/o Beispiel", false}, {"billing_city", "Beispielstadt", false}, {"zip", "10115", false},
		{"postal_code", "10115", false}, {"dob", "1970", false},
		{"name", "Blue widget", true}, {"name", "checkout", true}, {"file_name", "Report 2026", true},
		{"capacity", "large", true}, {"billing_address_id", "4711", true}, {"country", "Germany", true},
		{"pickup_city", "Berlin", true},
	} {
		words := strings.Fields(c.value)
		word := words[min(1, len(words)-1)]
		for _, body := range inEachFormat(c.name, c.value) {
			if c.name == "pickup_city" && strings.Contains(body[0], "urlencoded") {
				continue // safe names the whole of user[pickup_city]
			}
			if got := redactedBody(r, body[0], body[1]); strings.Contains(got, word) != c.stays {
				t.Errorf("%s becomes %s", body[1], got)
			}
		}
	}
	for _, body := range []string{
		`{"address":{"line1":"Beispielweg","no":3}}`, `{"name":{"first":"Jo","last":"Beispiel"}}`,
		`[{"name":"last_name","value":"Beispiel"}]`, `{"query":"mutation { add(fullName: \"Jo Beispiel\") }"}`,
	} {
		if got := redactedBody(r, "application/json", body); strings.Contains(got, "Beispiel") {
			t.Errorf("%s becomes %s", body, got)
		}
	}
}

func TestMessagesAndPathsKeepTheirOrdinaryWords(t *testing.T) {
	r := mustNew(t, Options{})
	for _, text := range []string{"zip: not a valid zip file", "admin.address: port 80 is in use", "last_name is required"} {
		if got := r.SafeText(text); got != text {
			t.Errorf("%q becomes %q", text, got)
		}
	}
	const path = "/v1/address/a17.json/city/b2/firstname/c3"
	if got := string(r.Path(nil, []byte(path))); got != path {
		t.Errorf("%q becomes %q", path, got)
	}
}
