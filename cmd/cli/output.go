package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/spf13/cobra"

	"sluice/internal/must"
	"sluice/internal/yamltext"
)

// Output is the flag -o, the format of a command's output: table, json or yaml.
type Output struct {
	format string
	more   []string // formats that the command prints itself
}

// AddOutput adds -o to cmd and its subcommands. more are formats that the command prints itself.
func AddOutput(cmd *cobra.Command, more ...string) *Output {
	o := &Output{format: "table", more: more}
	own := strings.Join(append([]string{"table"}, more...), ", ")
	cmd.PersistentFlags().VarP(o, "output", "o", "output format: "+own+", json or yaml")
	complete := cobra.FixedCompletions(o.formats(), cobra.ShellCompDirectiveNoFileComp)
	must.Do(cmd.RegisterFlagCompletionFunc("output", complete))
	return o
}

func (o *Output) formats() []string { return append([]string{"table", "json", "yaml"}, o.more...) }

// String returns the format. It implements pflag.Value.
func (o *Output) String() string { return o.format }

// Type returns the name of the value in --help.
func (o *Output) Type() string { return "format" }

// Set sets the format.
func (o *Output) Set(word string) error {
	if !slices.Contains(o.formats(), word) {
		return fmt.Errorf("must be one of %s", strings.Join(o.formats(), ", "))
	}
	o.format = word
	return nil
}

// print prints v in the chosen format. table writes rows with tabs between the columns.
func (o *Output) print(w io.Writer, v any, table func(io.Writer)) error {
	switch o.format {
	case "json":
		enc := json.NewEncoder(w)
		enc.SetEscapeHTML(false)
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	case "yaml":
		return printYAML(w, v)
	}
	t := tabwriter.NewWriter(printable{w}, 0, 4, 2, ' ', 0)
	table(t)
	return t.Flush()
}

// Text returns where a command says in sentences what it does. With JSON and YAML that is nowhere, because
// [Output.Result] has the same facts.
func (o *Output) Text(cmd *cobra.Command) io.Writer {
	if o.format != "table" {
		return io.Discard
	}
	return cmd.OutOrStdout()
}

// Result prints v if JSON or YAML is wanted.
func (o *Output) Result(cmd *cobra.Command, v any) error {
	return o.print(cmd.OutOrStdout(), v, func(io.Writer) {})
}

// printable writes text from other sources to a terminal. It replaces control characters, which could move
// the cursor or change colours, with U+FFFD.
type printable struct{ w io.Writer }

func (p printable) Write(b []byte) (int, error) {
	if _, err := io.WriteString(p.w, noControls(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

func noControls(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && unicode.IsControl(r) {
			return '\uFFFD'
		}
		return r
	}, text)
}

// printYAML prints v as YAML, with the names and the order of its JSON.
func printYAML(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return yamltext.WriteJSON(w, text)
}
