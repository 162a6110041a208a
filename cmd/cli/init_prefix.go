package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/apifile"
	"sluice/conf"
)

// withPrefix writes the file of a further service beside api.yaml, and changes no other.
func (f *newFile) withPrefix(cmd *cobra.Command, text, from string, compile func(*conf.Document) conf.Problems) error {
	prefix, err := apifile.ParsePrefix(text)
	if err != nil {
		return usageError{err}
	}
	api := filepath.Join(filepath.Dir(f.path), apifile.Name)
	path := filepath.Join(filepath.Dir(f.path), prefix.File())
	isNew := !exists(path)
	prints := f.path == "-"
	switch {
	case from == "":
		return Usagef("--prefix needs a SERVICE, such as http://127.0.0.1:8001")
	case isOneFile(f.path, path):
		return Usagef("with --prefix, --config names the configuration that includes %s", apifile.Name)
	case prints && f.out.format != "table":
		return f.checkOverwrite()
	case !exists(api):
		return fmt.Errorf("there is no %s; write it for the first service with: sluice init URL --token -", api)
	case !isNew && !f.force && !prints:
		return fmt.Errorf("init would replace %s; allow that with --force, or give another --prefix", path)
	}
	service, err := examineService(cmd.Context(), from)
	if err != nil {
		return err
	}
	ofInit, _ := serviceFiles(api)
	existing := apifile.Existing{Includes: [][]string{ofInit}, Env: os.LookupEnv}
	options := apifile.Options{Path: path}
	if !prints {
		existing.Includes = [][]string{slices.Concat([]string{filepath.Base(f.path)}, ofInit), ofInit}
		options.Compile = compile
	}
	files, err := apifile.WriteFurther(prefix, service, existing, options)
	if err != nil {
		return err
	}
	if prints {
		fmt.Fprintln(printable{cmd.ErrOrStderr()}, strings.Join(files.Notes, "\n"))
		_, err := cmd.OutOrStdout().Write(files.API)
		return err
	}
	err = f.save(cmd, path, files.API)
	if err == nil && isNew {
		err = copyPermissions(path, api)
	}
	if err != nil {
		if isNew {
			os.Remove(path) // or the next try would need --force
		}
		return err
	}
	next := "A running gateway serves it after: sluice reload" + f.configFlag()
	if !includes(f.path, path) {
		next = fmt.Sprintf("%s DOES NOT INCLUDE IT YET. Add it to the line with include, as in:\n  include: %s\n%s",
			f.path, includeValue(api), next)
	}
	return f.reportFiles(cmd, files, []string{path}, next)
}

var hasServices = regexp.MustCompile(`(?m)^services:`)

// serviceFiles returns the names of api and of the files of further services beside it. others reports whether some
// file only has such a name, as an OpenAPI document in api-docs.yaml does.
func serviceFiles(api string) (names []string, others bool) {
	names = []string{apifile.Name}
	entries, _ := os.ReadDir(filepath.Dir(api)) // loading the configuration reports that
	for _, entry := range entries {
		if matches, _ := filepath.Match(apifile.FurtherNames, entry.Name()); !matches {
			continue
		}
		text, _ := os.ReadFile(filepath.Join(filepath.Dir(api), entry.Name()))
		if hasServices.Match(text) {
			names = append(names, entry.Name())
		} else {
			others = true
		}
	}
	return names, others
}

// includeValue returns the value of include for the files of all services.
func includeValue(api string) string {
	names, others := serviceFiles(api)
	if !others {
		names = []string{apifile.Name, apifile.FurtherNames}
	}
	return "[" + strings.Join(names, ", ") + "]"
}
