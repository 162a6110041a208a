package attacks

import (
	"bufio"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// BenignRequest is a request that is no attack. Shape names its kind.
type BenignRequest struct {
	Shape string
	*Request
}

// Benign returns n ordinary requests of many shapes. The same seed gives the same requests. Prose and code come from
// the Go distribution: a book, and Go source files.
func Benign(n int, seed uint64) ([]BenignRequest, error) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 7))}
	if err := g.read(); err != nil {
		return nil, err
	}
	out := make([]BenignRequest, n)
	for i := range out {
		s := shapes[i%len(shapes)]
		out[i] = BenignRequest{s.name, s.make(g)}
		out[i].Header.Set("User-Agent", pick(g, userAgents))
	}
	return out, nil
}

// Shapes returns the names of the shapes of ordinary requests.
func Shapes() []string {
	var out []string
	for _, s := range shapes {
		out = append(out, s.name)
	}
	return out
}

type generator struct {
	*rand.Rand
	prose    []string // sentences of a book
	comments []string // comments in source code
	code     []string // pieces of eight lines
}

// read reads the texts from GOROOT.
func (g *generator) read() error {
	out, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return err
	}
	root := filepath.Join(strings.TrimSpace(string(out)), "src")
	book, err := os.ReadFile(filepath.Join(root, "testdata/Isaac.Newton-Opticks.txt"))
	if err != nil {
		return err
	}
	for s := range strings.SplitSeq(strings.Join(strings.Fields(string(book)), " "), ". ") {
		if len(s) > 20 && len(s) < 400 {
			g.prose = append(g.prose, s+".")
		}
	}
	for _, name := range []string{"net/http/server.go", "database/sql/sql.go", "html/template/doc.go", "strings/strings.go", "os/exec/exec.go", "text/template/exec.go", "encoding/json/encode.go", "path/filepath/path.go"} {
		f, err := os.Open(filepath.Join(root, name))
		if err != nil {
			return err
		}
		var comment, code []string
		for scan := bufio.NewScanner(f); scan.Scan(); {
			line := scan.Text()
			if text, is := strings.CutPrefix(strings.TrimSpace(line), "// "); is {
				comment = append(comment, text)
			} else {
				if len(comment) > 1 {
					g.comments = append(g.comments, strings.Join(comment, " "))
				}
				comment = comment[:0]
			}
			code = append(code, line)
			if len(code) == 8 {
				g.code = append(g.code, strings.Join(code, "\n"))
				code = code[:0]
			}
		}
		if err := f.Close(); err != nil {
			return err
		}
	}
	return nil
}

func pick[T any](g *generator, list []T) T { return list[g.IntN(len(list))] }

func (g *generator) sentence() string {
	switch g.IntN(8) {
	case 0, 1, 2:
		return pick(g, g.prose)
	case 3:
		return fmt.Sprintf(pick(g, sentences), pick(g, names))
	}
	return fmt.Sprintf(pick(g, sentences), pick(g, things))
}

func (g *generator) text(n int) string {
	var b strings.Builder
	for range n {
		b.WriteString(g.sentence())
		b.WriteByte(' ')
	}
	return strings.TrimSpace(b.String())
}

func (g *generator) hex(n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(g.Uint32())
	}
	return hex.EncodeToString(b)
}

func (g *generator) base64(n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(g.Uint32())
	}
	return base64.StdEncoding.EncodeToString(b)
}

func (g *generator) uuid() string {
	h := g.hex(16)
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

func (g *generator) date() string {
	return fmt.Sprintf("20%02d-%02d-%02dT%02d:%02d:%02dZ", 20+g.IntN(8), 1+g.IntN(12), 1+g.IntN(28), g.IntN(24), g.IntN(60), g.IntN(60))
}

func (g *generator) mail() string {
	return strings.ToLower(pick(g, []string{"ann", "j.o'neill", "karl+shop", "m_silva", "zoe-88", "info", "li.wei"})) + "@" + pick(g, []string{"example.com", "mail.example.org", "select.example", "union.example"})
}

func get(target string) *Request {
	return &Request{Method: http.MethodGet, Target: target, Header: agent()}
}

func query(path string, pairs ...string) *Request {
	v := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		v.Add(pairs[i], pairs[i+1])
	}
	return get("/api/echo" + path + "?" + v.Encode())
}

func document(v any) *Request { return with("application/json", JSON(v)) }

type object = map[string]any

