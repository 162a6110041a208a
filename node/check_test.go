package node

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"sluice/conf/conftest"
	"sluice/internal/testkit/geofile"
)

func TestCheckOpensGeoIPDatabases(t *testing.T) {
	file := filepath.Join(t.TempDir(), "countries.mmdb")
	germany := mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String("DE")}}
	if err := geofile.Write(file, map[string]mmdbtype.DataType{"198.51.100.0/24": germany}); err != nil {
		t.Fatal(err)
	}
	doc := conftest.Document(t, `
node: {data_dir: `+t.TempDir()+`}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /*, service: app, auth: none}]
waf: {geo: {database: `+file+`, deny: [DE]}}`)
	if problems := Check(doc); len(problems) > 0 {
		t.Errorf("problems: %v", problems)
	}
}

func TestCheckWarnsAboutBodiesThatNeverFit(t *testing.T) {
	doc := conftest.Document(t, `
node: {data_dir: `+t.TempDir()+`, request_memory: 8MiB}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes:
  - {path: /a, service: app, auth: none, waf: {body: 4MiB}, response: {body: {remove: [a], max: 16MiB}}}
  - {path: /b, service: app, auth: none, waf: {body: 8MiB}}`)
	problems := Check(doc)
	var paths []string
	for _, p := range problems {
		paths = append(paths, p.Path)
	}
	if want := []string{"routes[0].response.body.max", "routes[1].waf.body"}; !slices.Equal(paths, want) || problems.Err() != nil {
		t.Errorf("got %v, want warnings about %v", problems, want)
	}
}
