package weblogin

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"

	"sluice/tenant/login"
)

// Browsers do not send the fragment of a link, and forget it at the provider's form. Only a script can save it. So a
// browser gets this page in place of the redirect to the provider. Without a fragment, it goes there at once.

const fragmentScript = `const to = document.currentScript.dataset;
location.replace(location.hash ? to.login + encodeURIComponent(location.hash) : to.provider);`

var fragmentPage = template.Must(template.New("").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="robots" content="noindex">
<meta name="color-scheme" content="light dark">
<title>Log in</title>
<script data-login="{{.FragmentURL}}" data-provider="{{.URL}}">` + fragmentScript + `</script>
<noscript><meta http-equiv="refresh" content="0;url={{.URL}}"></noscript>
<a href="{{.URL}}">Continue to the log-in</a>
`))

var fragmentPolicy = func() string {
	hash := sha256.Sum256([]byte(fragmentScript))
	return "default-src 'none'; script-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) +
		"'; base-uri 'none'; frame-ancestors 'none'"
}()

// FragmentPage returns the page for a redirect with a FragmentURL, and sets its header fields.
func FragmentPage(h http.Header, reply *login.Reply) []byte {
	h["Content-Type"] = []string{"text/html; charset=utf-8"}
	h["Content-Security-Policy"] = []string{fragmentPolicy}
	var page bytes.Buffer
	_ = fragmentPage.Execute(&page, reply) // the template is fixed, and a buffer takes everything
	return page.Bytes()
}