// shapes are the kinds of ordinary requests.
var shapes = []struct {
	name string
	make func(*generator) *Request
}{
	{"plain GET", func(g *generator) *Request {
		return get("/api/items/" + pick(g, []string{fmt.Sprint(g.IntN(1e6)), g.uuid(), "garden-chair-" + fmt.Sprint(g.IntN(100))}))
	}},
	{"names in the path", func(g *generator) *Request {
		name := url.PathEscape(pick(g, []string{pick(g, things), pick(g, names), g.mail(), "report 2026 (final).pdf", pick(g, addresses), "v1;lang=de", g.base64(12), "2026-03-01T10:00:00+01:00"}))
		return get("/api/" + pick(g, []string{"users/", "files/", "wiki/", "search/"}) + name + pick(g, []string{"", "/edit", "/versions/3"}))
	}},
	{"search", func(g *generator) *Request {
		return query("", "q", pick(g, []string{pick(g, things), pick(g, names), pick(g, searches)}), "page", fmt.Sprint(g.IntN(20)))
	}},
	{"list with filters", func(g *generator) *Request {
		return query("", "sort", pick(g, []string{"-created_at", "name,desc", "price:asc"}), "filter", pick(g, []string{"price>10", "status=open|closed", "name~chair", "created_at>=2026-01-01", "tags in (new,garden)"}),
			"fields", "id,name,owner.email", "from", g.date(), "limit", "50", "include[]", "owner", "cursor", g.base64(24))
	}},
	{"OAuth callback", func(g *generator) *Request {
		r := query("", "code", g.hex(20), "state", g.base64(32), "scope", "openid profile email", "iss", "https://acme.eu.auth0.com/", "redirect_uri", "https://app.example.com/callback?next=/orders/7#top")
		r.Header.Set("Referer", "https://acme.eu.auth0.com/u/login?state="+g.base64(20))
		return r
	}},
	{"browser with cookies", func(g *generator) *Request {
		r := get("/api/items?page=2")
		r.Header.Set("Cookie", "session="+g.base64(48)+"; _ga=GA1.2."+fmt.Sprint(g.Uint32())+"."+fmt.Sprint(g.Uint32())+"; theme=dark; consent=%7B%22ads%22%3Afalse%2C%22v%22%3A2%7D; csrftoken="+g.hex(16))
		r.Header.Set("Referer", "https://app.example.com/shop?q=garden%20chair&utm_source=newsletter&utm_campaign=spring%2Fsale")
		r.Header.Set("Accept-Language", "de-CH,de;q=0.9,en;q=0.8")
		return r
	}},
	{"JSON item", func(g *generator) *Request {
		return document(object{"id": g.uuid(), "name": pick(g, things), "description": g.text(2), "price": g.Float64() * 100, "tags": []string{"new", pick(g, things)}, "created_at": g.date(), "owner": object{"name": pick(g, names), "email": g.mail()}})
	}},
	{"JSON with long prose", func(g *generator) *Request {
		return document(object{"title": g.sentence(), "body": g.text(12)})
	}},
	{"JSON with unicode names", func(g *generator) *Request {
		return document(object{"first": pick(g, names), "last": pick(g, names), "street": pick(g, addresses), "note": pick(g, names) + " – „" + pick(g, addresses) + "“ 😀"})
	}},
	{"JSON with base64 and long ids", func(g *generator) *Request {
		return document(object{"file": g.base64(300 + g.IntN(900)), "sha256": g.hex(32), "token": g.base64(30) + "." + g.base64(120) + "." + g.base64(64), "ids": []string{g.uuid(), g.hex(12), "arn:aws:s3:::bucket/" + g.hex(4) + "/*"}})
	}},
	{"JSON with technical prose", func(g *generator) *Request {
		return document(object{"issue": pick(g, g.comments), "labels": []string{"bug", "area/http"}, "url": "https://example.com/issues/" + fmt.Sprint(g.IntN(9999)) + "#comment-" + fmt.Sprint(g.IntN(99))})
	}},
	{"chat message", func(g *generator) *Request {
		return document(object{"channel": "general", "text": fmt.Sprintf(pick(g, sentences), pick(g, things)), "mentions": []string{"@ann", "#orders"}, "ts": g.Float64() * 1e9})
	}},
	{"Markdown", func(g *generator) *Request {
		return document(object{"markdown": "# " + pick(g, things) + "\n\n" + g.sentence() + "\n\n* one\n* **two**\n\nSee [the page](https://example.com/a?b=c&d=e) or `item_id`.\n\n> " + g.sentence() + "\n\n| a | b |\n| --- | --- |\n| 1 | 2 |\n"})
	}},
	{"form", func(g *generator) *Request {
		v := url.Values{"name": {pick(g, names)}, "email": {g.mail()}, "street": {pick(g, addresses)}, "comment": {g.text(2)}, "password": {g.base64(12) + "!'#-"}, "agree": {"on"}}
		return with("application/x-www-form-urlencoded", []byte(v.Encode()))
	}},
	{"multipart upload", func(g *generator) *Request {
		b := "--XyZ\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\n" + g.sentence() + "\r\n--XyZ\r\nContent-Disposition: form-data; name=\"file\"; filename=\"" +
			pick(g, []string{"beach.jpg", "report 2026.pdf", "Übersicht.xlsx", "notes.txt"}) + "\"\r\nContent-Type: application/octet-stream\r\n\r\n" + g.hex(500) + "\r\n--XyZ--\r\n"
		return with("multipart/form-data; boundary=XyZ", []byte(b))
	}},
	{"JSON Patch", func(g *generator) *Request {
		r := with("application/json-patch+json", JSON([]object{{"op": "replace", "path": "/owner/name", "value": pick(g, names)}, {"op": "remove", "path": "/tags/0"}, {"op": "add", "path": "/note", "value": g.sentence()}}))
		r.Method = http.MethodPatch
		return r
	}},
	{"webhook", func(g *generator) *Request {
		return document(object{"type": "invoice.payment_succeeded", "data": object{"object": object{"id": "in_" + g.hex(12), "amount": g.IntN(1e5), "currency": "chf", "lines": []object{{"description": "1 × " + pick(g, things) + " (at CHF 20.00 / month)"}}, "hosted_url": "https://pay.example.com/i/" + g.hex(20) + "?s=ap"}}, "created": g.IntN(2e9), "livemode": true})
	}},
	{"telemetry batch", func(g *generator) *Request {
		var events []object
		for i := range 6 {
			events = append(events, object{"event": "page_view", "ts": g.date(), "props": object{"path": "/shop/" + fmt.Sprint(i), "ref": "https://www.google.com/search?q=garden+chair", "ua": pick(g, userAgents), "ms": g.IntN(900)}})
		}
		return document(object{"batch": events})
	}},
	{"GraphQL", func(g *generator) *Request {
		return document(object{"operationName": "Items", "query": "query Items($first: Int!, $q: String) {\n  items(first: $first, query: $q) {\n    edges { node { id name price owner { name email } } }\n    pageInfo { endCursor hasNextPage }\n  }\n}", "variables": object{"first": 20, "q": pick(g, things)}})
	}},
	{"XML order", func(g *generator) *Request {
		esc := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
		return with("application/xml", []byte(`<?xml version="1.0" encoding="UTF-8"?><order xmlns="urn:example:order" id="`+g.uuid()+`"><customer>`+esc.Replace(pick(g, names))+`</customer><note>`+esc.Replace(g.sentence())+`</note><total currency="CHF">10.50</total></order>`))
	}},
	{"prose like commands", func(g *generator) *Request {
		return document(object{"text": fmt.Sprintf(pick(g, tricky), pick(g, things))})
	}},
	{"code in JSON", func(g *generator) *Request {
		return document(object{"language": "go", "snippet": pick(g, g.code)})
	}},
}

