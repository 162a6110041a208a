// Command dist packs an installed tree (make install DESTDIR=…) into files for distribution. make dist runs it for
// each architecture. The end of a file's name says what it becomes:
//
//	go run ./deploy/dist -version v1.5.0 -arch arm64 TREE sluice.deb sluice.rpm sluice.oci.tar sluice.tar.gz
//
// It needs neither Docker nor the packaging tools of a distribution. The same tree gives the same bytes.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// release is what all formats have in common.
type release struct {
	version string // as git describes it
	arch    string // GOARCH
	time    time.Time
	tree    []file
}

// formats has the writer for each end of a file name.
var formats = []struct {
	suffix string
	write  func(io.Writer, *release) error
}{
	{".deb", writeDeb},
	{".rpm", writeRPM},
	{".oci.tar", writeImage},
	{".tar.gz", writeArchive},
}

func main() {
	var r release
	var seconds int64
	flag.StringVar(&r.version, "version", "dev", "the version, as git describes it")
	flag.StringVar(&r.arch, "arch", "amd64", "the architecture, in Go's words")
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

func run(r *release, tree string, files []string) (err error) {
	r.tree, err = readTree(tree)
	if err != nil {
		return err
	}
	for _, name := range files {
		if err := r.write(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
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
	return errors.New("the name must end in .deb, .rpm, .oci.tar or .tar.gz")
}
