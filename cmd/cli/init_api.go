package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/apifile"
	"sluice/cmd/importer/openapi"
	"sluice/conf"
	"sluice/internal/weburl"
)

// withIssuer writes api.yaml, and a configuration that includes it. It writes nothing until both are known to be good.
func (f *newFile) withIssuer(
	cmd *cobra.Command, flags *issuerFlags, from string, compile func(*conf.Document) conf.Problems,
) error {
	api := filepath.Join(filepath.Dir(f.path), apifile.Name)
	paths, err := f.filesToWrite(api)
	if err != nil {
		return err
	}
	issuer, err := flags.read(cmd) // before any request, so that an early paste is not echoed
	if err != nil {
		return err
	}
	service, err := examineService(cmd.Context(), from)
	if err != nil {
		return err
	}
	options := apifile.Options{Path: api, Include: includeValue(api), OwnLogs: f.forService(), Compile: compile}
	files, err := apifile.Write(issuer, service, options)
	if err != nil {
		return err
	}
	if f.forService() {
		files.Main = slices.Concat(files.Main, serviceSettings)
	}

	isNew := !exists(api)
	if err := f.save(cmd, api, files.API); err != nil {
		return err
	}
	writesMain := slices.Contains(paths, f.path)
	if writesMain {
		err = f.save(cmd, f.path, files.Main)
	}
	if err == nil && isNew && !f.forService() {
		err = copyPermissions(api, f.path)
	}
	if err != nil {
		if isNew {
			os.Remove(api) // or the next try would need --force
		}
		return err
	}

	return f.reportFiles(cmd, files, paths, f.nextStep(writesMain))
}

// reportFiles says what was written. The first of the paths is that of the service's file.
func (f *newFile) reportFiles(cmd *cobra.Command, files *apifile.Files, paths []string, nextStep string) error {
	out := printable{cmd.ErrOrStderr()}
	fmt.Fprintf(out, "Wrote %s. %s\n", strings.Join(paths, " and "), nextStep)
	for _, note := range files.Notes {
		fmt.Fprintln(out, note)
	}
	for _, name := range files.Variables {
		if os.Getenv(name) != "" {
			fmt.Fprintf(out, "The variable %s is set in this shell, and replaces its default in %s.\n", name, paths[0])
		}
	}
	return f.out.Result(cmd, members{"file": f.path, "written": paths, "remarks": []members{}})
}

// filesToWrite returns api and the configuration, or an error if one of them must not be written. It leaves out a
// configuration that includes api already, because that may be a deployment's.
func (f *newFile) filesToWrite(api string) ([]string, error) {
	if f.path == "-" {
		return nil, Usagef("--config - cannot be used with --token or --issuer, which write two files; name a file")
	}
	if strings.EqualFold(filepath.Base(f.path), apifile.Name) || isOneFile(f.path, api) {
		return nil, Usagef("init writes %s beside the file in --config; give that file another name", apifile.Name)
	}
	if folder := filepath.Dir(f.path); !conf.IsFolder(folder) {
		return nil, fmt.Errorf("there is no folder %s; create it first", folder)
	}
	paths := []string{api}
	if !includes(f.path, api) {
		paths = append(paths, f.path)
	}
	var existing []string
	for _, path := range paths {
		if conf.IsFolder(path) {
			return nil, fmt.Errorf("%s is a folder; name a file with --config", path)
		}
		if exists(path) && !f.force {
			existing = append(existing, path)
		}
	}
	if len(existing) > 0 {
		return nil, fmt.Errorf("init would replace %s; allow that with --force, or name a file in another folder "+
			"with --config", strings.Join(existing, " and "))
	}
	return paths, nil
}

// includes reports whether a configuration includes a file. That file need not exist, and the configuration may have
// errors.
func includes(config, file string) bool {
	_, sources, _ := conf.LoadSources(config, os.LookupEnv)
	named, _ := sources.Paths()
	return slices.ContainsFunc(named, func(path string) bool { return isOneFile(path, file) })
}

