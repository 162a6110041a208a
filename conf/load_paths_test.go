package conf

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"
)

func TestFilesAreFoundBesideTheConfigurationToo(t *testing.T) {
	work, folder := t.TempDir(), t.TempDir()
	t.Chdir(work)
	config := filepath.Join(folder, "sluice.yaml")
	for path, text := range map[string]string{
		config: "listeners: [{address: ':8443', tls: {certificates: [{cert: here.pem, key: beside.pem}, {cert: /whole.pem, key: none.pem}],\n" +
			"  acme: {domains: [api.example.com], ca: beside.pem}}}]\n" +
			"services: {a: {upstreams: ['https://127.0.0.1:1'], tls: {ca: beside.pem}, openapi: {file: beside.pem}}}\n" +
			"routes: [{path: /*, service: a, auth: none}]\n" +
			"limits: {key: 0123456789abcdef}\nredis: {addresses: ['127.0.0.1:1'], tls: {ca: beside.pem, cert: here.pem, key: beside.pem}}\n" +
			"store: {url: 'postgres://a:p%40w@h/d?sslrootcert=beside.pem&sslcert=here.pem&sslkey=/whole.pem'}\n" +
			"waf: {rules: [beside.pem], geo: {database: beside.pem, asn: here.pem}}\n",
		filepath.Join(work, "here.pem"): "", filepath.Join(folder, "here.pem"): "", filepath.Join(folder, "beside.pem"): "",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d, problems := Load(config)
	if d == nil {
		t.Fatal(problems)
	}
	beside, certs := filepath.Join(folder, "beside.pem"), d.Listeners[0].TLS.Certificates
	for _, c := range []struct{ setting, got, want string }{
		{"a file of the working directory", certs[0].Cert, "here.pem"},
		{"a file beside the configuration", certs[0].Key, beside},
		{"a whole name", certs[1].Cert, "/whole.pem"},
		{"a file that is nowhere", certs[1].Key, filepath.Join(folder, "none.pem")},
		{"acme.ca", d.Listeners[0].TLS.ACME.CA, beside},
		{"ca", d.Services["a"].TLS.CA, beside},
		{"redis.tls.ca", d.Redis.TLS.CA, beside},
		{"redis.tls.cert", d.Redis.TLS.Cert, "here.pem"},
		{"redis.tls.key", d.Redis.TLS.Key, beside},
		{"store.url", d.Store.URL.Reveal(), "postgres://a:p%40w@h/d?" +
			url.Values{"sslrootcert": {beside}, "sslcert": {"here.pem"}, "sslkey": {"/whole.pem"}}.Encode()},
		{"openapi.file", d.Services["a"].OpenAPI.File, beside},
		{"waf.rules", d.WAF.Rules[0], beside},
		{"waf.geo.database", d.WAF.Geo.Database, beside},
		{"waf.geo.asn", d.WAF.Geo.ASN, "here.pem"},
	} {
		if c.got != c.want {
			t.Errorf("%s: %s, want %s", c.setting, c.got, c.want)
		}
	}
}
