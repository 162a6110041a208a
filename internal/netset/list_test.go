package netset

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestListsAsTheyArePublished(t *testing.T) {
	const two = "[192.0.2.0/24 198.51.100.7/32]"
	for name, c := range map[string]struct{ text, want string }{
		"Spamhaus DROP":  {"; List 2026/12/20\n; 10.0.0.1 is a comment\n192.0.2.0/24 ; SBL1\n198.51.100.7/32 ; SBL2", two},
		"Spamhaus JSON":  {`{"cidr":"192.0.2.0/24","sblid":"SBL1"}` + "\n" + `{"cidr":"198.51.100.7/32"}` + "\n" + `{"type":"metadata"}`, two},
		"FireHOL":        {"#\n# level1\n#\n192.0.2.0/24\n198.51.100.7\n", two},
		"IPsum":          {"# IP\tcount\n192.0.2.0/24\t9\n198.51.100.7\t3\n", two},
		"DShield":        {"Start\tEnd\tNetmask\n192.0.2.0\t192.0.2.255\t24\t331\tNET\tUS\n", "[192.0.2.0/24]"},
		"CSV":            {"\"IP address\",\"seen\"\n\"192.0.2.0/24\",\"2026-01-02 10:00:00\"\n198.51.100.7,12:00:01\n,\n", two},
		"CSV of Excel":   {"ip;reason\n192.0.2.0/24;scan\n198.51.100.7;like 10.0.0.1\n", two},
		"another column": {"sep=;\nseen;\"dst_ip\"\n\"a\nb\";192.0.2.0/24\nc;198.51.100.7\n# end\n", two},
		"two columns":    {"ip,seen by\n192.0.2.0/24,10.0.0.1\n198.51.100.7,10.0.0.1\n", two},
		"first and last": {"ip_start,ip_end\n192.0.2.0,192.0.2.255\n198.51.100.7,198.51.100.7\n", two},
		"nginx":          {"deny 192.0.2.0/24; # a\n  deny 198.51.100.7;\n", two},
		"nginx, a line":  {"deny 192.0.2.0/24; deny 198.51.100.7;", two},
		"Apache":         {"Require not ip 192.0.2.0/255.255.255.0\nDeny from 198.51.100.7\n", two},
		"one line":       {"192.0.2.0/24, 198.51.100.7", two},
		"semicolons":     {"192.0.2.0/24;198.51.100.7", two},
		"JSON":           {"[\n  \"192.0.2.0/24\",\n  \"198.51.100.7\"\n]\n", two},
		"YAML":           {"- 192.0.2.0/24\n- '198.51.100.7' // a\n", two},
		"a web page":     {"192.0.2.0/24\u00a0\n\u200b198.51.100.7\n", two},
		"a log":          {"::ffff:192.0.2.9/120\n::ffff:198.51.100.7\n", two},
		"ranges":         {"192.0.2.1-192.0.2.4\n2001:db8:: - 2001:db8::ff", "[192.0.2.1/32 192.0.2.2/31 192.0.2.4/32 2001:db8::/120]"},
		"comments alone": {"# nothing today\n", "[]"},

		"an exception":     {"deny 192.0.2.0/24;\nallow 192.0.2.1;", "2: \"allow 192.0.2.1\" has another action"},
		"one in the line":  {"deny 192.0.2.0/24; allow 192.0.2.1;", "1: \"allow 192.0.2.1\" has another action"},
		"a wrong second":   {"192.0.2.1 192.0.2.256", `1: "192.0.2.256" is neither`},
		"a wrong first":    {"192.0.2\n192.0.2.1", `1: "192.0.2" is neither`},
		"a name":           {"scanner\n192.0.2.1", `1: "scanner" is neither`},
		"a header alone":   {"ip\n", "[]"},
		"two candidates":   {"day,src_ip,dst_ip\n1,192.0.2.1,192.0.2.2\n", `1: "day" is neither`},
		"a wrong row":      {"# a\nip,note\n192.0.2.1,\"b\nc\"\nTotal,1\n", `5: "Total" is neither`},
		"an open quote":    {"ip,note\n192.0.2.1,\"b\n192.0.2.2,c\n", `2: "\"" is not where`},
		"a mask":           {"192.0.2.0 255.255.255.0", `1: "255.255.255.0" is a mask`},
		"holes in a mask":  {"192.0.2.0/255.0.255.0", `1: "192.0.2.0/255.0.255.0" is neither`},
		"a reversed range": {"192.0.2.9-192.0.2.1", `1: "192.0.2.9-192.0.2.1" is neither`},
		"zeros":            {"192.0.2.040", `1: "192.0.2.040" has a number that begins with 0`},
		"a port":           {"192.0.2.1:80", `1: "192.0.2.1:80" has a port`},
		"a star":           {"192.0.2.*", `1: "192.0.2.*" has a *`},
		"an error page":    {"<html>\n", `1: "<html>" is HTML`},
	} {
		networks, err := ParseList(c.text, "deny")
		got := fmt.Sprint(networks)
		if err != nil {
			got = fmt.Sprintf("%d: %v", err.Line, err)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestNoNetworkOfAListIsLost(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	forms := []string{"%s\n", "%s ; SBL1\n", "%s\t7\tname\n", "deny %s;\n", " \"%s\",\n", "%s, ", "\n# a\n%s # b\n", "%s;"}
	for range 2000 {
		var want []netip.Prefix
		var text strings.Builder
		for range 1 + random.IntN(6) {
			var bytes [16]byte
			for i := range bytes {
				bytes[i] = byte(1 + random.IntN(250))
			}
			a := netip.AddrFrom16(bytes)
			if random.IntN(2) == 0 {
				a = netip.AddrFrom4([4]byte(bytes[:]))
			}
			want = append(want, netip.PrefixFrom(a, random.IntN(a.BitLen()+1)).Masked())
			fmt.Fprintf(&text, forms[random.IntN(len(forms))], want[len(want)-1])
		}
		if got, err := ParseList(text.String(), "deny"); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q gives %v, %v", text.String(), got, err)
		}
	}
}
