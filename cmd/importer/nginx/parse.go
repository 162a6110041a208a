package nginx

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/internal/textfile"
)

// maxDepth limits how many blocks may be in each other, because the parser calls itself for each.
const maxDepth = 100

// missing says what it means that an included file is not here.
const missing = "this file cannot be read here, and may limit or reject callers"

// maxDirectives limits the size of a configuration, in which a file counts each time that it is included.
const maxDirectives = 1_000_000

// parse returns the directives of the file and of those that it includes, and remarks about variables without a value.
// An include remains where its file cannot be read. A file in a wrong encoding is an error.
func parse(file string) (crossplane.Directives, []draft.Remark, error) {
	folder := filepath.Dir(file)
	absent := map[string]bool{} // patterns without a folder
	var read tally
	var undecodable error // the parser keeps only the text of an error
	payload, err := parseWith(file, crossplane.ParseOptions{
		Open: func(path string) (io.ReadCloser, error) {
			r, err := open(folder, path, &read)
			if errors.As(err, new(*textfile.EncodingError)) {
				undecodable = cmp.Or(undecodable, err)
			}
			return r, err
		},
		Glob: func(pattern string) ([]string, error) { return glob(folder, pattern, absent) },
	})
	if undecodable != nil {
		return nil, nil, undecodable
	}
	if read.tooLarge() {
		return nil, nil, fmt.Errorf("%s has more than %d directives or %d words with the files that it includes", file,
			maxDirectives, maxWords)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the configuration of nginx: %w", err)
	}
	for _, e := range payload.Errors {
		// nginx would not start with such a file, and what the parser skips may protect something.
		p, ok := errors.AsType[*crossplane.ParseError](e.Error)
		if !ok || !strings.HasPrefix(p.Statement, "include") {
			return nil, nil, fmt.Errorf("read the configuration of nginx: %w", e.Error)
		}
	}
	if len(payload.Config) == 0 {
		return nil, nil, errors.New("there is nothing in " + file)
	}
	c := combiner{files: payload.Config, folder: folder, absent: absent}
	all := c.combine(payload.Config[0].Parsed, file)
	if c.count > maxDirectives {
		return nil, nil, fmt.Errorf("%s has more than %d directives with the files that it includes", file,
			maxDirectives)
	}
	variables, err := draft.NewVariables(file, environment)
	if err != nil {
		return nil, nil, err
	}
	substitute(flat(all), variables)
	return all, variables.Remarks(), nil
}

// Snippet returns the directives in a text that stands below a line of a file. It reads no included files.
func Snippet(text, file string, line int) (directives crossplane.Directives, err error) {
	payload, err := parseWith(file, crossplane.ParseOptions{
		SingleFile:         true,
		StopParsingOnError: true,
		Open:               func(string) (io.ReadCloser, error) { return reader(file, []byte(text)) },
	})
	if err != nil {
		return nil, err
	}
	directives = new(combiner).combine(payload.Config[0].Parsed, file)
	for _, d := range flat(directives) {
		d.Line += line
	}
	return directives, nil
}

// combiner puts the directives of included files in the place of their include, and resolves escapes.
type combiner struct {
	files  []crossplane.Config
	folder string
	absent map[string]bool
	count  int
}

func (c *combiner) combine(block crossplane.Directives, file string) (all crossplane.Directives) {
	for _, original := range block {
		c.count++
		if c.count > maxDirectives {
			return nil
		}
		d := *original
		d.File = file
		d.Args = slices.Clone(d.Args)
		for i, arg := range d.Args {
			if !strings.HasSuffix(d.Directive, "_by_lua_block") { // its argument is code
				d.Args[i] = escapes.Replace(arg)
			}
		}
		if d.Directive != "include" || len(d.Args) == 0 {
			if d.Block != nil {
				d.Block = append(crossplane.Directives{}, c.combine(d.Block, file)...)
			}
			all = append(all, &d)
			continue
		}
		for _, i := range d.Includes {
			all = append(all, c.combine(c.files[i].Parsed, c.files[i].File)...)
		}
		name := original.Args[0]
		empty := strings.ContainsAny(name, "*?[") && !c.absent[name] && !c.absent[filepath.Join(c.folder, name)]
		if len(d.Includes) > 0 || empty || harmlessFiles.MatchString(name) {
			continue
		}
		if filepath.Base(name) == "proxy_params" { // Debian's file; sluice sends its other headers by itself
			d.Directive = "proxy_set_header"
			d.Args = []string{"Host", "$http_host"}
		}
		all = append(all, &d)
	}
	return all
}

// harmlessFiles matches the files of nginx's packages and of certbot that refuse nobody.
var harmlessFiles = regexp.MustCompile(`(?:mime\.types|(?:fastcgi|uwsgi|scgi)_params|fastcgi(?:-php)?\.conf|` +
	`options-ssl-nginx\.conf|modules(?:-enabled)?/\*\.conf)$`)