var names = []string{
	"O'Brien", "D'Angelo", "Zoë Müller-Özdemir", "François Lévêque", "Jürgen Groß", "Søren Ærø", "Łukasz Żółć", "Nguyễn Thị Ánh", "山田太郎", "王小明", "김민수", "محمد علي", "דוד כהן",
	"Дмитрий Иванов", "Γιώργος Παπαδόπουλος", "अमित शर्मा", "สมชาย ใจดี", "Ann Select", "Paul Union", "Drop & Sons Ltd.", "Smith, John (Jr.)", "Anna-Maria von der Heide", "Null, Jennifer", "Tom & Jerry", "Æsir 'Odin' Þórsson",
	"Ng", "X Æ A-12", "Mary-Jane O’Connor", "Jean-Luc \"Lucky\" Picard", "Ali ben Hassan", "Or Cohen", "And Rew", "Bobby Tables",
}

var addresses = []string{
	"Bahnhofstrasse 1, 8001 Zürich", "221B Baker St; London NW1", "東京都渋谷区神南1-2-3", "Rue de l'Hôpital 5 (2e étage)", "Apt. #12, 4/F, 10-12 Queen's Road", "C/ Mayor, 3 – 2º izq.", "P.O. Box 7 & Co", "ул. Ленина, д. 5, кв. 12",
}

