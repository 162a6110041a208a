package cli

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

var keyFiles = []struct{ name, algorithm, text, want string }{
	{"Kong, nested", "", `
_format_version: "3.0"
consumers:
  - username: acme
    acls: [{group: admins}]
    plugins: [{name: rate-limiting, config: {minute: 5}}]
    keyauth_credentials: [{key: one}, {key: 0012345, ttl: 60}]
  - {custom_id: c-7, keyauth_credentials: [{key: "{vault://env/key}"}]}
  - {username: blocked, plugins: [{name: request-termination}], keyauth_credentials: [{key: three}]}
`, "acme one map[permissions:[admins]]|acme 0012345 map[for:60s permissions:[admins]]|refused|refused"},
	{"Kong, flat", "", `
consumers: [{id: 8a4b, username: acme}, {id: 9c5d, username: inside}]
keyauth_credentials: [{consumer: 8a4b, key: one}, {consumer: {username: acme}, key: two}, {consumer: 9c5d, key: three}]
plugins: [{name: key-auth}, {name: ip-restriction, consumer: inside}]
`, "acme one map[]|acme two map[]|refused"},
	{"Kong's API", "", `{"next":null,"data":[{"key":"one","ttl":null,"tags":null,"consumer":{"id":"8a4b"}}]}`, "8a4b one map[]"},
	{"a page of it", "", `{"next":"/key-auths?offset=x","data":[{"key":"one"}]}`, "only one page"},
	{"APISIX", "", `
consumers:
  - {username: jack, plugins: {key-auth: {key: one}, limit-count: {count: 2, key: remote_addr}}}
  - {id: jack/credentials/second, plugins: {key-auth: {key: two}}}
  - {username: rose, plugins: {key-auth: {key: $ENV://KEY}}}
  - {username: tom, credentials: [{type: key-auth, config: {key: one}}]}
#END
`, "jack one map[]|jack two map[]|refused|refused"},
	{"APISIX's API", "", `{"total":1,"list":[{"key":"/apisix/consumers/jack","value":{"username":"jack","plugins":{"key-auth":{"key":"one"}}}}]}`, "jack one map[]"},
	{"Tyk", "murmur64", `{"keys":["e34bbc7bbc071b6c"]}`, "flag murmur64:e34bbc7bbc071b6c map[]"},
	{"Tyk without hashes", "none", `{"keys":["one"]}`, "flag one map[]"},
	{"Tyk, and nobody says", "", `{"keys":["e34bbc7bbc071b6c"]}`, "add --hash"},
	{"CSV", "", "tenant,key,routes,addresses\nacme,\"o,ne\",a b,192.0.2.7\nacme,,,\n", "acme o,ne map[addresses:[192.0.2.7/32] routes:[a b]]|refused"},
	{"a spreadsheet", "", "\"Tenant\";\"Hash\"\r\nacme; abc \r\n;\r\n", "acme abc map[]"},
	{"one column", "", "key\none\n", "flag one map[]"},
	{"an unknown column", "", "key\tactive\none\tfalse\n", `"active" is unknown`},
	{"extra columns", "", ",tenant,E-Mail,API key,created\n0,acme,a@acme.example,one,2020-01-01\n", "acme one map[]"},
	{"empty columns", "", "tenant;;key;status;;\nacme;;one;;;\nacme;;two\n", "acme one map[]|acme two map[]"},
	{"a title", "", "sep=;\nKeys, as of: today\n\nkey;tenant\none;acme\n;\ntwo;acme;more\n", "acme one map[]|refused"},
	{"a date", "", "key,expires\none,2089-01-31\ntwo,2089-01-31 18:00\nthree,01/02/2089\n",
		"flag one map[expires:2089-01-31T00:00:00Z]|flag two map[expires:2089-01-31T18:00:00Z]|refused"},
	{"dates of spreadsheets", "", "key;expires\na;31.01.2089 18:00\nb;Feb 1, 2089\nc;01.02.2089\nd;30 Feb 2089\ne;31-Dec-9999\n",
		"flag a map[expires:2089-01-31T18:00:00Z]|flag b map[expires:2089-02-01T00:00:00Z]|refused|refused|flag e map[]"},
	{"such a date in an unknown column", "", "key,Ende\none,31.01.2089\n", `"Ende" is unknown`},
	{"dates for never", "", "key,expires\na,9999-12-31 23:59:59+00\nb,infinity\nc,12/31/2099\nd,2038-01-19T03:14:07Z\ne,\\N\n",
		"flag a map[]|flag b map[]|flag c map[]|flag d map[]|flag e map[]"},
	{"dates that may be past", "", "key,expires\na,-infinity\nb,0000-00-00\nc,N/A\nd,4102444800\n", "refused|refused|refused|refused"},
	{"arrays of PostgreSQL", "", "key,permissions,routes,addresses\n" + `one,"{a:b,c}","{""GET /a"",/*}","{192.0.2.7,::/0}"` + "\ntwo,{},NULL,{}\n",
		"flag one map[addresses:[192.0.2.7/32 ::/0] permissions:[a:b c] routes:[GET /a /*]]|flag two map[]"},
	{"lists of spreadsheets", "", "key,permissions\n" + `a,"[""x"", ""y""]"` + "\nb,\"['x', 'y']\"\nc,\"x\r\ny\"\nd,x|y\n",
		"flag a map[permissions:[x y]]|flag b map[permissions:[x y]]|flag c map[permissions:[x y]]|flag d map[permissions:[x y]]"},
	{"placeholders in lists", "", "key,routes\na,#REF!\nb,[REDACTED]\nc,{NULL}\n", "refused|refused|refused"},
	{"NULL in other cells", "", "tenant,key,hash\nNULL,one,\nacme,NULL,abc\nacme,two,NULL\n", "refused|acme abc map[]|acme two map[]"},
	{"commas in a list", "", "key,addresses\none,\"192.0.2.7, 192.0.2.8\"\n", "flag one map[addresses:[192.0.2.7/32 192.0.2.8/32]]"},
	{"a misspelt column", "", "key,adresses\none,\ntwo,office\n", `line 3: the column "adresses" is unknown`},
	{"an end in another language", "", "key,Ablauf\none,2099-01-31\n", `"Ablauf" is unknown`},
	{"networks without a title", "", "key,\none,192.0.2.0/24\n", "add --ignore-column 2"},
	{"an ignored column", "", "key,last ip\none,192.0.2.7\n", "flag one map[]"},
	{"a repeated column", "", "key,routes,Route\none,a,b\n", `"Route" is repeated`},
	{"an open quote", "", "title\nkey,name\none,a\ntwo,\"b\n", "line 4: extraneous or missing"},
	{"no head", "", "acme,secret\n", "no keys found"},
	{"nothing", "", "", "no keys found"},
}

