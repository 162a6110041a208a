package redact

import (
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// writeNow is Write without gathering, so that each piece has an edge.
func (s *Stream) writeNow(p []byte) {
	if s.admit(p) {
		s.advance(p)
	}
}

// layout is how a media type writes its values.
type layout struct {
	media, begin, end string
	field             func(name, value string) string
	hasLines          bool   // it is text, in which a quoted value or a private key may have several lines
	line              string // format of a line of source code; empty: it has none
}

func quoteJSON(text string) string {
	quoted, _ := json.Marshal(text) // a string always has a JSON form
	return string(quoted)
}

func jsonField(name, value string) string {
	return "{" + quoteJSON(name) + ": " + quoteJSON(value) + "}"
}

func textField(name, value string) string { return name + ": " + value + "\n" }

const partHead = "--xYzZy\r\nContent-Disposition: form-data; name=%q\r\n\r\n"

var layouts = []layout{
	{media: "application/json", begin: "[", end: "{}]", field: func(n, v string) string {
		return jsonField(n, v) + ","
	}},
	{media: "application/json", begin: "[", end: `""]`, field: func(n, v string) string {
		return quoteJSON(jsonField(n, v)) + ","
	}},
	{media: "application/x-ndjson", field: func(n, v string) string { return jsonField(n, v) + "\n" }},
	{media: "application/json", begin: "{not JSON\n", field: textField, hasLines: true, line: "%s\n"},
	{media: "text/plain", field: textField, hasLines: true, line: "%s\n"},
	{media: "text/event-stream", field: func(n, v string) string { return "data: " + jsonField(n, v) + "\n\n" }},
	{media: "text/event-stream", line: "data: %s\n\n", field: func(n, v string) string {
		return "data: " + textField(n, v) + "\n"
	}},
	{media: "application/x-www-form-urlencoded", field: func(n, v string) string {
		return n + "=" + url.QueryEscape(v) + "&"
	}},
	{media: "text/xml", begin: "<a>", end: "</a>", field: func(n, v string) string {
		return "<" + n + ">" + html.EscapeString(v) + "</" + n + ">\n"
	}},
	{media: "text/xml", begin: "<a>", end: "</a>", field: func(n, v string) string {
		return "<" + n + "><![CDATA[" + v + "]]></" + n + ">"
	}},
	{media: "text/html", field: func(n, v string) string {
		return `<input value="` + html.EscapeString(v) + `" name="` + n + `">`
	}},
	{media: "multipart/form-data; boundary=xYzZy", end: "--xYzZy--\r\n", field: func(n, v string) string {
		return fmt.Sprintf(partHead, n) + v + "\r\n"
	}},
	{
		media: "multipart/form-data; boundary=xYzZy", begin: fmt.Sprintf(partHead, "notes"), end: "--xYzZy--\r\n",
		field: textField, hasLines: true, line: "%s\n",
	},
}

// prompts are lines of programs in which a secret's name comes before a quote that opens no value.
var prompts = []string{
	`read -p "Password: " pw`, `read -rsp 'API token: ' token`, `pw = input("Password: ")`,
	`fmt.Print("Enter the secret: ")`, `if line.startswith('password='):`, `echo "token=" >> .env`,
	"const query = `?api_key=` + key", `ERROR unterminated string near password='`, `DB_PASSWORD="C:\"`,
	`# don't print the "password: field`,
}

// assignments are lines of programs that hold a secret. The last is found only by the pattern badge.
var assignments = []string{
	`export DB_PASSWORD="%s"`, `secret = "%s"`, `API_TOKEN='%s' ./deploy.sh`, "const password = `%s`;",
	`connect(host, password="a b %s")`, `mysql --password=%s`, `{"client_secret": "%s"}`, `badge-%s`,
}

// script returns lines of source code with prompts and stray quotes before a secret.
func (c corpus) script(l layout, secret string) (text string) {
	for range c.IntN(3) {
		text += fmt.Sprintf(l.line, c.pick(prompts...))
	}
	line := fmt.Sprintf(c.pick(assignments...), secret)
	if strings.HasPrefix(line, "badge") {
		text += "\n" + line + "\n"
		line = "echo done"
	}
	if c.IntN(3) == 0 {
		line = c.pick(prompts...) + "; " + line
	}
	// The last line closes every quote, so that no value grows too long.
	return text + fmt.Sprintf(l.line, line) + fmt.Sprintf(l.line, "# \" ' `")
}

// plantedBody is a body with secrets among harmless values.
type plantedBody struct {
	text    string
	secrets []string
	longs   int // units of more than maxUnit bytes
}

// plant makes a body of at least this size. No harmless value has six bytes in a row of any secret.
func (c corpus) plant(l layout, size int) plantedBody {
	var b plantedBody
	secret := func(value string) string {
		b.secrets = append(b.secrets, value)
		return value
	}
	word := func() string { return secret(c.chars("qxzjvw", 9) + "7") } // only its place shows that it is a secret
	text := []byte(l.begin)
	for len(text) < size {
		name, value := c.pick(plainKeys...), c.benign()
		switch n := c.IntN(400); {
		case n < 60:
			name, value = c.pick("password", "api_key", "client_secret"), word()
		case n < 80:
			value = "paid with " + secret(c.pick("4111 1111 1111 1111", "DE89 3704 0044 0532 0130 00")) + ", thanks"
		case n < 100:
			value = "see ghp_" + secret(c.chars("QXZJVWqxzjvw", 36))
		case n < 120 && l.hasLines:
			name, value = "password", `"`+word()+"\n"+word()+"\n\n"+word()+`"`
		case n < 140 && l.hasLines:
			value = "-----BEGIN RSA PRIVATE KEY-----\n" + word() + "\n" + word() + "\n-----END RSA PRIVATE KEY-----"
		case n < 150 && l.hasLines:
			value = "[{'loc': ('body',),\n  'input': '" + word() + "'\n}]"
		case n < 200 && l.line != "":
			text = append(text, c.script(l, word())...)
		case n == 399 && size > maxUnit:
			name, value = "password", strings.Repeat(word(), (maxUnit+c.IntN(3*maxUnit))/10)
			b.longs++
		}
		text = append(text, l.field(name, value)...)
	}
	b.text = string(text) + l.end
	return b
}

// leak is the judge. It returns six bytes of a secret that the output shows, or "".
func (b plantedBody) leak(output string) string {
	const n = 6
	parts := map[string]bool{}
	for _, secret := range b.secrets {
		for i := range len(secret) - n + 1 {
			parts[secret[i:i+n]] = true
		}
	}
	output = strings.ReplaceAll(output, "+", " ") // as a form writes it
	for i := range len(output) - n + 1 {
		if parts[output[i:i+n]] {
			return output[i : i+n]
		}
	}
	return ""
}

// Invariants 1 and 2: no edge shows a part of a secret, be it that of a piece, the limit or a broken body.
func TestNoEdgeShowsASecret(t *testing.T) {
	const badge = `^badge-\w+`
	redactors := []*Redactor{
		mustNew(t, Options{Patterns: map[string]string{"badge": badge}}),
		mustNew(t, Options{Mode: Drop, Patterns: map[string]string{"badge": badge}}),
		mustNew(t, Options{Mode: Hash, Patterns: map[string]string{"badge": badge, "sku": `SKU-\w+`}}),
	}
	for seed := range 50 * len(layouts) {
		c := corpus{rand.New(rand.NewPCG(uint64(seed), 170))}
		l, r := layouts[seed%len(layouts)], redactors[c.IntN(len(redactors))]
		size, piece := 1500, 1+c.IntN(100)
		if c.IntN(4) == 0 {
			size, piece = 3*MaxGathered, 500+c.IntN(2*MaxGathered)
		}
		body := c.plant(l, size)
		if r == redactors[0] && !strings.Contains(body.text, "badge-") {
			r = Default()
		}
		atOnce := string(r.Body(nil, l.media, []byte(body.text)))
		through := func(write func(*Stream, []byte), limit, length int) (output string, all bool) {
			s := r.Stream(l.media, limit)
			defer s.Release()
			for p := range slices.Chunk([]byte(body.text[:length]), piece) {
				write(s, p)
			}
			got, counted, all := s.Finish(length == len(body.text))
			if part := body.leak(string(got)); part != "" || counted != int64(length) || len(got) > limit {
				t.Fatalf("seed %d, %s: %q shows; %d of %d bytes are counted; the output has %d bytes for a limit of %d",
					seed, l.media, part, counted, length, len(got), limit)
			}
			return string(got), all
		}
		gather := func(s *Stream, p []byte) { s.Write(p) }
		for _, write := range []func(*Stream, []byte){gather, (*Stream).writeNow} {
			full, all := through(write, 1<<30, len(body.text))
			if !all || (body.longs == 0 && len(full) < len(body.text)/2) {
				t.Fatalf("seed %d, %s: %d of %d bytes are left, complete: %v",
					seed, l.media, len(full), len(body.text), all)
			}
			if body.longs == 0 && full != atOnce {
				t.Fatalf("seed %d, %s: pieces of %d change the result", seed, l.media, piece)
			}
			limit := 1 + c.IntN(len(full))
			if got, all := through(write, limit, len(body.text)); got != full[:limit] || all {
				t.Fatalf("seed %d, %s: the limit %d does more than cut the output, complete: %v",
					seed, l.media, limit, all)
			}
			through(write, 1<<30, c.IntN(len(body.text)))
		}
		if _, all := through((*Stream).Skim, 1<<30, len(body.text)); all != (len(body.text) <= MaxGathered) {
			t.Fatalf("seed %d, %s: %d bytes are skimmed, complete: %v", seed, l.media, len(body.text), all)
		}
	}
}

func TestLittleIsRedactedBeyondTheLimit(t *testing.T) {
	const limit = 1000
	r := mustNew(t, Options{})
	for _, l := range layouts {
		s := r.Stream(l.media, limit)
		s.step([]byte(l.begin+strings.Repeat(l.field("title", "Blue widget"), 20_000)), false)
		if len(s.out) < limit || len(s.out) > 2*limit {
			t.Errorf("%s: %d bytes were written for a limit of %d", l.media, len(s.out), limit)
		}
		s.Release()
	}
}

func TestALongUnitOfXMLIsRemovedAsAWhole(t *testing.T) {
	r := mustNew(t, Options{})
	long := strings.Repeat("hidden ", maxUnit)
	for _, unit := range []string{
		`<img src="` + long + `">`,
		`<credentials note="` + long + `"><a>hidden</a></credentials>`,
		"<![CDATA[" + long + "<a>hidden</a>]]>",
		"<!--" + long + "<a>hidden</a>-->",
	} {
		for _, piece := range []int{1, 1000} {
			s := r.Stream("text/xml", 1000)
			for p := range slices.Chunk([]byte(unit+"<b>after</b>"), piece) {
				s.Write(p)
			}
			got, _, all := s.Finish(true)
			text := string(got)
			marks := strings.Count(text, ":long]")
			if !all || contains(text, "hidden") || marks != 1 || !contains(text, "<b>after</b>") {
				t.Errorf("%.20s in pieces of %d: %.200s", unit, piece, text)
			}
			s.Release()
		}
	}
}