var things = []string{
	"garden chair", "Table (oak)", "drop-leaf table", "C++ handbook, 3rd ed.", "AT&T phone", "size < 40 & > 36", "50% off!", "select-a-size towels", "Union Jack flag", "cat food; 12 x 400 g", "Tom's \"best\" tea", "1/2 inch pipe",
	"USB-C -> HDMI cable", "T-shirt #1", "Wi-Fi 6 router", "where's Waldo? book", "M&M's", "salt 'n' pepper mill", "curl cream", "shell necklace", "python-skin boots", "ping-pong set", "Java coffee (250g)", "script font pack", "5' x 7' rug", "10\" pan",
}

var searches = []string{
	"how to select a chair", "order by phone", "union station parking", "cats and dogs", "drop shipping", "what's new", "is 1=1 true", "c# or java", "insert coin", "price:<50", "\"exact phrase\" -without", "a OR b", "where to sleep in Bern", "update my address", "and", "or",
	"from Zürich to Genève", "script writing course", "delete account", "exec summary template", "ls swap", "/r/golang", "https://example.com", "user@example.com", "2026-03-01", "#golang @home", "~10 km", "$100", "(032) 555 01 23",
}

// sentences are what people write about a thing or a person.
var sentences = []string{
	"It's on Friday, isn't it? %s", "Please send me %s; I'll pay on delivery.", "I'd like to order %s and select a colour later.", "We don't have %s in stock -- sorry!", "\"%s\" is what she said, and I agree.",
	"From now on, %s will be where the old one was.", "Having %s by noon would be great & we'd be happy.", "The union of both lists has %s in it (I think).", "Could you delete %s? It's a duplicate; the other one's right.",
	"1) unpack 2) assemble %s 3) enjoy!!!", "Price went from $10 to $12 = 20%% more for %s.", "See https://example.com/shop?item=7&ref=mail#top about %s.", "Call 555-0100 (ask for Ann) re: %s", "%s -- best thing since sliced bread; 5/5 stars *****",
	"He wrote: 'no %s today', then left...", "Group by colour, order by size, limit to 5: %s", "What's the best time to execute the plan for %s?", "I ♥ %s — très bon, 10/10 ✓", "My e-mail's ann@example.com, for %s.", "Not null, not void, just %s.",
	"50%% of %s's users use case A/B.", "select %s from the menu where it's cheapest", "<3 %s <3", "Terms & conditions apply to %s [1]; see {footnote}.", "Set the timer: 10 min. Then benchmark %s.", "Hi %s,\n\nthanks for your order.\n\nBest,\nAnn",
	"The delivery of %s was late, but the driver was friendly.", "Does %s fit through a 70 cm door?", "Our team's order: 3 x %s, 1 x table, no assembly.", "We moved; please update the address for %s.", "%s broke after two weeks. I want a refund.",
	"Thanks! %s arrived today.", "Is there a manual for %s in German or French?", "The colour of %s isn't as shown on the site.", "My invoice no. 4711 lists %s twice.", "Who do I call about %s?", "I'd recommend %s to anyone.", "Great value: %s for less than CHF 50.-",
	"Meeting moved to 3pm, room B/2; agenda: %s, budget, AOB.", "As discussed, %s goes live on 1 March.",
}

// tricky are sentences with words and characters that also occur in commands.
var tricky = []string{
	"Let's drop %s, insert a new one, and update the table.", "Like I said: %s or nothing!", "Create or replace %s, as you like.", "if (you == me) then we'd both want %s ;)", "The script was good; %s alert and awake till the end.", "@ann can you cat-sit? I'm out with %s till 9.",
	"C:\\Users\\ann\\Pictures has %s in it", "Waiting for %s; sleep well!", "Exec team wants %s ASAP || at least today", "Is %s > 20 or < 10? Either's fine :-)", "use `select * from items` to find %s", "<b>bold</b> claims about %s", "1' x 2' is the size of %s -- or 1=1 foot?",
	"The union select committee met about %s.",
}

var userAgents = []string{
	"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36", "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.5 Mobile/15E148 Safari/604.1",
	"Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0", "python-httpx/0.27.0", "okhttp/4.12.0", "axios/1.7.2", "Go-http-client/2.0", "curl/8.8.0", "PostmanRuntime/7.39.0", "Stripe/1.0 (+https://stripe.com/docs/webhooks)",
}
