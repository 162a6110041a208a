package inbound

import (
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/netset"
	"sluice/internal/testkit/race"
)

func TestTheClientIsFoundBehindTrustedProxies(t *testing.T) {
	const xff, xfp, xfh, fwd = "X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "Forwarded"
	for _, tt := range []struct {
		what                 string
		written              []string // trusted_headers
		header               http.Header
		client, scheme, host string
	}{
		{"nothing", nil, nil, "10.0.0.1", "http", "sent"},
		{"X-Forwarded-*", nil, http.Header{xff: {"6.6.6.6, 192.0.2.1, 10.0.0.2"}, xfp: {"https"}, xfh: {"evil.test"}}, "192.0.2.1", "https", "sent"},
		{"and their host is named", []string{xff, xfp, xfh}, http.Header{xff: {"192.0.2.1"}, xfp: {"https"}, xfh: {"evil.test, a.test"}}, "192.0.2.1", "https", "a.test"},
		{"which names no other header's", []string{xfh}, http.Header{fwd: {"host=evil.test"}}, "10.0.0.1", "http", "sent"},
		{"several lines", nil, http.Header{xff: {"192.0.2.1", "10.0.0.3, 10.0.0.2"}}, "192.0.2.1", "http", "sent"},
		{"ports, as Azure has them", nil, http.Header{xff: {"192.0.2.1:4711"}}, "192.0.2.1", "http", "sent"},
		{"IPv6 with port", nil, http.Header{xff: {"[2001:db8::1]:4711"}}, "2001:db8::1", "http", "sent"},
		{"IPv6", nil, http.Header{xff: {"2001:db8::1, fd00::7"}}, "2001:db8::1", "http", "sent"},
		{"an empty element", nil, http.Header{xff: {"192.0.2.1, "}}, "192.0.2.1", "http", "sent"},
		{"what is not an address", nil, http.Header{xff: {"192.0.2.1, unknown, 10.0.0.2"}}, "10.0.0.2", "http", "sent"},
		{"a WebSocket", nil, http.Header{xfp: {"wss"}}, "10.0.0.1", "https", "sent"},
		{"capitals", nil, http.Header{xfp: {"HTTPS"}}, "10.0.0.1", "https", "sent"},
		{"no scheme", nil, http.Header{xfp: {"ftp"}}, "10.0.0.1", "http", "sent"},
		{"no host", []string{xfh}, http.Header{xfh: {`a";for=6.6.6.6`}}, "10.0.0.1", "http", "sent"},

		// RFC 7239 §4 and §7.4.
		{"Forwarded", nil, http.Header{fwd: {`for=192.0.2.60;proto=https;by=203.0.113.43;host=evil.test`}}, "192.0.2.60", "https", "sent"},
		{"its capitals and quotes", []string{fwd}, http.Header{fwd: {`For="[2001:db8:cafe::17]:4711"; Proto="https" ;HOST="a.test:8443"`}}, "2001:db8:cafe::17", "https", "a.test:8443"},
		{
			"the proxy that saw the client counts", []string{fwd},
			http.Header{fwd: {`for=6.6.6.6;host=evil.test, for=192.0.2.1;host=a.test;proto=https`, `for=10.0.0.2;host=inner;proto=http`}},
			"192.0.2.1", "https", "a.test",
		},
		{"an unknown client", nil, http.Header{fwd: {`for=6.6.6.6;proto=http, for=unknown;proto=https`}}, "10.0.0.1", "https", "sent"},
		{"a comma in quotes", []string{fwd}, http.Header{fwd: {`for=192.0.2.1;host="a, for=6.6.6.6"`}}, "192.0.2.1", "http", "sent"},
		{"a quote of the client's", []string{fwd}, http.Header{fwd: {`for=6.6.6.6;host="x, for=192.0.2.1`}}, "192.0.2.1", "http", "sent"},
		{"a quote that the proxy has let in", []string{fwd}, http.Header{fwd: {`for=6.6.6.6;a=b, for=192.0.2.1;host="a""`}}, "10.0.0.1", "http", "sent"},

		{"both, and the configuration does not say", nil, http.Header{xff: {"192.0.2.1"}, fwd: {"for=6.6.6.6;proto=https;host=evil.test"}}, "192.0.2.1", "http", "sent"},
		{"a proxy that writes Forwarded", []string{fwd}, http.Header{xff: {"6.6.6.6"}, xfp: {"http"}, xfh: {"evil.test"}, fwd: {"for=192.0.2.1;proto=https;host=a.test"}}, "192.0.2.1", "https", "a.test"},
		{"and sends none", []string{fwd}, http.Header{xff: {"6.6.6.6"}}, "10.0.0.1", "http", "sent"},
		{"one that writes no host, as AWS", []string{xff, xfp}, http.Header{xff: {"192.0.2.1"}, xfp: {"https"}, xfh: {"evil.test"}, fwd: {"host=evil.test"}}, "192.0.2.1", "https", "sent"},
	} {
		r := &http.Request{Host: "sent", Header: tt.header}
		peer := netip.MustParseAddr("10.0.0.1")
		o := resolveOrigin(r, peer, trusting(tt.written, 0))
		if o.Client.String() != tt.client || o.Scheme != tt.scheme || o.Host != tt.host {
			t.Errorf("%s: %v, %s, %s; want %s, %s, %s", tt.what, o.Client, o.Scheme, o.Host, tt.client, tt.scheme, tt.host)
		}
		o = resolveOrigin(r, netip.MustParseAddr("203.0.113.7"), trusting(tt.written, 0))
		if o.Client != o.Peer || o.Scheme != "http" || o.Host != "sent" {
			t.Errorf("%s, from anybody: believed: %+v", tt.what, o)
		}
	}
}