// isOneFile reports whether two paths lead to one file, or would if it existed.
func isOneFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	if errA == nil && errB == nil {
		return os.SameFile(first, second)
	}
	a, errA = filepath.Abs(a)
	b, errB = filepath.Abs(b)
	return errA == nil && errB == nil && a == b
}

// copyPermissions lets those who can read a model read a file, too.
func copyPermissions(path, model string) error {
	info, err := os.Stat(model)
	if err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok {
		// Only root may give a file away, and others only to their own groups.
		_ = os.Chown(path, -1, int(owner.Gid))
		_ = os.Chown(path, int(owner.Uid), -1)
	}
	return os.Chmod(path, info.Mode().Perm())
}

// configFlag returns what a further command needs to find the configuration.
func (f *newFile) configFlag() string {
	if filepath.Clean(f.path) == localConfig {
		return ""
	}
	return " --config " + f.path
}

func (f *newFile) nextStep(wroteMain bool) string {
	config := f.configFlag()
	switch {
	case !wroteMain:
		return f.path + " includes it, and was kept. Check both with: sluice check" + config
	case f.forService():
		return "The system's service reads them."
	}
	return "Start the gateway with: sluice serve" + config
}

// examineService returns what a running service, or the file of its document, shows. from may be empty.
func examineService(ctx context.Context, from string) (*apifile.Service, error) {
	if from == "" {
		return new(apifile.Service), nil
	}
	if isServed(from) {
		return examineRunningService(ctx, from)
	}
	text, err := readDocument(ctx, from, false)
	if err != nil {
		return nil, fmt.Errorf("read the OpenAPI document: %w", err)
	}
	document, err := openapi.Describe(from, text)
	if err != nil {
		return nil, err
	}
	return &apifile.Service{Document: document}, nil
}

// examineRunningService accepts a service without a document, unless the URL names one.
func examineRunningService(ctx context.Context, from string) (*apifile.Service, error) {
	at, err := url.Parse(from)
	if err != nil || at.Host == "" {
		return nil, Usagef("SERVICE is not a valid URL; write one such as http://127.0.0.1:8000")
	}
	s := &apifile.Service{URL: at.Scheme + "://" + at.Host}
	s.Probe = func(method, path string) apifile.Response { return probe(ctx, method, s.URL+path, probeTimeout) }
	address, text, err := findDocument(ctx, from)
	_, unreachable := errors.AsType[*url.Error](err)
	namesDocument := strings.Trim(at.Path, "/") != ""
	switch {
	case err != nil && (unreachable || namesDocument):
		return nil, fmt.Errorf("read the OpenAPI document: %w", err)
	case err != nil:
		return s, nil
	}
	s.Document, err = openapi.Describe(weburl.Public(address), text)
	if err != nil {
		return nil, fmt.Errorf("%w; give the URL of the service's OpenAPI document as SERVICE, or leave SERVICE out "+
			"if there is none", err)
	}
	found, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	s.Strip = findPrefixToStrip(ctx, address)
	if s.Strip == "" {
		if s.Strip, err = rootOfDocsPage(ctx, s, found); err != nil {
			return nil, err
		}
	}
	if gatewayCanFetch(ctx, address) {
		s.DocumentPath = found.RequestURI()
	}
	return s, nil
}

// rootOfDocsPage returns a root path that the service's document does not name, or "". With root_path_in_servers=False,
// only /docs shows that second way to the handlers.
func rootOfDocsPage(ctx context.Context, s *apifile.Service, document *url.URL) (string, error) {
	root, isDocument := strings.CutSuffix(documentOfDocsPage(ctx, document), document.Path)
	inServers := strings.TrimRight(s.Document.Server.Path, "/")
	switch {
	case !isDocument || root == "" || root == inServers,
		s.Probe(http.MethodGet, root+"/docs") != s.Probe(http.MethodGet, "/docs"):
		return "", nil
	case inServers == "":
		return root, nil
	}
	return "", fmt.Errorf("the service has the root path %q, but the first URL in its document's servers has the path "+
		"%q, so customers could get around the rules of a route; put {\"url\": %[1]q} first in servers",
		root, inServers)
}
