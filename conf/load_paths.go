package conf

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// findFiles changes the names of the files in d so that they are valid from the working directory. A relative
// name counts from there if the file exists there, and otherwise from the folder of the configuration. The name
// of a file that is in neither becomes absolute, so that messages say where sluice looked for it.
func findFiles(d *Document) {
	folder, err := filepath.Abs(filepath.Dir(d.file))
	if err != nil {
		return // the working directory is gone, so only absolute names are valid
	}
	find := func(name *string) {
		if *name == "" || filepath.IsAbs(*name) {
			return
		}
		if _, err := os.Stat(*name); err != nil {
			*name = filepath.Join(folder, *name)
		}
	}
	for i := range d.TrustedCA {
		find(&d.TrustedCA[i])
	}
	if k := d.Kubernetes; k != nil {
		find(&k.CA)
		find(&k.TokenFile)
	}
	for _, l := range d.Listeners {
		if l.TLS == nil {
			continue
		}
		for i := range l.TLS.Certificates {
			find(&l.TLS.Certificates[i].Cert)
			find(&l.TLS.Certificates[i].Key)
		}
		if c := l.TLS.Client; c != nil {
			find(&c.CA)
			find(&c.CRL)
		}
	}
	if t := d.Admin.TLS; t != nil {
		find(&t.Cert)
		find(&t.Key)
	}
	for _, s := range d.Services {
		if s.TLS != nil {
			find(&s.TLS.CA)
			find(&s.TLS.Cert)
			find(&s.TLS.Key)
		}
		if s.OpenAPI != nil {
			find(&s.OpenAPI.File)
		}
	}
	for _, rt := range d.Routes {
		if rt.Respond != nil {
			find(&rt.Respond.File)
		}
		if rt.Maintained != nil {
			find(&rt.Maintained.Page)
		}
	}
	for status, file := range d.ErrorPage {
		find(&file)
		d.ErrorPage[status] = file
	}
	if r := d.Redis; r != nil && r.TLS != nil {
		find(&r.TLS.CA)
		find(&r.TLS.Cert)
		find(&r.TLS.Key)
	}
	if d.Store != nil {
		d.Store.URL = findInURL(d.Store.URL, find)
	}
	for i := range d.WAF.Rules {
		find(&d.WAF.Rules[i])
	}
	if g := d.WAF.Geo; g != nil {
		find(&g.Database)
		find(&g.ASN)
	}
}

// findInURL resolves the names of the files in the URL of a PostgreSQL database.
func findInURL(address Secret, find func(*string)) Secret {
	before, text, _ := strings.Cut(address.Reveal(), "?")
	query, err := url.ParseQuery(text)
	if err != nil || !strings.HasPrefix(before, "postgres") {
		return address // its reader reports the error
	}
	found := false
	for _, name := range []string{"sslrootcert", "sslcert", "sslkey"} {
		if was := query.Get(name); was != "" && was != "system" { // the system's own authorities
			now := was
			find(&now)
			query.Set(name, now)
			found = found || now != was
		}
	}
	if !found {
		return address
	}
	return Secret(before + "?" + query.Encode())
}
