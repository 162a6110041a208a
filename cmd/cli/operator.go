package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// operator is the person or the script that runs a command. Nil and the zero value get no messages.
type operator struct {
	messages io.Writer
	answers  *bufio.Reader   // nil: a script, which cannot be asked
	told     map[string]bool // commands that check first make each call twice
}

func operatorOf(cmd *cobra.Command) *operator {
	o := &operator{messages: cmd.ErrOrStderr(), told: map[string]bool{}}
	if isInteractive(cmd.InOrStdin()) && isInteractive(cmd.ErrOrStderr()) {
		o.answers = bufio.NewReader(cmd.InOrStdin())
	}
	return o
}

func isInteractive(stream any) bool {
	file, ok := stream.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(file.Fd()), getTerminal)
	return err == nil
}

func (o *operator) canBeAsked() bool { return o != nil && o.answers != nil }

// warn prints each warning once.
func (o *operator) warn(warnings ...string) {
	for _, text := range warnings {
		if o != nil && o.messages != nil && !o.told[text] {
			o.told[text] = true
			fmt.Fprintln(o.messages, "warning:", noControls(text))
		}
	}
}

// silence keeps these warnings from being printed.
func (o *operator) silence(warnings ...string) {
	for _, text := range warnings {
		o.told[text] = true
	}
}

// confirmNewTenants prints the warnings about new ids, and asks a person whether to go on.
func (o *operator) confirmNewTenants(warnings ...string) error {
	before := len(o.told)
	o.warn(warnings...)
	if len(o.told) == before || !o.canBeAsked() {
		return nil
	}
	if !o.agrees("Continue with a new tenant?") {
		return errors.New("cancelled")
	}
	return nil
}

// agrees asks a person a question whose default answer is no.
func (o *operator) agrees(question string) bool {
	fmt.Fprint(o.messages, question, " [y/N] ")
	answer, _ := o.answers.ReadString('\n') // the end of the input means no
	word := strings.ToLower(strings.TrimSpace(answer))
	return word == "y" || word == "yes"
}
