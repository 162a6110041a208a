package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// fuzz runs fuzz targets in the order that the seed gives, until all have run or the time is up.
func fuzz(out io.Writer, seed uint64, length time.Duration) error {
	targets, err := functions(os.DirFS("."), "Fuzz")
	if err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(seed, 0))
	random.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	each := max(20*time.Second, length/time.Duration(2*len(targets))) // the rest of the time is for the compiler
	end := time.Now().Add(length)
	var errs []error
	for i, target := range targets {
		if time.Now().After(end) {
			fmt.Fprintf(out, "%d of %d targets have run.\n", i, len(targets))
			break
		}
		// By default, a worker spends up to a minute on shrinking each new input.
		args := []string{"test", "-C", target.dir, "-vet=off", "-run=^$", "-fuzz=^" + target.Name.Name + "$",
			"-fuzztime=" + each.String(), "-fuzzminimizetime=100x"}
		fmt.Fprintln(out, "==", target.dir, target.Name)
		if err := run(out, nil, "go", args...); err != nil {
			errs = append(errs, fmt.Errorf("%s in %s: %w", target.Name, target.dir, err))
		}
	}
	return errors.Join(errs...)
}

// function is a function in a file of tests.
type function struct {
	*ast.FuncDecl
	dir string
}

// functions returns the functions of the checkout's tests whose names have a prefix.
func functions(root fs.FS, prefix string) (found []function, err error) {
	err = eachTestFile(root, func(name string, file *ast.File) {
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, prefix) {
				found = append(found, function{f, path.Dir(name)})
			}
		}
	})
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("no test file has a function %s…; is this the root of the checkout?", prefix)
	}
	return found, err
}

func eachTestFile(root fs.FS, visit func(name string, file *ast.File)) error {
	return fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", "bin", "out", "node_modules", "testdata"}, entry.Name()) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil {
			visit(name, file)
		}
		return err
	})
}
