package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"sluice/internal/must"
	"sluice/internal/textfile"
)

const (
	localConfig  = "sluice.yaml"
	systemConfig = "/etc/sluice/sluice.yaml" // where packages put it
)

const configUsage = "; default: $SLUICE_CONFIG, ./sluice.yaml or " + systemConfig + ", whichever is there first"

// ConfigFlag adds --config, with completion for YAML files. [FindConfig] returns the file for its value.
func ConfigFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVarP(path, "config", "c", "", "configuration file"+configUsage)
	must.Do(cmd.MarkFlagFilename("config", "yaml", "yml"))
}

// FindConfig returns the configuration file: the one that --config names, or else the default. When there was a
// choice, it says on standard error which file it took. It adds the variables with which the system's service reads it.
func FindConfig(named string) string {
	path, chosen := chooseConfig(named, os.Getenv("SLUICE_CONFIG"), exists)
	if chosen {
		fmt.Fprintln(os.Stderr, "Using the configuration", path)
	}
	addServiceVariables(path)
	return path
}

// FindConfigQuietly is [FindConfig] for a command whose log names the file.
func FindConfigQuietly(named string) string {
	path, _ := chooseConfig(named, os.Getenv("SLUICE_CONFIG"), exists)
	return path
}

// chooseConfig also returns whether the user may expect another file: everybody expects ./sluice.yaml, unless the
// system has one, too.
func chooseConfig(named, environment string, exists func(string) bool) (path string, chosen bool) {
	switch {
	case named != "":
		return named, false
	case environment != "":
		return environment, true
	case !exists(systemConfig):
		return localConfig, false
	case exists(localConfig):
		return localConfig, true
	}
	return systemConfig, true
}

// exists reports whether there is something at path, even if it cannot be read. Then its reader says why.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// readText returns the text of the file that an argument names, of at most so many bytes. The name - stands
// for standard input.
func readText(stdin io.Reader, path string, most int64) ([]byte, error) {
	if path != "-" {
		return textfile.ReadUpTo(path, most)
	}
	text, err := textfile.ReadFrom(stdin, most)
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	return text, nil
}
