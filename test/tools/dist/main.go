// Command dist packs an installed tree (make install DESTDIR=…) into files for distribution. make dist runs it for
// each architecture. The end of a file's name says what it becomes:
//
//	dist -version v1.5.0 -arch arm64 TREE sluice.deb sluice.rpm sluice.oci.tar sluice.tar.gz
//	dist -version v1.5.0 -arch arm64 TREE sluice.cdx.json sluice.licenses.txt
//
// Every package gets the licences of the program's components. They are read from the Go modules and the Node modules
// of the checkout that -source names.
//
// It needs neither Docker nor the packaging tools of a distribution. The same tree gives the same bytes.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// release is what all formats have in common.
type release struct {
	version string // as git describes it
	arch    string // GOARCH
	time    time.Time
	source  string // the checkout

	tree       []file
	program    []byte
	components []component
	licenses   []byte // of the components
}

// licensesFile is the name of the components' licences in a package.
const licensesFile = "THIRD-PARTY-LICENSES"

// formats has the writer for each end of a file name.
var formats = []struct {
	suffix string
	write  func(io.Writer, *release) error
}{
	{".deb", writeDeb},
	{".rpm", writeRPM},
	{".oci.tar", writeImage},
	{".tar.gz", writeArchive},
	{".cdx.json", writeBOM},
	{".licenses.txt", writeLicenses},
}

func main() {
	var r release
	var seconds int64
	flag.StringVar(&r.version, "version", "dev", "the version, as git describes it")
	flag.StringVar(&r.arch, "arch", "amd64", "the architecture, in Go's words")
	flag.StringVar(&r.source, "source", ".", "the checkout from which the program was built")
	flag.Int64Var(&seconds, "time", 0, "time of all files, in seconds since 1970")
	flag.Parse()
	r.time = time.Unix(seconds, 0).UTC()
	if flag.NArg() < 2 {
		fmt.Fprintln(os.Stderr, "usage: dist [flags] TREE FILE…")
		flag.PrintDefaults()
		os.Exit(2)
	}
	if err := run(&r, flag.Arg(0), flag.Args()[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(r *release, tree string, files []string) error {
	if err := r.read(tree); err != nil {
		return err
	}
	for _, name := range files {
		if err := r.write(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// read reads the tree, and adds the licences of the program's components to its documents.
func (r *release) read(tree string) (err error) {
	r.tree, err = readTree(tree)
	if err != nil {
		return err
	}
	program, documents := r.find("bin/sluice"), r.find("share/doc/sluice")
	if program < 0 || documents < 0 {
		return fmt.Errorf("%s lacks bin/sluice or share/doc/sluice; make it with deploy/install.sh", tree)
	}
	r.program = r.tree[program].body
	r.components, err = readComponents(r.program, r.source)
	if err != nil {
		return err
	}
	r.licenses, err = thirdPartyLicenses(r.components)
	if err != nil {
		return err
	}
	licenses := file{r.tree[documents].name + "/" + licensesFile, 0o644, r.licenses}
	r.tree = slices.Insert(r.tree, documents+1, licenses)
	return nil
}

// find returns the index of the file that has this name below the tree's prefix, or -1.
func (r *release) find(name string) int {
	return slices.IndexFunc(r.tree, func(f file) bool { return strings.HasSuffix("/"+f.name, "/"+name) })
}

func (r *release) write(name string) error {
	for _, format := range formats {
		if !strings.HasSuffix(name, format.suffix) {
			continue
		}
		f, err := os.Create(name)
		if err != nil {
			return err
		}
		return errors.Join(format.write(f, r), f.Close())
	}
	return errors.New("the name must end in .deb, .rpm, .oci.tar, .tar.gz, .cdx.json or .licenses.txt")
}
