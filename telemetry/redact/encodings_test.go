package redact

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

func utf16Of(s string, order binary.AppendByteOrder) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

// crlf replaces line feeds by the line ends of multipart bodies.
func crlf(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") }

// Secrets are found in every encoding, with every declared media type, and in pieces of any size.
func TestOddEncodingsHideNoSecret(t *testing.T) {
	r := mustNew(t, Options{})
	const (
		s    = "yellow-feather-77" // a secret only because of its name
		card = "4539578763621486"
		mail = "canary.person@birds.example"
		mp   = "multipart/form-data; boundary=b"
	)
	base64Of := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	for _, c := range []struct{ what, kind, body string }{
		{"json with a BOM", "application/json", "\ufeff{\"p\\u0061ssword\":\"" + s + "\"}"},
		{"json labelled text", "text/plain", `{"p\u0061ssword":"` + s + `"}`},
		{"json without a type", "", `{"p\u0061ssword":"` + s + `"}`},
		{"json utf-16le", "application/json; charset=utf-16", "\xff\xfe" + utf16Of(`{"password":"`+s+`"}`, binary.LittleEndian)},
		{"json utf-16be", "application/json; charset=utf-16", utf16Of(`{"password":"`+s+`"}`, binary.BigEndian)},
		{"text utf-16le", "text/plain; charset=utf-16le", utf16Of("my mail is "+mail, binary.LittleEndian)},
		{"json comment", "application/json", "{/* */\"password\":\"" + s + "\"}"},
		{"json single quotes", "application/json", "{'password':'" + s + "'}"},
		{"json card escaped", "application/json", `{"n":"4539\u0035787636\u00321486"}`},
		{"json surrogate", "application/json", `{"n":"\ud83d\ude00 ` + card + `"}`},
		{"json card as float", "application/json", `{"n":4539578763621486.0}`},
		{"json negative", "application/json", `{"n":-4539578763621486}`},
		{"json url in string", "application/json", `{"u":"https://h/x?p%61ssword=` + s + `&a=b"}`},
		{"json form in string", "application/json", `{"u":"a=b&password=` + s + `"}`},
		{"json string percent mail", "application/json", `{"u":"x?e=canary.person%40birds.example"}`},
		{"json nested 4", "application/json", `{"a":"{\"a\":\"{\\\"a\\\":\\\"{\\\\\\\"password\\\\\\\":\\\\\\\"` + s + `\\\\\\\"}\\\"}\"}"}`},
		{"ndjson", "application/x-ndjson", "{\"a\":1}\n{\"password\":\"" + s + "\"}\n"},
		{"xml attr", "application/xml", `<user password="` + s + `" a="b"/>`},
		{"xml element with attr", "application/xml", `<password type="plain">` + s + `</password>`},
		{"xml namespace", "application/xml", `<ns:password>` + s + `</ns:password>`},
		{"xml newline", "application/xml", "<password>\n  " + s + "\n</password>"},
		{"xml cdata", "application/xml", `<password><![CDATA[` + s + `]]></password>`},
		{"xml wsse", "text/xml", `<wsse:Password Type="http://docs.oasis-open.org/wss/2004/01/oasis-200401-wss-username-token-profile-1.0#PasswordText">` + s + `</wsse:Password>`},
		{"xml plist", "text/xml", `<key>password</key><string>` + s + `</string>`},
		{"xml name/value", "text/xml", `<field name="password" value="` + s + `"/>`},
		{"xml name/text", "text/xml", `<field name="password">` + s + `</field>`},
		{"html input", "text/html", `<input type="password" name="password" value="` + s + `">`},
		{"html input reversed", "text/html", `<input value="` + s + `" type="password" name="password">`},
		{"html entity mail", "text/html", `canary.person&#64;birds.example`},
		{"xml entity mail", "text/xml", `canary.person&#x40;birds.example`},
		{"html escaped json", "text/html", `&quot;password&quot;:&quot;` + s + `&quot;`},
		{"yaml", "application/yaml", "user:\n  password: " + s + "\n"},
		{"toml", "text/plain", "password = '''" + s + "'''"},
		{"graphql", "application/graphql", `mutation { login(password: "` + s + `") { id } }`},
		{"graphql json", "application/json", `{"query":"mutation { login(password: \"` + s + `\") { id } }"}`},
		{"graphql block string", "application/graphql", `mutation { login(password: """` + s + `""") { id } }`},
		{"form array", "application/x-www-form-urlencoded", "user%5Bpassword%5D=" + s},
		{"form array twice", "application/x-www-form-urlencoded", "user%255Bpassword%255D=" + s},
		{"form name twice encoded", "application/x-www-form-urlencoded", "p%2561ssword=" + s},
		{"form thrice encoded mail", "application/x-www-form-urlencoded", "a=canary.person%252540birds.example"},
		{"form semicolon", "application/x-www-form-urlencoded", "a=b;p%61ssword=" + s},
		{"form json", "application/x-www-form-urlencoded", "payload=%7B%22password%22%3A%22" + s + "%22%7D"},
		{"form json escaped name", "application/x-www-form-urlencoded", "payload=%7B%22p%5Cu0061ssword%22%3A%22" + s + "%22%7D"},
		{"form json whole", "application/x-www-form-urlencoded", `{"password":"` + s + `"}`},
		{"form plain text json", "application/x-www-form-urlencoded", `{"password":"a=b&` + s + `"}`},
		{"multipart base64", mp, crlf("--b\nContent-Disposition: form-data; name=\"note\"\nContent-Transfer-Encoding: base64\n\n" + base64Of("card "+card+" ok") + "\n--b--\n")},
		{"multipart json part", mp, crlf("--b\nContent-Disposition: form-data; name=\"note\"\nContent-Type: application/json\n\n{\"p\\u0061ssword\":\"" + s + "\"}\n--b--\n")},
		{"multipart json part broken over lines", mp, crlf("--b\nContent-Disposition: form-data; name=\"note\"\nContent-Type: application/json\n\n{\"password\":\n\"" + s + "\"}\n--b--\n")},
		{"multipart quoted-printable", mp, crlf("--b\nContent-Disposition: form-data; name=\"note\"\nContent-Transfer-Encoding: quoted-printable\n\n4539=35787636=321486\n--b--\n")},
		{"multipart name*", mp, crlf("--b\nContent-Disposition: form-data; name*=utf-8''p%61ssword\n\n" + s + "\n--b--\n")},
		{"multipart name percent", mp, crlf("--b\nContent-Disposition: form-data; name=\"user%5Bpassword%5D\"\n\n" + s + "\n--b--\n")},
		{"multipart NAME", mp, crlf("--b\ncontent-disposition: form-data; NAME=\"password\"\n\n" + s + "\n--b--\n")},
		{"multipart name blank", mp, crlf("--b\ncontent-disposition: form-data; name = \"password\"\n\n" + s + "\n--b--\n")},
		{"multipart folded", mp, crlf("--b\nContent-Disposition: form-data;\n name=\"password\"\n\n" + s + "\n--b--\n")},
		{"multipart two lines", mp, crlf("--b\nContent-Disposition: form-data; name=\"password\"\n\n\n" + s + "\n" + s + "\n--b--\n")},
		{"multipart boundary in value", mp, crlf("--b\nContent-Disposition: form-data; name=\"password\"\n\n--bx" + s + "\n--b--\n")},
		{"multipart filename secret", mp, crlf("--b\nContent-Disposition: form-data; name=\"f\"; filename=\"" + card + ".txt\"\nContent-Type: text/plain\n\nx\n--b--\n")},
		{"multipart nested", "multipart/mixed; boundary=a", crlf("--a\nContent-Type: multipart/form-data; boundary=b\n\n--b\nContent-Disposition: form-data; name=\"password\"\n\n" + s + "\n--b--\n--a--\n")},
		{"multipart no name text with password", "multipart/mixed; boundary=a", crlf("--a\nContent-Type: application/x-www-form-urlencoded\n\np%61ssword=" + s + "\n--a--\n")},
		{"card nbsp", "text/plain", "4539\u00a05787\u00a06362\u00a01486"},
		{"card thin space", "text/plain", "4539\u20095787\u20096362\u20091486"},
		{"card zero width", "text/plain", "4539\u200b5787\u200b6362\u200b1486"},
		{"card dots", "text/plain", "4539.5787.6362.1486"},
		{"card slashes", "text/plain", "4539/5787/6362/1486"},
		{"card glued to letters", "text/plain", "card4539578763621486x"},
		{"card after underscore", "text/plain", "card_4539578763621486"},
		{"mail underscore start", "text/plain", `_canary.person@birds.example`},
		{"mail mailto", "text/plain", `mailto:canary.person@birds.example`},
		{"mail after equals", "text/plain", `a=canary.person@birds.example`},
		{"password colon", "text/plain", "Password:" + s},
		{"password arrow", "text/plain", "password => " + s},
		{"password :=", "text/plain", "password := " + s},
		{"password quoted spaces", "text/plain", "password = \"some " + s + "\""},
		{"sql set", "text/plain", "UPDATE u SET password='" + s + "'"},
		{"dsn", "text/plain", "Server=x;User Id=sa;Password=" + s + ";Database=d"},
		{"dsn pwd", "text/plain", "Server=x;Uid=sa;Pwd=" + s + ";Database=d"},
		{"base64 json", "application/json", `{"data":"` + base64Of(`{"password":"`+s+`"}`) + `"}`},
		{"base64 mail", "application/json", `{"data":"` + base64Of(mail) + `"}`},
		{"base64 secret", "application/json", `{"data":"` + base64Of(s) + `"}`},
		{"unlabelled octets", "application/octet-stream", s},
		{"grpc", "application/grpc+proto", s},
		{"sse data", "text/event-stream", "event: x\ndata: {\"password\":\"" + s + "\"}\n\n"},
		{"js", "application/javascript", "cb({password:'" + s + "'})"},
		{"js bracket", "application/javascript", "x['password']='" + s + "'"},
		{"url userinfo encoded", "text/plain", "https://bob:" + s + "%40@h/"},
		{"url userinfo no user", "text/plain", "redis://:" + s + "@h:6379"},
	} {
		for _, size := range []int{len(c.body), 1, 7} {
			st := r.Stream(c.kind, 1<<20)
			for piece := range slices.Chunk([]byte(c.body), size) {
				st.writeNow(piece)
			}
			got, _, _ := st.Finish(true)
			for _, part := range []string{"person", "feather", "1486", base64Of(s), base64Of(mail)} {
				if bytes.Contains(bytes.ReplaceAll(got, []byte{0}, nil), []byte(part)) {
					t.Errorf("%s, in pieces of %d: %s", c.what, size, got)
					break
				}
			}
			st.Release()
		}
	}
}