// environment matches a variable that envsubst replaces before nginx reads a template, as its image for Docker does.
var environment = regexp.MustCompile(`\$\{(?<name>[A-Z][A-Z0-9_]+)\}|\$(?<name2>[A-Z][A-Z0-9_]+)\b`)

// substitute replaces the variables of the environment in directives, but for those that one of them sets.
func substitute(all crossplane.Directives, variables *draft.Variables) {
	defined := func(v string) bool {
		return slices.ContainsFunc(all, func(d *crossplane.Directive) bool { return defines(d, nameOf(v)) })
	}
	for _, d := range all {
		if strings.HasSuffix(d.Directive, "_block") { // its argument is code
			continue
		}
		for i, arg := range d.Args {
			if v := environment.FindString(arg); v != "" && !defined(v) {
				d.Args[i] = variables.Expand(arg)
			}
		}
	}
}

// defines reports whether a directive gives a variable its value.
func defines(d *crossplane.Directive, name string) bool {
	if len(d.Args) == 0 {
		return false
	}
	sets := strings.Contains(d.Directive, "set") && d.Args[0] == "$"+name
	maps := d.Block != nil && d.Directive != "if" && lastArg(d) == "$"+name
	captures := strings.Contains(strings.Join(d.Args, " "), "<"+name+">")
	return sets || maps || captures
}

// escapes are those of nginx in arguments. The parser leaves them as they are, but for quotes.
var escapes = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r", `\t`, "\t", `\"`, `"`, `\'`, "'")

// parseWith runs the parser. It turns a panic of it, which has had some, into an error.
func parseWith(file string, options crossplane.ParseOptions) (payload *crossplane.Payload, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s cannot be parsed: %v", file, p)
		}
	}()
	options.SkipDirectiveContextCheck = true // the file may be a part that is included somewhere
	options.SkipDirectiveArgsCheck = true    // nginx checks them
	options.LexOptions.Lexers = []crossplane.RegisterLexer{new(crossplane.Lua).RegisterLexer()}
	return crossplane.Parse(file, &options)
}

// maxWords limits the names and arguments in all files.
const maxWords = 4_000_000

// tally counts what the files have, before the parser builds it.
type tally struct{ directives, words int }

func (t *tally) add(text []byte) {
	for _, sign := range ";{#" {
		t.directives += bytes.Count(text, []byte{byte(sign)})
	}
	for range bytes.FieldsSeq(text) {
		t.words++
	}
}

func (t *tally) tooLarge() bool { return t.directives > maxDirectives || t.words > maxWords }

// open opens an included file.
func open(folder, name string, read *tally) (io.ReadCloser, error) {
	var text []byte
	var err error
	for _, place := range places(folder, name) {
		text, err = draft.ReadText(place)
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	read.add(text)
	if read.tooLarge() {
		return nil, errors.New("the files are too large")
	}
	return reader(name, text)
}

// reader gives the parser the text of a file, unless too many braces are open at once in it.
func reader(name string, text []byte) (io.ReadCloser, error) {
	depth := 0
	for _, c := range text {
		switch c {
		case '{':
			depth++
			if depth > maxDepth {
				return nil, fmt.Errorf("%s has more than %d blocks in each other", name, maxDepth)
			}
		case '}':
			depth--
		}
	}
	return io.NopCloser(bytes.NewReader(text)), nil
}

// glob returns the files that a pattern matches. absent gets it when there is not even a folder for them.
func glob(folder, pattern string, absent map[string]bool) ([]string, error) {
	found := false
	for _, place := range places(folder, pattern) {
		names, err := filepath.Glob(place)
		if err != nil {
			return nil, err
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			info, err := os.Stat(name)
			return err != nil || !info.Mode().IsRegular()
		})
		if len(names) > 0 {
			slices.Sort(names)
			return names, nil
		}
		above, _ := filepath.Glob(filepath.Dir(place)) // the pattern is valid
		found = found || len(above) > 0
	}
	absent[pattern] = !found
	return nil, nil
}

// places returns where an included file may be. Names without a folder count from that of nginx.conf, which is above
// that of the file when somebody imports one of sites-enabled. In a copy of a configuration, /etc/nginx/conf.d is
// beside the file.
func places(folder, name string) (all []string) {
	inside, err := filepath.Rel(folder, name)
	if err == nil && filepath.IsLocal(inside) {
		return []string{name, filepath.Join(folder, "..", inside)}
	}
	parts := strings.Split(filepath.ToSlash(name), "/")
	for i := 1; i < len(parts); i++ {
		rest := filepath.Join(parts[i:]...)
		if i == len(parts)-1 && strings.ContainsAny(rest, "*?[") {
			continue // *.conf would be the file itself
		}
		all = append(all, filepath.Join(folder, rest))
	}
	return append(all, name)
}
