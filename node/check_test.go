package node

import (
	"path/filepath"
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