func TestKeysAreReadFromTheFilesOfOtherGateways(t *testing.T) {
	for _, f := range keyFiles {
		keys, _, err := parseOldKeys([]byte(f.text), f.algorithm, []string{"Last IP", "9"})
		if err != nil {
			if !strings.Contains(err.Error(), f.want) {
				t.Errorf("%s: %v, want %s", f.name, err, f.want)
			}
			continue
		}
		var got []string
		owners := map[string]string{}
		for _, k := range keys {
			if k.tenant == "" {
				k.tenant = "flag"
			}
			line := fmt.Sprint(k.tenant, " ", k.text, k.hash, " ", k.settings)
			if k.check(owners) != nil {
				line = "refused"
			}
			got = append(got, line)
		}
		if got := strings.Join(got, "|"); got != f.want {
			t.Errorf("%s:\n got %s\nwant %s", f.name, got, f.want)
		}
	}
}

func TestAColumnThatEndsKeysFirstAsksToDeleteTheirRows(t *testing.T) {
	cells := map[string]string{"is_active": "f", "enable": "0", "Zustand": "suspended", "": "deleted", "exp": "1600000000",
		"archived": "t", "ended": "01/02/20", "cancelled_on": `"Jan 5, 2020"`, "archived_by": "bob", "locked": "checked"}
	for title := range strings.FieldsSeq(`revoked_at disabled_at expired_on deleted_at deactivatedAt banned_at locked_at
		archived_at cancelled_at removed_at retired_at terminated_at discarded_at ends_at endDate not_after closed_at`) {
		cells[title] = "2020-11-02 10:00:00+00"
	}
	for title, value := range cells {
		_, _, err := parseOldKeys([]byte("key,"+title+"\ngood,\nold,"+value+"\n"), "", nil)
		before, _, _ := strings.Cut(fmt.Sprint(err), "--ignore-column")
		if !strings.Contains(before, "delete the rows") {
			t.Errorf("%s=%s: %v, want the advice to delete rows before that to ignore the column", title, value, err)
		}
	}
	harmless := map[string]string{"end_user": "42", "front_end": "react", "cancel_url": "https://a.test/1",
		"cancellation_policy": "30 days", "end_user_id": "123e4567-e89b-12d3-a456-426614174000"}
	for title := range strings.FieldsSeq("created_at last_used_at exported_at vendor backend") {
		harmless[title] = "2020-11-02"
	}
	for title, value := range harmless {
		if _, _, err := parseOldKeys([]byte("key,"+title+"\ngood,"+value+"\n"), "", nil); err != nil {
			t.Errorf("%s: %v, want no error", title, err)
		}
	}
}

func TestADamagedFileGivesKeysOrAnError(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const marks = "\"{}[]:,;\n\t &*-"
	for range 1000 {
		text := []byte(keyFiles[random.IntN(len(keyFiles)-1)].text)
		text[random.IntN(len(text))] = marks[random.IntN(len(marks))]
		if keys, _, err := parseOldKeys(text, "none", nil); err == nil && len(keys) == 0 {
			t.Errorf("neither from %q", text)
		}
	}
}
