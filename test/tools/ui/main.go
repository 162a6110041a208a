// Command build builds the admin UI and the page of self-service from their sources: the types of each API from its
// OpenAPI document, and the bundles in dist.
//
//	go run -C test/tools ./ui          # write both
//	go run -C test/tools ./ui -check   # fail when they are not current
//	go run -C test/tools ./ui -serve 127.0.0.1:9000 -gateway http://127.0.0.1:9090
//	                                 # serve the page, rebuilt with each reload, with that gateway's API
//
// The same sources give the same bytes on every machine.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"sluice/internal/atomicfile"
	"sluice/internal/must"
	"sluice/node/admin"
	"sluice/node/admin/selfservice"
	"sluice/node/admin/ui"
)

const dist = "dist"

// app is a page with the API that it calls.
type app struct {
	src      string // folder of its index.html and main.tsx
	schema   string // file for the types of the API
	document func() []byte
	out      string // folder in dist
}

var (
	adminUI     = app{"src", "src/api/schema.ts", admin.Document, "."}
	selfService = app{"src/self-service", "src/self-service/schema.ts", selfservice.Document, ui.SelfServiceDir}
)

func main() {
	root := flag.String("dir", "../../node/admin/ui", "directory of the admin UI")
	check := flag.Bool("check", false, "write nothing, and fail when the types or the bundle are not current")
	listen := flag.String("serve", "", "serve the page at this address, for those who change it")
	gateway := flag.String("gateway", "http://127.0.0.1:9090", "with -serve: the admin address of a gateway")
	flag.Parse()
	err := os.Chdir(*root)
	switch {
	case err != nil:
	case *listen != "":
		err = serve(*listen, *gateway)
	default:
		err = run(*check)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/tools/ui:", err)
		os.Exit(1)
	}
}

func run(check bool) error {
	made := map[string]bool{}
	for _, a := range []app{adminUI, selfService} {
		names, err := a.build(check)
		if err != nil {
			return err
		}
		for _, name := range names {
			made[filepath.Join(a.out, name)] = true
		}
	}
	return fs.WalkDir(os.DirFS(dist), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || made[name] {
			return err
		}
		if check {
			return fmt.Errorf("%s has files that the sources do not make: run make ui", dist)
		}
		return os.Remove(filepath.Join(dist, name))
	})
}

// build writes the types and the files of the page, and returns the names of the files.
func (a app) build(check bool) (names []string, _ error) {
	types, err := a.apiTypes()
	if err != nil {
		return nil, err
	}
	// The types come first, and the page last, after the files that it names.
	if err := update(a.schema, types, check, "the OpenAPI document says"); err != nil {
		return nil, err
	}
	files, err := a.bundle()
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return name == "index.html" })
	names = append(names, "index.html")
	for _, name := range names {
		if err := update(filepath.Join(dist, a.out, name), files[name], check, "the sources make"); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// apiTypes returns the TypeScript types of the API.
func (a app) apiTypes() ([]byte, error) {
	cmd := exec.Command("node_modules/.bin/openapi-typescript")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(a.document()), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("openapi-typescript: %w", err)
	}
	return out, nil
}

// bundle returns the files of the page by their names.
func (a app) bundle() (map[string][]byte, error) {
	result := api.Build(api.BuildOptions{
		EntryPointsAdvanced: []api.EntryPoint{{InputPath: a.src + "/main.tsx", OutputPath: "app"}},
		Outdir:              dist,
		EntryNames:          "assets/[name]-[hash]",
		Bundle:              true,
		Format:              api.FormatESModule,
		Target:              api.ES2023,
		JSX:                 api.JSXAutomatic,
		JSXImportSource:     "preact",
		MinifyWhitespace:    true,
		MinifyIdentifiers:   true,
		MinifySyntax:        true,
		Charset:             api.CharsetUTF8,
		LegalComments:       api.LegalCommentsNone, // licenses.txt has them
		Metafile:            true,
		Define:              map[string]string{"process.env.NODE_ENV": `"production"`},
		LogLevel:            api.LogLevelWarning,
	})
	if len(result.Errors) > 0 {
		return nil, errors.New("the bundle was not made")
	}
	files := map[string][]byte{}
	// The script's name, and the style itself: the page is painted without waiting for another file.
	var script, style string
	for _, f := range result.OutputFiles {
		name := must.Get(filepath.Rel(must.Get(filepath.Abs(dist)), f.Path))
		if filepath.Ext(name) == ".css" {
			style = strings.TrimSpace(string(f.Contents))
			continue
		}
		files[name] = f.Contents
		if filepath.Ext(name) == ".js" {
			script = name
		}
	}
	page, err := os.ReadFile(a.src + "/index.html")
	if err != nil {
		return nil, err
	}
	files["index.html"] = []byte(strings.NewReplacer("SCRIPT", script, "STYLE", style).Replace(string(page)))
	files["licenses.txt"], err = licenses(result.Metafile)
	return files, err
}

// update writes a file completely or not at all, unless it is already correct. With check, it only says that the file
// is not what source names.
func update(path string, content []byte, check bool, source string) error {
	if had, err := os.ReadFile(path); err == nil && bytes.Equal(had, content) {
		return nil
	} else if check {
		return fmt.Errorf("%s is not what %s: run make ui", path, source)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return atomicfile.Write(path, content, 0o644)
}