// The headers are as the manuals of these products describe them. The client is 192.0.2.1 or 2001:db8::1, came by
// https, and claims to be 6.6.6.6 wherever its proxies let it.
func TestTheHabitsOfLoadBalancers(t *testing.T) {
	const xff, xfp = "X-Forwarded-For", "X-Forwarded-Proto"
	for _, tt := range []struct {
		what    string
		written []string
		hops    int
		lines   string
	}{
		{"AWS ALB", nil, 0, xff + ": 6.6.6.6, 192.0.2.1|" + xfp + ": https"},
		{"AWS ALB with ports", nil, 0, xff + ": 6.6.6.6, [2001:db8::1]:8080|" + xfp + ": https"},
		{"CloudFront and ALB", nil, 1, xff + ": 6.6.6.6,192.0.2.1, 198.51.100.7|" + xfp + ": https"},
		{"CloudFront's own", []string{"CloudFront-Viewer-Address", "CloudFront-Forwarded-Proto", xfp}, 0,
			"CloudFront-Viewer-Address: 192.0.2.1:46532|CloudFront-Forwarded-Proto: https|" + xfp + ": http"},
		{"CloudFront with IPv6", []string{"CloudFront-Viewer-Address", xfp}, 0,
			"CloudFront-Viewer-Address: 2001:db8:0:0:0:0:0:1:443|" + xfp + ": https"},
		{"Google", nil, 1, xff + ": 6.6.6.6,192.0.2.1,198.51.100.1|" + xfp + ": https"},
		{"Google, and an ingress", nil, 2, xff + ": 6.6.6.6,192.0.2.1,198.51.100.1, 35.191.0.7|" + xfp + ": https"},
		{"Google, with its address trusted", nil, 0, xff + ": 6.6.6.6,192.0.2.1,10.9.9.9|" + xfp + ": https"},
		{"fewer hops than counted", nil, 2, xff + ": 192.0.2.1|" + xfp + ": https"},
		{"Azure Application Gateway", nil, 0, xff + ": 6.6.6.6, 192.0.2.1:50123|" + xfp + ": https"},
		{"Azure App Service", nil, 0, xff + ": 6.6.6.6, ::ffff:192.0.2.1:50123|" + xfp + ": https"},
		{"Azure Front Door", []string{"X-Azure-SocketIP", xfp}, 0,
			"X-Azure-ClientIP: 6.6.6.6|X-Azure-SocketIP: 192.0.2.1|" + xff + ": 6.6.6.6, 192.0.2.1|" + xfp + ": https"},
		{"Cloudflare and ALB", []string{"CF-Connecting-IP", xff, xfp}, 0,
			"CF-Connecting-IP: 2001:db8::1|" + xff + ": 6.6.6.6,2001:db8::1, 198.51.100.7|" + xfp + ": https"},
		{"nginx with X-Real-IP alone", []string{"X-Real-IP", xfp}, 0, "X-Real-IP: 192.0.2.1|" + xff + ": 6.6.6.6|" + xfp + ": https"},
		{"nginx behind another proxy", []string{"X-Real-IP", xff, xfp}, 0,
			"X-Real-IP: 10.0.0.2|" + xff + ": 6.6.6.6, 192.0.2.1, 10.0.0.2|" + xfp + ": https"},
		{"nginx on IPv6 and IPv4", nil, 0, xff + ": ::ffff:192.0.2.1|" + xfp + ": https"},
		{"ingress-nginx", []string{xff, "X-Forwarded-Scheme"}, 0, xff + ": 192.0.2.1|X-Forwarded-Scheme: https"},
		{"HAProxy", nil, 0, xff + ": 6.6.6.6|" + xff + ": 192.0.2.1|" + xfp + ": http|" + xfp + ": https"},
		{"HAProxy with another name", []string{"X-Client-IP", xfp}, 0, "X-Client-IP: 6.6.6.6|X-Client-IP: 192.0.2.1|" + xfp + ": https"},
		{"Envoy", []string{"X-Envoy-External-Address", xfp}, 0, "X-Envoy-External-Address: 192.0.2.1|" + xfp + ": https"},
		{"proxies that append the scheme", nil, 0, xff + ": 192.0.2.1,10.0.0.2|" + xfp + ": https,http"},
		{"headers that nobody named", nil, 0,
			xff + ": 192.0.2.1|X-Real-IP: 6.6.6.6|CF-Connecting-IP: 6.6.6.6|X-Forwarded-Ssl: off|" + xfp + ": https"},
	} {
		r := &http.Request{Header: http.Header{}}
		for line := range strings.SplitSeq(tt.lines, "|") {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Add(name, value)
		}
		trust := trusting(tt.written, tt.hops)
		o := resolveOrigin(r, netip.MustParseAddr("10.0.0.1"), trust)
		if client := o.Client.String(); client != "192.0.2.1" && client != "2001:db8::1" || o.Scheme != "https" {
			t.Errorf("%s: %s by %s", tt.what, client, o.Scheme)
		}
		if o = resolveOrigin(r, netip.MustParseAddr("203.0.113.7"), trust); o.Client != o.Peer || o.Scheme != "http" {
			t.Errorf("%s, from anybody: believed: %+v", tt.what, o)
		}
	}
}

