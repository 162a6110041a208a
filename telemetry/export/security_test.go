package export

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

const banLine = `{"time":"2026-11-25T20:00:00.250Z","request_id":"r-1","tenant":"acme","route":"api","status":403,"client_ip":"203.0.113.7","kind":"ban","action":"block",` +
	`"rule":"brute_force","target":"203.0.113.7","reason":"a|b=c\\d\ne","by":"ann","until":"2026-11-25T21:00:00.000Z","count":20,"limit":20,"method":"GET","path":"/a=b|c","user_agent":"curl/8 (x=y)"}` + "\n"

func TestCEF(t *testing.T) {
	for _, c := range []struct{ name, line, want string }{
		{"all of it", strings.TrimSpace(banLine),
			`CEF:0|sluice|sluice|1.2\|3|ban|Request met a ban|7|cat=security rt=1795636800250 dvchost=gw-1 src=203.0.113.7 act=block externalId=r-1 requestMethod=GET` +
				` request=/a\=b|c requestClientApplication=curl/8 (x\=y) reason=a|b\=c\\d\ne suser=ann end=1795640400000 cs1Label=tenant cs1=acme cs2Label=route cs2=api` +
				` cs3Label=rule cs3=brute_force cs4Label=target cs4=203.0.113.7 cn1Label=status cn1=403 cn2Label=count cn2=20 cn3Label=limit cn3=20`},
		{"IPv6", `{"time":"2026-11-25T20:00:00.250Z","client_ip":"2001:db8::1","kind":"waf","action":"detect"}`,
			`CEF:0|sluice|sluice|1.2\|3|waf|Firewall finding|6|cat=security rt=1795636800250 dvchost=gw-1 c6a2Label=Source IPv6 Address c6a2=2001:db8::1 act=detect`},
		{"an operator", `{"time":"2026-11-25T20:00:00.250Z","kind":"audit","operator_ip":"10.0.0.9"}`,
			`CEF:0|sluice|sluice|1.2\|3|audit|Operator action|3|cat=security rt=1795636800250 dvchost=gw-1 cs5Label=operator_ip cs5=10.0.0.9`},
		{"a kind that came later", `{"time":"2026-11-25T20:00:00.250Z","kind":"new|kind"}`,
			`CEF:0|sluice|sluice|1.2\|3|new\|kind|new\|kind|5|cat=security rt=1795636800250 dvchost=gw-1`},
		{"no event", `{"x":"a=b`, `CEF:0|sluice|sluice|1.2\|3|line|Line of the log|1|cat=security msg={"x":"a\=b`},
	} {

		if got := string(appendCEF(nil, []byte(c.line), "1.2|3", "gw-1")); got != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}

func FuzzCEF(f *testing.F) {
	f.Add(banLine)
	f.Add(`{"kind":"|\\","reason":"\u0000\n=="}`)
	f.Fuzz(func(t *testing.T, line string) {
		got := string(appendCEF(nil, []byte(strings.ReplaceAll(line, "\n", "")), "1", "n"))
		if strings.ContainsAny(got, "\n\r") {
			t.Errorf("%q has a line feed in it, which would end the event", got)
		}
	})
}

// The same event arrives over UDP and over TCP.
func TestCEFReachesSyslogReceivers(t *testing.T) {
	long.Test(t)
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	for _, u := range []string{"udp://" + udp.LocalAddr().String(), "tcp://" + tcp.Addr().String()} {
		p, err := NewSyslog(SyslogOptions{URL: u, Stream: "security", Node: "gw-1", CEF: true, Version: "1"})
		if err != nil {
			t.Fatal(err)
		}
		out, stop := start(t, Options{Protocol: p})
		out.Offer([]byte(banLine))
		b := make([]byte, 64<<10)
		var message string
		if strings.HasPrefix(u, "udp") {
			n, _, err := udp.ReadFrom(b)
			if err != nil {
				t.Fatal(err)
			}
			message = string(b[:n])
		} else {
			c, err := tcp.Accept()
			if err != nil {
				t.Fatal(err)
			}
			r := bufio.NewReader(c)
			count, _ := r.ReadString(' ')
			n, err := strconv.Atoi(strings.TrimSpace(count))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(r, b[:n]); err != nil {
				t.Fatal(err)
			}
			message = string(b[:n])
			defer c.Close()
		}
		if !strings.HasPrefix(message, "<132>1 2026-11-25T20:00:00.250Z gw-1 sluice ") || !strings.Contains(message, " security - CEF:0|sluice|sluice|1|ban|Request met a ban|7|cat=security rt=") {
			t.Errorf("%s: %q", u, message)
		}
		stop()
	}
}

func TestWebhooksAreSigned(t *testing.T) {
	long.Test(t)
	r := newReceiver(t)
	key := []byte("0123456789abcdef")
	out, stop := start(t, Options{Protocol: NewWebhook(HTTPOptions{URL: r.URL + "/hook", Stream: "security", Node: "gw-1", Key: key})})
	out.Offer([]byte(banLine + banLine))
	testkit.Await(t, "it arrives", func() bool { return out.Stats().Sent == 2 })
	stop()
	body := r.all()
	var told struct {
		Type, Node string
		Events     []securityEvent
	}
	if err := json.Unmarshal(body, &told); err != nil {
		t.Fatal(err)
	}
	if told.Type != "security" || told.Node != "gw-1" || len(told.Events) != 2 || told.Events[1].Kind != "ban" {
		t.Errorf("%s", body)
	}
	h := r.last
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(h.Get("Webhook-Id") + "." + h.Get("Webhook-Timestamp") + "."))
	mac.Write(body)
	if want := "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil)); h.Get("Webhook-Signature") != want || h.Get("Content-Type") != "application/json" {
		t.Errorf("%v, want the signature %s", h, want)
	}
}
