package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestErrorsAreInPlainWords(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("cut.json", []byte(`{"data": [{"key": `), 0o600); err != nil {
		t.Fatal(err)
	}
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>") })
	site := httptest.NewServer(page)
	defer site.Close()
	secure := httptest.NewUnstartedServer(page)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	hangsUp := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer hangsUp.Close()
	closed := httptest.NewServer(page)
	closed.Close()

	at := func(url string) string { return " --token t --admin " + url }
	for line, want := range map[string]string{
		"status" + at(closed.URL):                                    "(connection refused)",
		"logs -f" + at(closed.URL):                                   "(connection refused)",
		"auth login " + closed.URL:                                   "(connection refused)",
		"init " + closed.URL:                                         "connection refused",
		"status" + at(hangsUp.URL):                                   "ended too early",
		"status" + at(site.URL):                                      "is not that of the admin API",
		"status" + at(secure.URL):                                    "--admin-ca",
		"status" + at(strings.Replace(site.URL, "http", "https", 1)): "write http://",
		"status --admin-ca gone.pem" + at(secure.URL):                "gone.pem: no such file",
		"status --token @gone --admin " + site.URL:                   "gone: no such file",
		"status --admin " + site.URL:                                 "there is no token for " + site.URL,
		"config apply -f gone.yaml" + at(site.URL):                   "gone.yaml: no such file",
		"config apply -f ." + at(site.URL):                           "folder",
		"logs --file gone.log":                                       "gone.log: no such file",
		"waf test / -d @gone" + at(site.URL):                         "gone: no such file",
		"key import cut.json" + at(site.URL):                         "cut.json",
		"config import kong gone.yaml":                               "gone.yaml",
		"init -c gone/sluice.yaml":                                   "gone/sluice.yaml: no such file",
	} {
		text, code := run(t, newRoot(), strings.Fields(line))
		if code != 1 || !strings.Contains(text, want) || goText.MatchString(text) {
			t.Errorf("sluice %s: exit code %d, %q; want 1, %q", line, code, text, want)
		}
	}
}