// Every header that the configuration accepts is read if it is named, and only the usual ones if none is.
func TestAHeaderCountsOnlyWhereItIsNamed(t *testing.T) {
	field, _ := reflect.TypeFor[conf.Listener]().FieldByName("TrustedHeaders")
	peer := netip.MustParseAddr("10.0.0.1")
	for name := range strings.SplitSeq(field.Tag.Get("enum"), "|") {
		counts := func(written ...string) bool {
			return slices.ContainsFunc([]string{"192.0.2.1:80", "https", "for=192.0.2.1"}, func(value string) bool {
				o := resolveOrigin(&http.Request{Header: http.Header{http.CanonicalHeaderKey(name): {value}}}, peer, trusting(written, 0))
				return o.Client != peer || o.Scheme != "http" || o.Host != ""
			})
		}
		usual := slices.Contains([]string{"X-Forwarded-For", "X-Forwarded-Proto", "Forwarded"}, name)
		if !counts(name) || counts() != usual {
			t.Errorf("%s counts where it is named: %v; by default: %v", name, counts(name), counts())
		}
	}
}

func trusting(headers []string, hops int) *Trust {
	trust := CompileTrust(&conf.Listener{TrustedHeaders: headers, TrustedHops: hops})
	trust.networks = netset.New([]netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("fd00::/8")})
	return &trust
}

func TestFindingTheClientAllocatesNothing(t *testing.T) {
	race.Skip(t)
	r := &http.Request{Header: http.Header{"X-Forwarded-For": {"6.6.6.6, 192.0.2.1, 10.0.0.2"}, "X-Forwarded-Proto": {"https"}}}
	req, peer, trust := &Head{HTTP: r}, netip.MustParseAddr("10.0.0.1"), trusting(nil, 0)
	find := func() {
		req.Origin = resolveOrigin(r, peer, trust)
		req.findProxyMismatch(trust)
	}
	if n := testing.AllocsPerRun(10, find); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
