package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sluice/conf"
)

// valuesOfFlags says what the flags of a type take. The flags of sluice's own types say it themselves.
var valuesOfFlags = map[string]string{
	"bool":        "true or false",
	"boolfunc":    "true or false",
	"int":         "a whole number",
	"int64":       "a whole number",
	"float64":     "a number, such as 0.5",
	"duration":    "a duration, such as 30s, 5m or 2h",
	"stringSlice": "values with commas between them, each with or without quotes around it",
}

// flagError returns the usage error for a flag that cannot be read.
func flagError(cmd *cobra.Command, err error) error {
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		if e.GetFlag().Name == "requests" && conf.MeansUnlimited(e.GetValue()) {
			return Usagef("--requests takes a number; for no limit in practice, use --requests 1000000000 --per 1m")
		}
		if takes := valuesOfFlags[e.GetFlag().Value.Type()]; takes != "" {
			return Usagef("--%s takes %s, not %q", e.GetFlag().Name, takes, e.GetValue())
		}
		return Usagef("--%s %q: %w", e.GetFlag().Name, e.GetValue(), e.Unwrap())
	}
	if e, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return Usagef("--%s needs a value", e.GetFlag().Name)
	}
	if e, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return unknownFlag(cmd, e)
	}
	if e, ok := errors.AsType[*pflag.InvalidSyntaxError](err); ok {
		return Usagef("%s is not a flag; write --NAME VALUE", e.GetSpecifiedFlag())
	}
	return usageError{err}
}

func unknownFlag(cmd *cobra.Command, e *pflag.NotExistError) error {
	if err := unknownSubcommand(cmd); err != nil {
		return err // the mistake is the subcommand, whose flag it would be
	}
	if letters := e.GetSpecifiedShortnames(); letters != "" {
		return Usagef("there is no flag -%s", letters)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, "--"+f.Name)
		}
	})
	given := "--" + e.GetSpecifiedName()
	hint, _, _ := strings.Cut(conf.DidYouMean(given, "flags", names), " (") // the help has the whole list
	return Usagef("there is no flag %s; %s", given, hint)
}

// checkRequiredFlags returns a usage error for missing flags, before Cobra returns one without a type.
func checkRequiredFlags(cmd *cobra.Command, _ []string) error {
	var missing []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil && !f.Changed {
			missing = append(missing, "--"+f.Name)
		}
	})
	switch len(missing) {
	case 0:
		return nil
	case 1:
		return Usagef("%s is required", missing[0])
	}
	return Usagef("%s are required", strings.Join(missing, " and "))
}

// inPlainWords returns the text of an error. Where it wraps errors of Go's library, which name functions, system calls
// and types, their text is replaced.
func inPlainWords(err error) string {
	if words := libraryError(err); words != "" {
		return words
	}
	var causes []error
	switch e := err.(type) { // it takes one step at a time
	case interface{ Unwrap() error }:
		causes = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	}
	text := err.Error()
	for _, cause := range causes {
		if cause != nil {
			text = strings.Replace(text, cause.Error(), inPlainWords(cause), 1)
		}
	}
	return text
}

// libraryError returns the words for err itself, or "" if it is none of the errors that commands get from libraries.
//
// the caller unwraps
func libraryError(err error) string {
	switch e := err.(type) {
	case *fs.PathError:
		return e.Path + ": " + inPlainWords(e.Err)
	case *os.LinkError:
		return e.New + ": " + inPlainWords(e.Err)
	case *os.SyscallError:
		return inPlainWords(e.Err)
	case *exec.Error:
		return e.Name + ": " + inPlainWords(e.Err)
	case *url.Error:
		return e.URL + ": " + inPlainWords(e.Err)
	case *net.OpError:
		if e.Op == "listen" {
			return fmt.Sprintf("%v: %s", e.Addr, inPlainWords(e.Err))
		}
		return inPlainWords(e.Err)
	case *net.DNSError:
		if e.IsNotFound {
			return "the name " + e.Name + " is not in DNS"
		}
		return "DNS does not answer for the name " + e.Name
	case *net.AddrError:
		return e.Addr + ": " + e.Err
	case *tls.CertificateVerificationError:
		return certificateError(e.Err)
	case tls.RecordHeaderError:
		return withoutTLS
	case *json.SyntaxError:
		return fmt.Sprintf("it is not valid JSON at byte %d", e.Offset)
	case *json.UnmarshalTypeError:
		return fmt.Sprintf("the %s at byte %d of the JSON is not expected there", e.Value, e.Offset)
	case *csv.ParseError:
		return fmt.Sprintf("line %d: %v", e.Line, e.Err)
	}
	switch err {
	case context.DeadlineExceeded, os.ErrDeadlineExceeded:
		return "no response in time"
	case context.Canceled:
		return "interrupted"
	case io.EOF, io.ErrUnexpectedEOF:
		return "it ended too early"
	case http.ErrSchemeMismatch:
		return withoutTLS
	case syscall.EISDIR:
		return "it is a folder, not a file"
	}
	if where, ok := strings.CutPrefix(err.Error(), "yaml: "); ok { // its syntax errors have no type
		return "it is neither YAML nor JSON: " + where
	}
	return ""
}

const withoutTLS = "it does not use TLS; write http:// in place of https://"

func certificateError(err error) string {
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return "its certificate is not for the name " + e.Host
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "its certificate is signed by an unknown authority"
	}
	return strings.TrimPrefix(err.Error(), "x509: ")
}
