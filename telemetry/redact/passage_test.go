package redact

import (
	"slices"
	"strings"
	"testing"
)

// inPieces redacts a body with an edge after each piece.
func inPieces(r *Redactor, media, body string, piece int) (output string, all bool) {
	s := r.Stream(media, 1<<20)
	defer s.Release()
	for p := range slices.Chunk([]byte(body), piece) {
		s.writeNow(p)
	}
	got, _, all := s.Finish(true)
	return strings.NewReplacer("[redacted:field]", "#", "[redacted:pattern]", "%").Replace(string(got)), all
}

func TestStrayQuotesAndAnchorsShowNoSecret(t *testing.T) {
	const text, events = "text/plain", "text/event-stream; charset=utf-8"
	for _, c := range []struct{ media, pattern, body, want string }{
		{text, "", "read -p \"Password: \" pw\nexport DB_PASSWORD=\"hunter2\"\nok\n", "read -p \"Password: \"#\"#\"\nok\n"},
		{text, "", `input("Password: "); secret = "hunter2"; ok`, `input("Password: "#"#"; ok`},
		{text, "", "near password='\nsecret='hunter\n2' ok\n", "near password='#'#' ok\n"},
		{text, "", "password=\"a\ntoken='b\" hunter2' ok\n", "password=\"#' ok\n"},
		{text, "", "password='a\npass: b' token=\"hunter 2\" ok\n", "password='#\"#\" ok\n"},
		{text, "", `echo password: ; secret="hunter 2" ok`, `echo password: #"#" ok`},
		{text, `EMP-\d+`, `password="EMP-1 hunter2" ok`, `password="#" ok`},
		{events, "", "data: input(\"Password: \")\n\ndata: secret = \"hunter2\"\n\n",
			"data: input(\"Password: \"#\n\ndata: secret = \"#\"\n\n"},
		{events, "", "data:  api_key=\"\r\n\r\ndata: ok\r\n\r\n", "data:  api_key=\"\r\n\r\ndata: ok\r\n\r\n"},
		{events, "", "data: token=\"hunter\ndata: 2\"\n\n", "data: token=\"#\"\n\n"},
		{text, `^hunter-\d+`, "id\nhunter-1\nhunter-2\nno hunter-3\n", "id\n%\n%\nno hunter-3\n"},
		{text, `\Ahunter-\d+\z`, "id\nhunter-1\nhunter-2\n", "id\n%\n%\n"},
		{text, `^hunter-\d+`, "password=\"a\nhunter-1\nb\" ok\n", "password=\"#\" ok\n"},
		{text, `^db_\w+`, "set db_password=\"a\nb\" ok\n", "set db_password=\"#\" ok\n"},
	} {
		r := Default()
		if c.pattern != "" {
			r = mustNew(t, Options{Patterns: map[string]string{"p": c.pattern}})
		}
		for piece := 1; piece <= len(c.body); piece++ {
			if got, all := inPieces(r, c.media, c.body, piece); got != c.want || !all {
				t.Errorf("%q in pieces of %d, complete: %v\n got %q\nwant %q", c.body, piece, all, got, c.want)
				break
			}
		}
	}
}

func TestAnchorsAtLinesShortenNoMatch(t *testing.T) {
	r := mustNew(t, Options{Patterns: map[string]string{"p": `(?s)BEGIN.*?(END|$)`}})
	if got := string(r.Text(nil, []byte("a BEGIN\nhunter2\nEND b"))); got != "a [redacted:pattern] b" {
		t.Errorf("got %q", got)
	}
}

// To go on within such a unit would show its later lines, or read it again for each of its tags.
func TestALongUnitWithoutAKnownEndCutsTheBody(t *testing.T) {
	lines := strings.Repeat("hunter line of the value\n", 4000)
	for _, c := range []struct{ media, body, want string }{
		{"text/plain", "password: \"" + lines + "\"\n", "[redacted:long]"},
		{"text/plain", "ok\n-----BEGIN PRIVATE KEY-----\n" + lines, "ok\n[redacted:long]"},
		{"application/xml", "<b>" + strings.Repeat("<a ", 33_000), "<b>[redacted:long]"},
	} {
		for _, piece := range []int{100, 50_000} {
			if got, all := inPieces(Default(), c.media, c.body, piece); got != c.want || all {
				t.Errorf("%.30q in pieces of %d: got %.100q, complete: %v; want %q", c.body, piece, got, all, c.want)
			}
		}
	}
}
