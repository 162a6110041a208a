// Package ui serves the admin UI: one HTML page for every path below /ui/, and its script and style.
// make ui builds them from src, and they are compiled into the binary.
//
// The page uses only the admin API, so a script can do everything that the page can. The page of self-service is built
// from the same UI components, and uses only the API of self-service.
package ui

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"

	"sluice/internal/must"
)

//go:embed dist
var dist embed.FS

// contentSecurityPolicy lets the page run its own script and call its own gateway, and nothing else. A user's
// text can never become a script, because the browser refuses to turn strings into markup. %s is the digest of
// the page's style.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self' 'sha256-%s'; " +
	"img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types 'none'"

// types replace the content types of the machine, which may be wrong. A browser would then refuse the script.
var types = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
}

// file is a file of dist in the forms in which it is sent.
type file struct {
	contentType string
	plain       []byte
	zipped      []byte
	policy      string // the Content-Security-Policy; only index.html has one
}

// SelfServiceDir is the folder in dist with the page of self-service.
const SelfServiceDir = "self-service"

// The files of each page are compressed at the first request, so that a node that serves no page does not pay for it.
var (
	embedded            = sync.OnceValue(func() map[string]file { return load("dist") })
	embeddedSelfService = sync.OnceValue(func() map[string]file { return load("dist/" + SelfServiceDir) })
)

// load returns the files of the page in a folder.
func load(dir string) map[string]file {
	plain := map[string][]byte{}
	must.Do(fs.WalkDir(dist, dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case name != dir && d.Name() == SelfServiceDir:
			return fs.SkipDir
		case !d.IsDir():
			plain[strings.TrimPrefix(name, dir+"/")], err = dist.ReadFile(name)
		}
		return err
	}))
	return compress(plain)
}

func compress(plain map[string][]byte) map[string]file {
	all := map[string]file{}
	for name, content := range plain {
		var zipped bytes.Buffer
		w := must.Get(gzip.NewWriterLevel(&zipped, gzip.BestCompression))
		must.Get(w.Write(content))
		must.Do(w.Close())
		all[name] = file{contentType: types[path.Ext(name)], plain: content, zipped: zipped.Bytes()}
	}
	page := all["index.html"]
	_, style, _ := bytes.Cut(page.plain, []byte("<style>"))
	style, _, _ = bytes.Cut(style, []byte("</style>"))
	digest := sha256.Sum256(style)
	page.policy = fmt.Sprintf(contentSecurityPolicy, base64.StdEncoding.EncodeToString(digest[:]))
	all["index.html"] = page
	return all
}

// Handler responds to GET and HEAD below /ui/. It is safe for concurrent use.
func Handler() http.Handler { return handler("/ui/", embedded) }

// SelfService responds to GET and HEAD with the page of self-service, which is at /. It is safe for concurrent use.
func SelfService() http.Handler { return handler("/", embeddedSelfService) }

// HandlerOf is Handler with files from a function, which is called for every request.
func HandlerOf(files func() map[string][]byte) http.Handler {
	return handler("/ui/", func() map[string]file { return compress(files()) })
}

func handler(prefix string, files func() map[string]file) http.Handler {
	return http.StripPrefix(prefix,
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(files(), w, r) }))
}

func serve(files map[string]file, w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	f, ok := files[r.URL.Path]
	switch {
	case ok && strings.HasPrefix(r.URL.Path, "assets/"): // their names have a hash of their content
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	case strings.HasPrefix(r.URL.Path, "assets/"):
		http.NotFound(w, r)
		return
	case !ok || r.URL.Path == "index.html":
		f = files["index.html"]
		h.Set("Content-Security-Policy", f.policy)
	}
	h.Set("Content-Type", f.contentType)
	h.Set("Vary", "Accept-Encoding")
	body := f.plain
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		body = f.zipped
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // the browser may have gone
	}
}
