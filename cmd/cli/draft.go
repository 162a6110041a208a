package cli

import (
	"cmp"
	_ "embed" // start.yaml, more.yaml, service.yaml
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/draft"
	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/internal/must"
)

// startingFile is what sluice init writes without a document. Packages install it, too, so it even keeps a line that
// repeats a default: after any change, dpkg stops an upgrade to ask each user who has edited the file.
//
//go:embed start.yaml
var startingFile []byte

// moreSettings end every file that sluice init writes: the security headers, and examples in comments.
//
//go:embed more.yaml
var moreSettings []byte

// serviceSettings end every file that becomes the configuration of the system's service.
//
//go:embed service.yaml
var serviceSettings []byte

// newFile is the file that a command creates.
type newFile struct {
	path  string
	force bool
	end   []byte // follows what the command writes
	out   *Output
}

func (f *newFile) add(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&f.path, "config", "c", localConfig, "file to write; - for standard output")
	cmd.Flags().BoolVar(&f.force, "force", false, "replace the file if it exists")
	must.Do(cmd.MarkFlagFilename("config", "yaml", "yml"))
	f.out = AddOutput(cmd)
}

// report prints what was written, if JSON or YAML is wanted.
func (f *newFile) report(cmd *cobra.Command, remarks []draft.Remark) error {
	list := []members{}
	for _, r := range remarks {
		list = append(list, members{"text": r.String(), "protection": r.Protects})
	}
	return f.out.Result(cmd, members{"file": f.path, "remarks": list})
}

// checkOverwrite returns an error when the file exists and must not be replaced.
func (f *newFile) checkOverwrite() error {
	if f.path == "-" && f.out.format != "table" {
		return Usagef("-o %s and --config - would both write to standard output; name a file", f.out.format)
	}
	if f.path != "-" && !f.force && exists(f.path) {
		return existsError(f.path)
	}
	return nil
}

func existsError(path string) error {
	return fmt.Errorf("%s exists; name another file with --config, or replace it with --force", path)
}

// forService reports whether the system's service reads the file, which packages make below another root.
func (f *newFile) forService() bool {
	path, err := filepath.Abs(f.path)
	return err == nil && strings.HasSuffix(path, systemConfig)
}

func (f *newFile) write(cmd *cobra.Command, text []byte) error {
	text = slices.Concat(text, f.end)
	if f.forService() {
		text = slices.Concat(text, serviceSettings)
	}
	if f.path == "-" {
		_, err := cmd.OutOrStdout().Write(text)
		return err
	}
	return f.save(cmd, f.path, text)
}

// save writes the configuration, or a file beside it.
func (f *newFile) save(cmd *cobra.Command, path string, text []byte) error {
	if err := f.create(path, text); err != nil || !f.forService() {
		return err
	}
	return f.shareWithService(cmd, path)
}

// serviceGroup is the group of the system's service.
const serviceGroup = "sluice"

// shareWithService lets the system's service read the file. While its group does not exist, as during an installation,
// everybody must be able to.
func (f *newFile) shareWithService(cmd *cobra.Command, path string) error {
	if filepath.Clean(f.path) == systemConfig && changeGroup(path, serviceGroup) == nil {
		return os.Chmod(path, 0o640)
	}
	cmd.PrintErrf("Everybody can read %s, because the service must. Put secrets into %s.\n", path,
		filepath.Join(filepath.Dir(path), "environment"))
	return os.Chmod(path, 0o644)
}

func changeGroup(path, name string) error {
	group, err := user.LookupGroup(name)
	if err != nil {
		return err
	}
	id, err := strconv.Atoi(group.Gid)
	if err != nil {
		return err
	}
	return os.Chown(path, -1, id)
}

// create writes a file that only its owner can read, because it may have secrets, now or later. A file that is replaced
// keeps its mode.
func (f *newFile) create(path string, text []byte) error {
	mode := fs.FileMode(0o600)
	if f.force {
		if old, err := os.Stat(path); err == nil {
			mode = old.Mode().Perm()
		}
		return atomicfile.Write(path, text, mode)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return existsError(path)
	}
	if err == nil {
		_, err = file.Write(text)
		err = cmp.Or(err, file.Close())
	}
	if err != nil {
		return fmt.Errorf("write the configuration: %w", err)
	}
	return nil
}

// draft writes a draft and says what is in it.
func (f *newFile) draft(cmd *cobra.Command, d *draft.Draft, compile func(*conf.Document) conf.Problems) error {
	text, err := d.Text(f.path, compile)
	if err != nil {
		return err
	}
	if err := f.write(cmd, text); err != nil {
		return err
	}
	services, routes, remarks := d.Count()
	if err := f.report(cmd, remarks); err != nil {
		return err
	}
	out := cmd.ErrOrStderr()
	fmt.Fprintf(out, "%s: %s, %s\n", f.path, plural(services, "service"), plural(routes, "route"))
	if n := d.LeftOut(); n > 0 {
		fmt.Fprintf(out, "The import has left out %s.\n", plural(n, "route"))
	}
	if len(remarks) > 0 {
		fmt.Fprintf(out, "Read its comments: they have %s about what is different, or could not be carried over.\n",
			plural(len(remarks), "remark"))
	}
	return nil
}

// reportProtection lists the remarks of a draft about protection, and returns [ErrReported] if there are any.
func reportProtection(out io.Writer, d *draft.Draft) error {
	_, _, remarks := d.Count()
	remarks = slices.DeleteFunc(remarks, func(r draft.Remark) bool { return !r.Protects })
	if len(remarks) == 0 {
		return nil
	}
	fmt.Fprintf(out, "\nLimits, rejections and credentials that are missing or different. Look for %s in the file:\n",
		draft.Protection)
	for _, r := range remarks {
		r.Protects = false // the headline says it
		fmt.Fprintf(out, "  %s\n", visibleLine(strings.ReplaceAll(r.String(), d.Folder+"/", "")))
	}
	return ErrReported
}
