package cli

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"sluice/cmd/importer/draft"
	"sluice/cmd/importer/ingress"
	"sluice/cmd/importer/kong"
	"sluice/cmd/importer/nginx"
	"sluice/cmd/importer/traefik"
	"sluice/conf"
)

func newImport(compile func(*conf.Document) conf.Problems) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "import",
		Short: "Write a configuration from that of nginx, ingress-nginx, Kong or Traefik",
		Long: `import reads the configuration of another gateway and writes one for sluice, which passes
sluice check. Comments in it say, with file and line, what could not be carried over.
The exit code is 1 when that is a limit, a rejection or a credential. A route whose protection
is not understood, or which the files show to be internal, is closed.

The files do not show who could reach a port. So import prints the hosts and paths that the
result serves without a credential. Compare them with what was public before.`,
		Example: `  sluice config import nginx /etc/nginx/nginx.conf
  sluice config import kong kong.yaml
  sluice config import traefik dynamic.yml`,
	}
	Group(cmd).Args = noProduct

	var port string
	fromNginx := importCommand(compile, "nginx FILE", "nginx",
		func(file string) (*draft.Draft, error) { return nginx.Read(file, port) })
	fromNginx.Long = "FILE is nginx.conf, or one of the files that it includes."
	fromNginx.Flags().StringVar(&port, "port", "",
		"take the servers that listen on this port; default: 80 and 443, or that of the first server")

	var classes []string
	fromIngress := importCommand(compile, "ingress FILE", "ingress-nginx",
		func(file string) (*draft.Draft, error) { return ingress.Read(file, classes) })
	fromIngress.Long = "FILE, or a folder of files, has Ingress objects. It may also have their Services, and the " +
		"ConfigMap of the controller."
	fromIngress.Flags().StringArrayVar(&classes, "class", nil,
		`take the Ingresses of this class, or with "" those without one; may be repeated`)

	fromKong := importCommand(compile, "kong FILE", "Kong", kong.Read)
	fromKong.Long = "FILE is a declarative configuration in YAML or JSON, such as decK writes."

	fromTraefik := importCommand(compile, "traefik FILE", "Traefik",
		func(file string) (*draft.Draft, error) { return traefik.Read(file, classes) })
	fromTraefik.Long = "FILE has the dynamic configuration in YAML or TOML, the labels of a Compose file, or " +
		"IngressRoutes of Kubernetes.\nIt may also be a folder with such files, and with the static configuration."
	fromTraefik.Flags().StringArrayVar(&classes, "class", nil,
		`take the IngressRoutes of this class, or with "" those without one; may be repeated`)

	cmd.AddCommand(fromNginx, fromIngress, fromKong, fromTraefik)
	return cmd
}

// importCommand returns the subcommand for a product whose files read understands.
func importCommand(
	compile func(*conf.Document) conf.Problems, use, product string, read func(file string) (*draft.Draft, error),
) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: "Write a configuration from that of " + product, Args: exactlyOne("FILE")}
	var f newFile
	f.add(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := f.checkOverwrite(); err != nil {
			return err
		}
		source := args[0]
		d, err := read(filepath.Clean(source))
		if errors.As(err, new(draft.ClassError)) {
			return err
		}
		if err != nil || !hasUpstreams(d) { // the file may be another product's
			format, known := draft.FormatOf(source)
			if known && format.Command != cmd.Name() && exists(source) {
				return otherFormat(source, format)
			}
		}
		if err != nil {
			return err
		}
		d.Title = []string{
			"Made from " + source + " by sluice config import.",
			"Comments name the file and line of each setting that works differently here, or was not imported.",
			"sluice answers /healthz and /readyz itself, unless a route has exactly that path.",
		}
		if err := f.draft(cmd, d, compile); err != nil {
			return err
		}
		printOpenPaths(cmd.ErrOrStderr(), d.OpenPaths())
		return reportProtection(cmd.ErrOrStderr(), d)
	}
	return cmd
}

// printOpenPaths shows what strangers can reach. Only the operator knows whether they could before.
func printOpenPaths(out io.Writer, sets []draft.OpenHosts) {
	if len(sets) == 0 {
		fmt.Fprintln(out, "\nThe result serves no host and path without a credential.")
		return
	}
	fmt.Fprintln(out, "\nThe result serves these hosts and paths without a credential, on every listener.")
	fmt.Fprintln(out, "Compare them with what was public before, because the files do not show who could reach a port:")
	for _, set := range sets {
		lead := set.Hosts[0] + " "
		if len(set.Hosts) > 1 {
			fmt.Fprintf(out, "  %s:\n", visibleLine(strings.Join(set.Hosts, ", ")))
			lead = "  "
		}
		for _, p := range set.Paths {
			fmt.Fprintf(out, "  %s\n", visibleLine(lead+p.Path+" ("+p.Detail+")"))
		}
	}
}

// visibleLine replaces the characters of a text that could begin a line, move the cursor, or hide or reorder others.
func visibleLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

func hasUpstreams(d *draft.Draft) bool {
	return slices.ContainsFunc(d.Services, func(s *draft.Element[conf.Service]) bool {
		return len(s.Value.Upstreams) > 0
	})
}

// importable names what import reads.
const importable = `sluice imports these:
  sluice config import nginx FILE      nginx.conf, or one of the files that it includes
  sluice config import ingress PATH    Ingress objects for ingress-nginx, or their folder
  sluice config import kong FILE       a declarative configuration, such as decK writes
  sluice config import traefik PATH    dynamic configuration, Compose labels, IngressRoutes, or their folder`

// noProduct says what to write when the first argument of import is none of the products.
func noProduct(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	for _, word := range slices.Backward(args) { // a file says more than its product
		if format, known := draft.FormatOf(word); known {
			return usageError{otherFormat(word, format)}
		}
	}
	return Usagef("sluice config import does not know what %q means\n%s", args[0], importable)
}

// otherFormat returns the error for a file or a product that the command does not read.
func otherFormat(word string, format draft.Format) error {
	switch {
	case format.Command != "" && exists(word):
		return fmt.Errorf("%s is %s; write: sluice config import %s %[1]s", word, format.Name, format.Command)
	case format.Command != "":
		return fmt.Errorf("for %s, write: sluice config import %s FILE", word, format.Command)
	case exists(word):
		return fmt.Errorf("%s is %s, which cannot be imported; %s\n%s", word, format.Name, format.Advice, importable)
	}
	return errors.New(format.Name + " cannot be imported; " + format.Advice + "\n" + importable)
}
